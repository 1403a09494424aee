package auth

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"slipway/api"
	"slipway/api/machine"
	"slipway/internal/durable"
)

// These files hold the CA of a new rack until the replicated state has it.
const (
	firstCert = "ca.crt"
	firstKey  = "ca.key"
)

// Keys are the keyring of the servers.
type Keys interface {
	Seal(plain, aad []byte) []byte
	Open(sealed, aad []byte) ([]byte, error)
}

// firstSealedAs binds the key to its file.
var firstSealedAs = []byte("new authority")

// Keep writes the CA of a new rack to a directory, with its key encrypted.
func (c *CA) Keep(dir string, keys Keys) error {
	key, err := c.KeyPEM()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("create the rack's CA: %w", err)
	}
	for name, doc := range map[string][]byte{firstCert: c.PEM(), firstKey: keys.Seal(key, firstSealedAs)} {
		if err := os.WriteFile(filepath.Join(dir, name), doc, 0o600); err != nil {
			return fmt.Errorf("create the rack's CA: %w", err)
		}
	}
	return nil
}

// FirstToken returns the secret of a first token of a new rack, which is in a file. It is the same after an interrupted
// attempt, because somebody may have read the file already. A machine joins with the text in the file.
func (c *CA) FirstToken(path string, joins bool) (secret string, err error) {
	if b, err := os.ReadFile(path); err == nil {
		if !joins && strings.HasPrefix(string(b), secretPrefix) {
			return string(b), nil
		}
		if secret, pins, err := machine.ParseJoinToken(string(b)); joins && err == nil && pins == c.Fingerprint() {
			return secret, nil
		}
	}
	secret = NewSecret()
	text := secret
	if joins {
		text = machine.JoinToken(secret, c.Fingerprint())
	}
	if err := durable.WriteFile(path, []byte(text)); err != nil {
		return "", fmt.Errorf("write first token: %w", err)
	}
	return secret, nil
}

// OpenCA reads what Keep has written. The error has the code not_found if there is nothing.
func OpenCA(dir string, keys Keys) (*CA, error) {
	cert, err := os.ReadFile(filepath.Join(dir, firstCert))
	if err != nil {
		return nil, api.Errorf(api.CodeNotFound, "read the new rack's CA: %w", err)
	}
	key, err := os.ReadFile(filepath.Join(dir, firstKey))
	if err == nil && !bytes.HasPrefix(key, []byte("-----BEGIN ")) { // older versions did not encrypt it
		key, err = keys.Open(key, firstSealedAs)
	}
	if err != nil {
		return nil, fmt.Errorf("read the new rack's CA: %w", err)
	}
	return ParseCA(cert, key)
}
