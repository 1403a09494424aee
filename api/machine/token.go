package machine

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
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
