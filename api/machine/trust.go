package machine

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"sync"

	"slipway/api"
)

// Trust decides which servers a client without a certificate accepts as those of its rack. It follows changes of the
// CA: a trusted server lists the rack's current CAs in its handshake, and they replace the previous
// ones. It is safe for concurrent use.
type Trust struct {
	mu   sync.Mutex
	pem  []byte
	pool *x509.CertPool
}

// NewTrust trusts the servers whose certificates one of the CAs signed. CAs is in PEM.
func NewTrust(authorities []byte) (*Trust, error) {
	certs, err := parseAuthorities(authorities)
	if err != nil {
		return nil, err
	}
	t := &Trust{pem: bytes.Clone(authorities), pool: x509.NewCertPool()}
	for _, c := range certs {
		t.pool.AddCert(c)
	}
	return t, nil
}

// PEM returns the currently trusted CAs.
func (t *Trust) PEM() []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	return bytes.Clone(t.pem)
}

// Client returns the TLS configuration for connections to servers.
func (t *Trust) Client() *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS13, // its handshake signs the server's list
		InsecureSkipVerify: true,             // VerifyConnection checks the identity, not the address
		VerifyConnection: func(s tls.ConnectionState) error {
			t.mu.Lock()
			defer t.mu.Unlock()
			if err := verifyServer(s, t.pool); err != nil {
				return err
			}
			t.followLocked(listedBy(s))
			return nil
		},
	}
}

// followLocked trusts the CAs that a server lists, if they differ from the current ones.
func (t *Trust) followLocked(listed []*x509.Certificate) {
	pool, text := x509.NewCertPool(), []byte(nil)
	for _, c := range listed {
		pool.AddCert(c)
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	if len(listed) > 0 && !pool.Equal(t.pool) {
		t.pool, t.pem = pool, text
	}
}

// listedBy returns the CAs that a server of the rack trusts: the self-signed ones in its certificate chain.
func listedBy(s tls.ConnectionState) []*x509.Certificate {
	var out []*x509.Certificate
	for _, c := range s.PeerCertificates {
		if c.IsCA && bytes.Equal(c.RawIssuer, c.RawSubject) && c.CheckSignatureFrom(c) == nil {
			out = append(out, c)
		}
	}
	slices.SortFunc(out, func(a, b *x509.Certificate) int { return bytes.Compare(a.Raw, b.Raw) })
	return out
}

// parseAuthorities parses certificates in PEM.
func parseAuthorities(text []byte) ([]*x509.Certificate, error) {
	var out []*x509.Certificate
	for {
		var block *pem.Block
		if block, text = pem.Decode(text); block == nil {
			break
		}
		if block.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("read the rack CA certificates: %w", err)
		}
		out = append(out, c)
	}
	if len(out) == 0 {
		return nil, api.Errorf(api.CodeInvalid, "the rack CA certificates are not valid PEM")
	}
	return out, nil
}
