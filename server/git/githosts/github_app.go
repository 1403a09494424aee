package githosts

import (
	"context"
	"crypto"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"path"
	"time"

	"slipway/api"
)

// appToken lets a GitHub App use one repository.
type appToken struct {
	Token   string
	Expires time.Time `json:"expires_at"`
}

func parseKey(kind api.GitKind, text string) (*rsa.PrivateKey, error) {
	if block, _ := pem.Decode([]byte(text)); block != nil && kind == api.GitHub {
		if key, err := x509.ParsePKCS1PrivateKey(block.Bytes); err == nil {
			return key, nil
		}
	}
	return nil, api.Errorf(api.CodeInvalid, "an app ID needs GitHub, and the .pem file from the settings of that App")
}

// asApp makes a call with a JWT of the App.
func (h *Host) asApp(ctx context.Context, call string, body, into any) error {
	encode, now := base64.RawURLEncoding.EncodeToString, time.Now().Unix()
	text := encode([]byte(`{"alg":"RS256","typ":"JWT"}`)) + "." +
		encode(fmt.Appendf(nil, `{"iat":%d,"exp":%d,"iss":"%d"}`, now-60, now+8*60, h.AppID))
	sum := sha256.Sum256([]byte(text))
	signature, err := rsa.SignPKCS1v15(nil, h.key, crypto.SHA256, sum[:])
	if err != nil {
		return fmt.Errorf("sign with the key of the GitHub App: %w", err)
	}
	return h.send(ctx, text+"."+encode(signature), call, body, into)
}

// token returns the token for a repository. That of an App opens no other one.
func (r Repository) token(ctx context.Context) (string, error) {
	h := r.host
	if h.key == nil {
		return h.token, nil
	}
	h.mu.Lock()
	t := h.tokens[r.ID]
	h.mu.Unlock()
	if time.Until(t.Expires) > fetchMax {
		return t.Token, nil
	}
	var installation struct{ ID int64 }
	if err := h.asApp(ctx, "GET /repos/"+r.Name+"/installation", nil, &installation); err != nil {
		return "", fmt.Errorf("find the installation of the App: %w", err)
	}
	only := object{"repository_ids": []int64{r.ID}}
	if r.ID == 0 {
		only = object{"repositories": []string{path.Base(r.Name)}}
	}
	err := h.asApp(ctx, fmt.Sprintf("POST /app/installations/%d/access_tokens", installation.ID), only, &t)
	if err == nil && r.ID != 0 {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.tokens[r.ID] = t
	}
	return t.Token, err
}
