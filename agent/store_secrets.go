package agent

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"

	"slipway/api"
	"slipway/internal/durable"
)

// secretsKeyFile, beside the store, has the key that encrypts the secrets in the store.
const (
	secretsKeyFile = "secrets.key"
	secretsKeySize = 32
)

// sealer encrypts the secrets of the copies that a node may restart without servers.
type sealer struct {
	path string

	mu   sync.Mutex
	aead cipher.AEAD // nil until the first use
}

// cipher returns the cipher. It replaces a key that is missing or damaged: the servers send all secrets again.
func (s *sealer) cipher() (cipher.AEAD, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.aead != nil {
		return s.aead, nil
	}
	key, err := os.ReadFile(s.path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(key) != secretsKeySize {
		key = make([]byte, secretsKeySize)
		rand.Read(key) // never fails
		err = durable.WriteFile(s.path, key)
	}
	if err != nil {
		return nil, fmt.Errorf("key of stored secrets: %w", err)
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	s.aead, err = cipher.NewGCMWithRandomNonce(block)
	return s.aead, err
}

// seal returns the secrets of an assignment, encrypted for that process only.
func (s *sealer) seal(a *api.Assignment) ([]byte, error) {
	aead, err := s.cipher()
	if err != nil {
		return nil, err
	}
	doc, err := json.Marshal(api.Assignment{Kind: a.Kind}.WithSecretsOf(a))
	if err != nil {
		return nil, err
	}
	return aead.Seal(nil, nil, doc, []byte(a.Process)), nil
}

// unseal puts the secrets of a record back into its assignment.
func (s *sealer) unseal(r *record) error {
	aead, err := s.cipher()
	if err != nil {
		return err
	}
	doc, err := aead.Open(nil, nil, r.Sealed, []byte(r.Assignment.Process))
	if err != nil {
		return fmt.Errorf("decrypt with %s: %w", s.path, err)
	}
	var secrets api.Assignment
	if err := json.Unmarshal(doc, &secrets); err != nil {
		return err
	}
	r.Assignment = r.Assignment.WithSecretsOf(&secrets)
	return nil
}
