package machine

import (
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
)

// ToServers returns the TLS configuration for a program that connects to servers without showing a certificate, on a
// machine whose identity is in dir. Each handshake reads the trusted CAs again, so it follows their replacement.
func ToServers(dir string) *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		InsecureSkipVerify: true, // VerifyConnection checks the identity, not the address
		VerifyConnection: func(s tls.ConnectionState) error {
			authorities, err := os.ReadFile(filepath.Join(dir, TrustFile))
			if err != nil {
				return fmt.Errorf("read the rack CA certificates: %w", err)
			}
			trust, err := NewTrust(authorities)
			if err != nil {
				return err
			}
			return verifyServer(s, trust.pool)
		},
	}
}
