package keyring

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"sync"

	"slipway/api"
)

const (
	sealedVersion = 1
	headSize      = 1 + 4
	keySize       = 32
)

// Key is one AES-256 key.
type Key struct {
	ID     uint32      `json:"id"`
	Secret []byte      `json:"secret"`
	aead   cipher.AEAD // of Secret; made once, because that takes longer than to encrypt an environment
}

// Keyring encrypts with its newest key and decrypts with any of them. It is safe for concurrent use.
type Keyring struct {
	path string
	wrap *wrap // encrypts the file; nil for a plain one

	mu   sync.RWMutex
	keys []Key // oldest first
}

// Rotate adds a key that is used from now on. Old keys stay, to decrypt what they encrypted.
func (k *Keyring) Rotate() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	key := Key{ID: 1, Secret: make([]byte, keySize)}
	if n := len(k.keys); n > 0 {
		key.ID = k.keys[n-1].ID + 1
	}
	rand.Read(key.Secret)
	key.aead = newAEAD(key.Secret)
	keys := append(append([]Key(nil), k.keys...), key)
	if err := k.write(keys); err != nil {
		return err
	}
	k.keys = keys
	return nil
}

// Seal encrypts plain, bound to aad.
func (k *Keyring) Seal(plain, aad []byte) []byte {
	k.mu.RLock()
	key := k.keys[len(k.keys)-1]
	k.mu.RUnlock()
	nonce := make([]byte, key.aead.NonceSize())
	rand.Read(nonce)
	return key.seal(nonce, plain, aad)
}

// SealStable is like Seal, but always gives the same result for the same input, also after a rotation. So sealed values
// can be compared. Its nonce is a keyed digest of the input, so two different inputs do not share one.
func (k *Keyring) SealStable(plain, aad []byte) []byte {
	k.mu.RLock()
	key := k.keys[0]
	k.mu.RUnlock()
	m := hmac.New(sha256.New, key.Secret)
	m.Write(binary.BigEndian.AppendUint64([]byte("\x00nonce"), uint64(len(aad))))
	m.Write(aad)
	m.Write(plain)
	return key.seal(m.Sum(nil)[:key.aead.NonceSize()], plain, aad)
}

func (key Key) seal(nonce, plain, aad []byte) []byte {
	out := make([]byte, headSize, headSize+len(nonce)+len(plain)+key.aead.Overhead())
	out[0] = sealedVersion
	binary.BigEndian.PutUint32(out[1:], key.ID)
	return key.aead.Seal(append(out, nonce...), nonce, plain, aad)
}

// Open decrypts what Seal returned, with the same aad.
func (k *Keyring) Open(sealed, aad []byte) ([]byte, error) {
	if len(sealed) < headSize || sealed[0] != sealedVersion {
		return nil, api.Errorf(api.CodeInternal, "open sealed value: not a sealed value of version %d", sealedVersion)
	}
	id := binary.BigEndian.Uint32(sealed[1:])
	key, ok := k.key(id)
	if !ok {
		return nil, api.Errorf(api.CodeInternal, "open sealed value: key %d is not in the keyring of this server", id)
	}
	aead := key.aead
	if len(sealed) < headSize+aead.NonceSize() {
		return nil, api.Errorf(api.CodeInternal, "open sealed value: cut short")
	}
	plain, err := aead.Open(nil, sealed[headSize:headSize+aead.NonceSize()], sealed[headSize+aead.NonceSize():], aad)
	if err != nil {
		return nil, api.Errorf(api.CodeInternal, "open sealed value: damaged, or it belongs to another object")
	}
	return plain, nil
}

// Digest returns a keyed digest (HMAC-SHA-256, hex) that does not change with rotations. Equal digests mean equal
// data, and nobody without the keyring can guess the data from it.
func (k *Keyring) Digest(data []byte) string {
	k.mu.RLock()
	m := hmac.New(sha256.New, k.keys[0].Secret)
	k.mu.RUnlock()
	m.Write(data)
	return hex.EncodeToString(m.Sum(nil))
}

func (k *Keyring) key(id uint32) (Key, bool) {
	k.mu.RLock()
	defer k.mu.RUnlock()
	for _, key := range k.keys {
		if key.ID == id {
			return key, true
		}
	}
	return Key{}, false
}

// newAEAD cannot fail: the size of a key was checked when it was read.
func newAEAD(secret []byte) cipher.AEAD {
	block, err := aes.NewCipher(secret)
	if err != nil {
		panic(err)
	}
	aead, err := cipher.NewGCM(block)
	if err != nil {
		panic(err)
	}
	return aead
}

// Export returns all keys, for another server of the rack or a backup.
func (k *Keyring) Export() ([]byte, error) {
	k.mu.RLock()
	defer k.mu.RUnlock()
	b, err := json.Marshal(k.keys)
	if err != nil {
		return nil, fmt.Errorf("export keyring: %w", err)
	}
	return b, nil
}
