package kms

import (
	"context"
	"encoding/json"
	"net/http"
	"regexp"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"

	"slipway/api"
	"slipway/internal/awsjson"
)

// callMax is how long a call may take, with its repetitions.
const callMax = 30 * time.Second

// contextRack is the name under which KMS learns the ID of the rack. It is in the log of every call, and a policy can
// ask for it.
const contextRack = "slipway:rack"

// Wrapper implements keyring.Wrapper.
type Wrapper struct {
	// Key encrypts new keyrings: an ARN or an alias. "" can only open those that there are.
	Key string
	// Client makes the calls; nil uses one of the SDK.
	Client *http.Client
}

// wrapped is the key of a keyring, as its file has it.
type wrapped struct {
	Key        string `json:"kms_key"` // the ARN of the key of KMS
	Ciphertext []byte `json:"ciphertext"`
}

// Check returns an error if the key is no name of one, or if its region is not known. It asks nobody.
func (w *Wrapper) Check(ctx context.Context) error {
	if w.Key == "" {
		return nil
	}
	if name, isAlias := strings.CutPrefix(w.Key, "alias/"); (!isAlias || name == "") && regionOf(w.Key) == "" {
		return api.Errorf(api.CodeInvalid,
			"--kms-key %q is neither the ARN of a KMS key, such as arn:aws:kms:eu-west-1:123456789012:key/…, nor an alias, "+
				"such as alias/slipway", w.Key)
	}
	_, err := w.dial(ctx, w.Key)
	return err
}

// keyARN matches the ARN of a key or of an alias. The region becomes a part of an address, so it is nothing else.
var keyARN = regexp.MustCompile(`^arn:[a-z-]+:kms:([a-z0-9-]+):[0-9]+:(key|alias)/.+$`)

// regionOf returns the region of the ARN of a key or of an alias; "" if it is no such ARN.
func regionOf(arn string) string {
	if parts := keyARN.FindStringSubmatch(arn); parts != nil {
		return parts[1]
	}
	return ""
}

// Wrap implements keyring.Wrapper.
func (w *Wrapper) Wrap(ctx context.Context, rack string) (key []byte, about json.RawMessage, err error) {
	var out struct {
		KeyId                     string
		Plaintext, CiphertextBlob []byte
	}
	if err := w.call(ctx, w.Key, "GenerateDataKey", map[string]any{
		"KeyId": w.Key, "KeySpec": "AES_256", "EncryptionContext": map[string]string{contextRack: rack},
	}, &out); err != nil {
		return nil, nil, err
	}
	about, err = json.Marshal(wrapped{Key: out.KeyId, Ciphertext: out.CiphertextBlob})
	return out.Plaintext, about, err
}

// Unwrap implements keyring.Wrapper. If the wanted key is an alias, KMS says with the same call whether that still
// leads to the key of the file.
func (w *Wrapper) Unwrap(ctx context.Context, rack string, about json.RawMessage) ([]byte, bool, error) {
	var in wrapped
	if err := json.Unmarshal(about, &in); err != nil || regionOf(in.Key) == "" {
		return nil, false, api.Errorf(api.CodeConflict,
			"the keyring does not name the KMS key that opens it; copy the file from another server of the rack")
	}
	if strings.Contains(w.Key, "alias/") {
		key, err := w.decrypt(ctx, w.Key, rack, in.Ciphertext)
		if err == nil || api.CodeOf(err) == api.CodeUnavailable {
			return key, true, err
		}
	}
	key, err := w.decrypt(ctx, in.Key, rack, in.Ciphertext)
	return key, w.Key == "" || w.Key == in.Key, err
}

func (w *Wrapper) decrypt(ctx context.Context, key, rack string, ciphertext []byte) ([]byte, error) {
	var out struct{ Plaintext []byte }
	err := w.call(ctx, key, "Decrypt", map[string]any{
		"KeyId": key, "CiphertextBlob": ciphertext, "EncryptionContext": map[string]string{contextRack: rack},
	}, &out)
	return out.Plaintext, err
}

// call asks KMS in the region of a key.
func (w *Wrapper) call(ctx context.Context, key, action string, in, out any) error {
	ctx, cancel := context.WithTimeout(ctx, callMax)
	defer cancel()
	c, err := w.dial(ctx, key)
	if err != nil {
		return err
	}
	if _, err := c.Keys.Retrieve(ctx); err != nil {
		return api.Errorf(api.CodeUnavailable, "this server has no credentials for KMS, which encrypts its keyring (%v); "+
			"give its machine a role that may use the key", cause(err))
	}
	_, err = c.Do(ctx, awsjson.Call{Service: "kms", Action: "TrentService." + action, In: in, Out: out})
	return explain(err, c, key)
}

// dial returns a client for the region of a key. That of an alias without an ARN is in the settings of the SDK.
func (w *Wrapper) dial(ctx context.Context, key string) (*awsjson.Client, error) {
	options := []func(*config.LoadOptions) error{
		config.WithEC2RoleCredentialOptions(func(o *ec2rolecreds.Options) {
			o.Client = imds.New(imds.Options{EnableFallback: aws.FalseTernary}) // the old protocol is open to forgery
		}),
	}
	if region := regionOf(key); region != "" {
		options = append(options, config.WithRegion(region))
	}
	if w.Client != nil {
		options = append(options, config.WithHTTPClient(w.Client))
	}
	found, err := config.LoadDefaultConfig(ctx, options...)
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "read the settings for AWS: %w", err)
	}
	if found.Region == "" {
		return nil, api.Errorf(api.CodeInvalid,
			"the region of the KMS key %s is not known; set AWS_REGION in the environment of the server, or give the whole "+
				"ARN: arn:aws:kms:REGION:ACCOUNT:%[1]s", key)
	}
	if found.HTTPClient == nil {
		found.HTTPClient = awshttp.NewBuildableClient()
	}
	return &awsjson.Client{Region: found.Region, Endpoint: aws.ToString(found.BaseEndpoint), Keys: found.Credentials,
		HTTP: found.HTTPClient, Retries: retry.NewStandard()}, nil
}
