package machine

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"slices"
	"strings"

	"slipway/api"
)

// tokenPrefix makes leaked join tokens easy to find.
const tokenPrefix = "slipj_"

// Fingerprint returns the SHA-256 of a certificate in hex.
func Fingerprint(cert *x509.Certificate) string {
	sum := sha256.Sum256(cert.Raw)
	return hex.EncodeToString(sum[:])
}

// JoinToken combines a secret and the fingerprint of the rack CA: slipj_<secret>_<fingerprint>. With the
// fingerprint, a machine can verify the rack before it sends any of the secret.
func JoinToken(secret, fingerprint string) string {
	return tokenPrefix + strings.TrimPrefix(secret, "slip_") + "_" + fingerprint
}

// ParseJoinToken splits a join token into its parts.
func ParseJoinToken(token string) (secret, fingerprint string, err error) {
	rest, ok := strings.CutPrefix(strings.TrimSpace(token), tokenPrefix)
	secret, fingerprint, cut := strings.Cut(rest, "_")
	if b, bad := hex.DecodeString(fingerprint); !ok || !cut || secret == "" || bad != nil || len(b) != sha256.Size {
		return "", "", api.Errorf(api.CodeInvalid,
			"this is no join token; an admin gets one with: slipway rack join-token agent, or server for a server")
	}
	return "slip_" + secret, fingerprint, nil
}

// pinned returns the TLS configuration of a client that only knows the fingerprint of the rack CA.
func pinned(fingerprint string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{"h2"},
		InsecureSkipVerify: true, // VerifyConnection checks the identity, not the address
		VerifyConnection: func(s tls.ConnectionState) error {
			for _, c := range s.PeerCertificates {
				if c.IsCA && Fingerprint(c) == fingerprint {
					roots := x509.NewCertPool()
					roots.AddCert(c)
					return verifyServer(s, roots)
				}
			}
			return api.Errorf(api.CodeDenied,
				"the server does not present the CA that the token pins; the token may be for another rack, or older than the rack CA: get a new one with: slipway rack join-token agent, or server for a server")
		},
	}
}

// FetchCA returns the PEM of the CA with a fingerprint, from a server that proves to be of its rack.
func FetchCA(ctx context.Context, addr, fingerprint string) (string, error) {
	conn, err := (&tls.Dialer{Config: pinned(fingerprint)}).DialContext(ctx, "tcp", addr)
	if api.CodeOf(err) == api.CodeDenied {
		return "", api.Errorf(api.CodeDenied, "the server at %s does not have the CA %.12s…; it is of another rack, or the "+
			"rack has a new CA: ask an admin", addr, fingerprint)
	} else if err != nil {
		return "", api.Errorf(api.CodeUnavailable, "ask the server at %s for its CA: %w", addr, err)
	}
	defer conn.Close()
	chain := conn.(*tls.Conn).ConnectionState().PeerCertificates
	ca := chain[slices.IndexFunc(chain, func(c *x509.Certificate) bool { return Fingerprint(c) == fingerprint })]
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Raw})), nil
}
