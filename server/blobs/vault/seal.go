package vault

import (
	"bytes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"

	"filippo.io/age"
	"golang.org/x/crypto/chacha20poly1305"
)

// Key encrypts files. A file opens only with the same key and under the same name, and nobody without the key can make
// one that opens.
type Key [32]byte

// ErrDamaged is in the error of a file that is not what was sealed under its name.
var ErrDamaged = errors.New("it is damaged")

// stanzaType names the way in which the key of a file is wrapped.
const stanzaType = "slipway-vault"

// lock is the recipient and the identity of one name. Rejected: a public key, with which others could forge files.
type lock struct {
	key  Key
	name string
}

// wrapper returns a cipher that is used once, so its nonce can be zero.
func (l lock) wrapper(salt string) (cipher.AEAD, []byte) {
	key, err := hkdf.Key(sha256.New, l.key[:], []byte(salt), l.name, chacha20poly1305.KeySize)
	if err != nil {
		panic(err) // only if the size is too large
	}
	aead, err := chacha20poly1305.New(key)
	if err != nil {
		panic(err) // only if the size is wrong
	}
	return aead, make([]byte, aead.NonceSize())
}

// Wrap implements age.Recipient.
func (l lock) Wrap(fileKey []byte) ([]*age.Stanza, error) {
	salt := rand.Text()
	aead, nonce := l.wrapper(salt)
	return []*age.Stanza{{Type: stanzaType, Args: []string{salt}, Body: aead.Seal(nil, nonce, fileKey, nil)}}, nil
}

// Unwrap implements age.Identity.
func (l lock) Unwrap(all []*age.Stanza) ([]byte, error) {
	if len(all) != 1 || all[0].Type != stanzaType || len(all[0].Args) != 1 {
		return nil, errors.New("it is no file of a vault")
	}
	aead, nonce := l.wrapper(all[0].Args[0])
	key, err := aead.Open(nil, nonce, all[0].Body, nil)
	if err != nil {
		return nil, errors.New("it was not made under this name with the key of this rack")
	}
	return key, nil
}

// Seal returns what r delivers, encrypted.
func (k Key) Seal(name string, r io.Reader) (io.Reader, error) {
	return age.EncryptReader(r, lock{k, name})
}

// SealedSize returns how many bytes Seal makes of size bytes.
func (k Key) SealedSize(size int64) int64 {
	const chunk = 64 << 10 // of the format of age
	var head bytes.Buffer
	_, _ = age.Encrypt(&head, lock{key: k}) // it writes the head at once, and neither the lock nor the buffer fails
	return int64(head.Len()) + size + max(1, (size+chunk-1)/chunk)*chacha20poly1305.Overhead
}

// Open returns a reader that decrypts. It returns only authentic bytes. Errors of r are returned as they are, and all
// others have ErrDamaged.
func (k Key) Open(name string, r io.Reader) (io.Reader, error) { return Decrypt(r, lock{k, name}) }

// Verify reads a sealed file to its end, and returns the error of Open.
func (k Key) Verify(name string, r io.Reader) error {
	open, err := k.Open(name, r)
	if err == nil {
		_, err = io.Copy(io.Discard, open)
	}
	return err
}

// Decrypt is Key.Open for any file of age.
func Decrypt(r io.Reader, by age.Identity) (io.Reader, error) {
	source := &errorRecorder{r: r}
	open, err := age.Decrypt(source, by)
	if err != nil {
		return nil, source.blame(err)
	}
	return &opened{open, source}, nil
}

// errorRecorder tells a transfer that breaks from a file that is damaged.
type errorRecorder struct {
	r   io.Reader
	err error
}

// Read implements io.Reader.
func (e *errorRecorder) Read(p []byte) (int, error) {
	n, err := e.r.Read(p)
	if err != nil && err != io.EOF {
		e.err = err
	}
	return n, err
}

// blame returns the cause of an error in the decryption.
func (e *errorRecorder) blame(err error) error {
	if e.err != nil {
		return e.err
	}
	return fmt.Errorf("%w: %v", ErrDamaged, err) // not wrapped: it may be io.EOF
}

// opened is the plain text of a file.
type opened struct {
	r      io.Reader
	source *errorRecorder
}

// Read implements io.Reader.
func (o *opened) Read(p []byte) (int, error) {
	n, err := o.r.Read(p)
	if err != nil && err != io.EOF {
		err = o.source.blame(err)
	}
	return n, err
}
