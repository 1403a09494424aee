package keyring

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"slipway/api"
)

// Wrapper encrypts the key of a file with one that is not on the machine. server/cloud/kms implements it.
type Wrapper interface {
	// Wrap returns a new key of 32 bytes, and what Unwrap needs to return it again, as JSON. Unwrap does so only for the
	// same rack.
	Wrap(ctx context.Context, rack string) (key []byte, wrapped json.RawMessage, err error)
	// Unwrap returns the key again. current is whether Wrap would encrypt a key in the same way now.
	Unwrap(ctx context.Context, rack string, wrapped json.RawMessage) (key []byte, current bool, err error)
}

// wrap encrypts the file of a keyring. It has its key in memory, so a rotation does not need the Wrapper.
type wrap struct {
	rack    string
	wrapped json.RawMessage
	lock    *Keyring // has only the key of the file
}

// wrappedFile is a file whose keys are encrypted. A plain file is a list.
type wrappedFile struct {
	Rack    string          `json:"rack"`
	Wrapped json.RawMessage `json:"wrapped"` // the key of the file, as the Wrapper has encrypted it
	Sealed  []byte          `json:"sealed"`  // the keys, encrypted with it
}

func isWrapped(file []byte) bool { return bytes.HasPrefix(bytes.TrimSpace(file), []byte("{")) }

// Bound returns the ID of the rack for which the file in a data directory opens; "" if there is no wrapped file.
func Bound(dir string) string {
	var f wrappedFile
	b, err := os.ReadFile(filepath.Join(dir, File))
	if err != nil || !isWrapped(b) || json.Unmarshal(b, &f) != nil {
		return "" // Open says why
	}
	return f.Rack
}

func newLock(key []byte) (*Keyring, error) {
	if len(key) != keySize {
		return nil, fmt.Errorf("the key of the keyring has %d bytes, want %d", len(key), keySize)
	}
	return &Keyring{keys: []Key{{ID: 1, Secret: key, aead: newAEAD(key)}}}, nil
}

// newWrap returns a wrap with a new key. The key is unwrapped once: a server may have the right to one but not to the
// other, and would then replace a file that it can read by one that it cannot.
func (p Place) newWrap(ctx context.Context) (*wrap, error) {
	key, wrapped, err := p.Wrapper.Wrap(ctx, p.Rack)
	if err != nil {
		return nil, err
	}
	again, _, err := p.Wrapper.Unwrap(ctx, p.Rack, wrapped)
	if err == nil && !bytes.Equal(again, key) {
		err = errors.New("wrap the keyring: its key comes back as another one")
	}
	if err != nil {
		return nil, err
	}
	lock, err := newLock(key)
	return &wrap{rack: p.Rack, wrapped: wrapped, lock: lock}, err
}

// unwrap opens a wrapped file, and returns the keys as Export does.
func (p Place) unwrap(ctx context.Context, file []byte) (w *wrap, keys []byte, current bool, err error) {
	var f wrappedFile
	if err := json.Unmarshal(file, &f); err != nil {
		return nil, nil, false, fmt.Errorf("read keyring %s: %w", p.path(), err)
	}
	if f.Rack != p.Rack {
		return nil, nil, false, api.Errorf(api.CodeConflict,
			"%s belongs to the rack %q, and this server to %q; copy the file from another server of its rack",
			p.path(), f.Rack, p.Rack)
	}
	if p.Wrapper == nil {
		return nil, nil, false, api.Errorf(api.CodeConflict, "%s is encrypted: %s", p.path(), f.Wrapped)
	}
	key, current, err := p.Wrapper.Unwrap(ctx, p.Rack, f.Wrapped)
	if err != nil {
		return nil, nil, false, err
	}
	lock, err := newLock(key)
	if err != nil {
		return nil, nil, false, err
	}
	w = &wrap{rack: p.Rack, wrapped: f.Wrapped, lock: lock}
	if keys, err = lock.Open(f.Sealed, w.sealedAs()); err != nil {
		return nil, nil, false, api.Errorf(api.CodeConflict,
			"%s is damaged; copy it from another server of the rack", p.path())
	}
	return w, keys, current, nil
}

// sealedAs binds the keys to their rack.
func (w *wrap) sealedAs() []byte { return []byte("keyring/" + w.rack) }

// seal returns a file with keys.
func (w *wrap) seal(keys []byte) ([]byte, error) {
	return json.Marshal(wrappedFile{Rack: w.rack, Wrapped: w.wrapped, Sealed: w.lock.Seal(keys, w.sealedAs())})
}
