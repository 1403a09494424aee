package aws

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"unicode/utf8"

	"slipway/api"
	"slipway/api/managed"
	"slipway/internal/awsjson"
)

// Values asks AWS for what references stand for. It stops at the first error.
func (c Config) Values(ctx context.Context, at managed.Account, secret string, references []string) (
	map[string]string, error,
) {
	a, err := open(ctx, at, "", secret, c.Client)
	if err != nil {
		return nil, explain(err, at)
	}
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	out := map[string]string{}
	for _, text := range references {
		if out[text], err = a.value(ctx, text); err != nil { // a user waits, and nothing was stored
			return nil, api.Errorf(api.CodeOf(err), "%s", strings.Replace(err.Error(), rackAgain, "try again in a minute", 1))
		}
	}
	return out, nil
}

// value asks AWS for what a reference stands for. Its errors say what to do, and never contain a value.
func (a *account) value(ctx context.Context, text string) (string, error) {
	ref, err := managed.ReadReference(text)
	if err != nil {
		return "", err
	}
	if in := ref.Region(); in != "" && in != a.Region {
		return "", api.Errorf(api.CodeInvalid,
			"the secret is in %s, but the account of the rack in %s; copy the secret there, or see: slipway rack aws set", in, a.Region)
	}
	read := a.parameter
	if ref.Secret {
		read = a.secret
	}
	value, request, err := read(ctx, ref)
	switch {
	case err != nil:
		return "", explainValue(err, a.Account)
	case !utf8.ValidString(value) || strings.ContainsRune(value, 0):
		err = errors.New("its value is not text")
	case ref.Field != "":
		value, err = field(value, ref.Field)
	}
	if err != nil {
		return "", api.Errorf(api.CodeInvalid, "%w; correct it at AWS, or the reference (request %s)", err, request)
	}
	return value, nil
}

// parameter reads a parameter. One call reads one: AWS refuses all if the keys may not read one of them.
func (a *account) parameter(ctx context.Context, ref managed.Reference) (value, request string, err error) {
	var out struct{ Parameters []struct{ Value string } }
	request, err = a.json.Do(ctx, awsjson.Call{Service: "ssm", Action: "AmazonSSM.GetParameters",
		In: map[string]any{"Names": []string{ref.Name}, "WithDecryption": true}, Out: &out})
	if err == nil && len(out.Parameters) != 1 {
		err = api.Errorf(api.CodeConflict,
			"AWS has no parameter with this name in %s; create it there, or correct the name (request %s)", a.Region, request)
	}
	if err != nil {
		return "", request, err
	}
	return out.Parameters[0].Value, request, nil
}

func (a *account) secret(ctx context.Context, ref managed.Reference) (value, request string, err error) {
	var out struct{ SecretString *string }
	request, err = a.json.Do(ctx, awsjson.Call{Service: "secretsmanager", Action: "secretsmanager.GetSecretValue",
		In: map[string]string{"SecretId": ref.Name}, Out: &out})
	if err == nil && out.SecretString == nil {
		err = api.Errorf(api.CodeConflict, "the secret is binary; store it as text (request %s)", request)
	}
	if err != nil {
		return "", request, err
	}
	return *out.SecretString, request, nil
}

// field returns a field of JSON: a text as it is, and everything else as JSON.
func field(doc, name string) (string, error) {
	var fields map[string]json.RawMessage
	if json.Unmarshal([]byte(doc), &fields) != nil { // the error would have a part of the secret
		return "", errors.New("the secret is no JSON with fields")
	}
	value, ok := fields[name]
	if !ok {
		return "", errors.New("the JSON of the secret has no field " + name)
	}
	var text string
	if json.Unmarshal(value, &text) == nil {
		return text, nil
	}
	return string(value), nil
}
