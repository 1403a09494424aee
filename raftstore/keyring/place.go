package keyring

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"slipway/api"
	"slipway/internal/durable"
)

// File is the name of the key file in the data directory.
const File = "keyring.json"

// Form is how a file holds the keys.
type Form int

// The forms.
const (
	Same    Form = iota // the one that the file has; plain for a new file
	Plain               // readable
	Wrapped             // encrypted with a key of the Wrapper
)

// Place is where a server has its keyring.
type Place struct {
	Dir string // the data directory
	// Rack is the ID of the rack. A wrapped file opens for no other.
	Rack string
	// Form is the wanted form. Open, Create and Import return only when the file has it.
	Form    Form
	Wrapper Wrapper // nil cannot open wrapped files
}

// Create creates the keyring of a new rack. If an interrupted attempt has left one, it is kept.
func (p Place) Create(ctx context.Context) (*Keyring, error) {
	if p.exists() {
		return p.Open(ctx)
	}
	k, err := p.empty(ctx)
	if err != nil {
		return nil, err
	}
	return k, k.Rotate()
}

func (p Place) path() string { return filepath.Join(p.Dir, File) }

func (p Place) exists() bool {
	_, err := os.Lstat(p.path())
	return !errors.Is(err, fs.ErrNotExist)
}

// empty returns a keyring without keys that writes files in the wanted form.
func (p Place) empty(ctx context.Context) (k *Keyring, err error) {
	k = &Keyring{path: p.path()}
	if p.Form == Wrapped {
		k.wrap, err = p.newWrap(ctx)
	}
	return k, err
}

// Open reads the keyring of a data directory. If there is none, the error has the code not_found: new keys could not
// decrypt what the rack has encrypted.
func (p Place) Open(ctx context.Context) (*Keyring, error) {
	k := &Keyring{path: p.path()}
	b, err := os.ReadFile(k.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, api.Errorf(api.CodeNotFound,
			"%s is missing, and nothing that the rack has encrypted can be read without it; "+
				"copy it from another server of the rack, or restore a backup to an empty directory and copy it from there", k.path)
	}
	if err != nil {
		return nil, fmt.Errorf("read keyring: %w", err)
	}
	current := false
	if isWrapped(b) {
		if k.wrap, b, current, err = p.unwrap(ctx, b); err != nil {
			return nil, err
		}
	}
	if k.keys, err = parse(b); err != nil {
		return nil, fmt.Errorf("read keyring %s: %w", k.path, err)
	}
	if err := p.reform(ctx, k, current); err != nil {
		return nil, err
	}
	return k, nil
}

// Check returns an error if a wrapped file would not open now. It changes nothing.
func (p Place) Check(ctx context.Context) error {
	b, err := os.ReadFile(p.path())
	if err != nil || !isWrapped(b) {
		return err
	}
	_, _, _, err = p.unwrap(ctx, b)
	return err
}

// parse reads what Export returned.
func parse(doc []byte) (keys []Key, err error) {
	if err := json.Unmarshal(doc, &keys); err != nil {
		return nil, err
	}
	for i, key := range keys {
		if len(key.Secret) != keySize {
			return nil, fmt.Errorf("key %d has %d bytes, want %d", key.ID, len(key.Secret), keySize)
		}
		keys[i].aead = newAEAD(key.Secret)
	}
	if len(keys) == 0 {
		return nil, errors.New("it holds no key")
	}
	return keys, nil
}

// reform writes the file again if it does not have the wanted form. current is whether it is wrapped with the key that
// the Wrapper would choose now.
func (p Place) reform(ctx context.Context, k *Keyring, current bool) (err error) {
	switch {
	case p.Form == Plain && k.wrap != nil:
		k.wrap = nil
		return k.write(k.keys)
	case p.Form == Wrapped && !current:
		if k.wrap, err = p.newWrap(ctx); err != nil {
			return err
		}
		if err := durable.Retire(k.path); err != nil {
			return fmt.Errorf("replace the keyring: %w", err)
		}
		if err := k.write(k.keys); err != nil {
			return err
		}
	}
	if k.wrap == nil {
		return nil
	}
	if err := durable.Wipe(k.path); err != nil { // former files may have keys in plain text
		return fmt.Errorf("wipe former keyrings: %w", err)
	}
	return nil
}

// Import creates the keyring of a data directory from what Export returned, and opens it. If there is one already, the
// error has the code conflict, because everything that its keys encrypted would be lost.
func (p Place) Import(ctx context.Context, doc []byte) (*Keyring, error) {
	if p.exists() {
		return nil, api.Errorf(api.CodeConflict, "import keyring: %s exists already", p.path())
	}
	k, err := p.fill(ctx, doc)
	if err != nil {
		return nil, err
	}
	return k, k.write(k.keys)
}

// Encode returns the file that Import would create.
func (p Place) Encode(ctx context.Context, doc []byte) ([]byte, error) {
	k, err := p.fill(ctx, doc)
	if err != nil {
		return nil, err
	}
	return k.encode(k.keys)
}

// fill returns a keyring with the keys that Export returned.
func (p Place) fill(ctx context.Context, doc []byte) (*Keyring, error) {
	keys, err := parse(doc)
	if err != nil {
		return nil, fmt.Errorf("import keyring: %w", err)
	}
	k, err := p.empty(ctx)
	if err != nil {
		return nil, err
	}
	k.keys = keys
	return k, nil
}

// write replaces the file.
func (k *Keyring) write(keys []Key) error {
	b, err := k.encode(keys)
	if err != nil {
		return err
	}
	if err := durable.WriteFile(k.path, b); err != nil {
		return fmt.Errorf("write keyring: %w", err)
	}
	return nil
}

// encode returns a file with keys.
func (k *Keyring) encode(keys []Key) ([]byte, error) {
	b, err := json.Marshal(keys)
	if err == nil && k.wrap != nil {
		b, err = k.wrap.seal(b)
	}
	if err != nil {
		return nil, fmt.Errorf("write keyring: %w", err)
	}
	return b, nil
}
