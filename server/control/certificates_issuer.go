package control

import (
	"context"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"net/mail"
	"net/url"
	"strings"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

const letsEncrypt = "https://acme-v02.api.letsencrypt.org/directory"

// acmeDirectories are the ACME directories with a short name. The one without a name is the default.
var acmeDirectories = map[string]string{
	"":           letsEncrypt,
	"production": letsEncrypt,
	"staging":    "https://acme-staging-v02.api.letsencrypt.org/directory",
}

// certifierMax limits each text about a CA, in bytes.
const certifierMax = 64 << 10

func errNoACMECA(code api.Code) error {
	return api.Errorf(code, "the rack requests no certificates; set an ACME CA with: slipway rack certs authority set")
}

// GetCertificateAuthority describes the CA that signs certificates for the domains of apps.
func (s *Server) GetCertificateAuthority(
	ctx context.Context, _ *pb.GetCertificateAuthorityRequest,
) (*api.CertificateAuthority, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	r, ok := v.Certifier()
	if !ok {
		return nil, errNoACMECA(api.CodeNotFound)
	}
	return document(r.CertificateAuthority, nil)
}

// PutCertificateAuthority sets the CA. It does not call it; the next request does.
func (s *Server) PutCertificateAuthority(
	ctx context.Context, r *pb.PutCertificateAuthorityRequest,
) (*api.CertificateAuthority, error) {
	a, err := pb.Unmarshal[api.CertificateAuthority](r.GetAuthority())
	if err != nil {
		return nil, err
	}
	if directory, ok := acmeDirectories[a.Directory]; ok {
		a.Directory = directory
	}
	if err := checkACMECA(&a); err != nil {
		return nil, err
	}
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	record, err := s.certifier(v, a, r.GetKey())
	if err != nil {
		return nil, err
	}
	_, err = s.propose(ctx, s.request(ctx, r.GetRequestId()), "authority", state.PutCertifier{Certifier: record})
	if err != nil {
		return nil, err
	}
	return s.GetCertificateAuthority(ctx, nil)
}

// certifier returns the record of a CA. The rack keeps its account if it has one there that is bound to the
// same key: CAs limit new accounts, and some accept a binding only once.
func (s *Server) certifier(v *state.View, a api.CertificateAuthority, key string) (state.Certifier, error) {
	record, secrets := state.Certifier{CertificateAuthority: a}, state.CertifierSecrets{BindingKey: key}
	if old, ok := v.Certifier(); ok && old.Directory == a.Directory && old.KeyID == a.KeyID {
		had, err := s.secrets.Certifier(old)
		if err != nil {
			return record, err
		}
		if key == "" || key == had.BindingKey {
			record.Account, record.Told, secrets = old.Account, old.Told, had
		}
	}
	switch hasKey := secrets.BindingKey != ""; {
	case a.KeyID != "" && !hasKey:
		return record, api.Errorf(api.CodeInvalid, "key ID %s needs its key; the CA shows both", a.KeyID)
	case a.KeyID == "" && hasKey:
		return record, api.Errorf(api.CodeInvalid, "the key needs its key ID; the CA shows both")
	}
	if _, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(secrets.BindingKey, "=")); err != nil {
		return record, api.Errorf(api.CodeInvalid,
			"the key of key ID %s is not in base64url; copy it as the CA shows it", a.KeyID)
	}
	return record, s.secrets.SealCertifier(&record, secrets)
}

// checkACMECA checks what the caller says about a CA.
func checkACMECA(a *api.CertificateAuthority) error {
	for _, text := range []string{a.Directory, a.Email, a.Roots, a.KeyID} {
		if len(text) > certifierMax {
			return api.Errorf(api.CodeExhausted,
				"each setting of the ACME CA has up to %d bytes, not %d", certifierMax, len(text))
		}
	}
	if u, err := url.Parse(a.Directory); err != nil || u.Scheme != "https" || u.Hostname() == "" || u.User != nil {
		return api.Errorf(api.CodeInvalid,
			"directory %q is not an https URL such as https://ca.example.com/acme/directory", a.Directory)
	}
	if a.Email != "" {
		if m, err := mail.ParseAddress(a.Email); err != nil || m.Address != a.Email {
			return api.Errorf(api.CodeInvalid, "%q is not an e-mail address such as ops@example.com", a.Email)
		}
	}
	return checkRoots(a.Roots)
}

// checkRoots checks certificates in PEM. There may be none.
func checkRoots(text string) error {
	n := 0
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			return api.Errorf(api.CodeInvalid, "the roots have a block %q; leave only certificates", block.Type)
		}
		if _, err := x509.ParseCertificate(block.Bytes); err != nil {
			return api.Errorf(api.CodeInvalid, "a certificate in the roots cannot be read: %w", err)
		}
		n++
	}
	if n == 0 && text != "" {
		return api.Errorf(api.CodeInvalid, "the roots have no certificate in PEM; it starts with -----BEGIN CERTIFICATE-----")
	}
	return nil
}

// RemoveCertificateAuthority ends the requests for certificates.
func (s *Server) RemoveCertificateAuthority(
	ctx context.Context, r *pb.RemoveCertificateAuthorityRequest,
) error {
	if _, err := s.GetCertificateAuthority(ctx, nil); err != nil {
		return err
	}
	_, err := s.propose(ctx, s.request(ctx, r.GetRequestId()), "authority", state.RemoveCertifier{})
	return err
}
