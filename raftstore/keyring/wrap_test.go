package keyring

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"slipway/api"
	"slipway/internal/durable"
)

// vault is a Wrapper. It keeps the keys that it has made, by what it has returned for them.
type vault struct {
	name string // of its own key, which Wrap uses
	keys map[string][]byte
	// fails is the number of the call that fails; 0 is none.
	calls, fails int
}

var errAway = errors.New("the vault is away")

func (v *vault) call() error {
	if v.calls++; v.calls == v.fails {
		return errAway
	}
	return nil
}

func (v *vault) Wrap(_ context.Context, rack string) ([]byte, json.RawMessage, error) {
	if err := v.call(); err != nil {
		return nil, nil, err
	}
	key := make([]byte, keySize)
	rand.Read(key)
	about, err := json.Marshal([]string{v.name, rack, rand.Text()})
	v.keys[string(about)] = key
	return key, about, err
}

func (v *vault) Unwrap(_ context.Context, rack string, about json.RawMessage) ([]byte, bool, error) {
	if err := v.call(); err != nil {
		return nil, false, err
	}
	var parts []string
	if err := json.Unmarshal(about, &parts); err != nil || len(parts) != 3 || parts[1] != rack || v.keys[string(about)] == nil {
		return nil, false, api.Errorf(api.CodeDenied, "the vault does not know %s for %s", about, rack)
	}
	return v.keys[string(about)], parts[0] == v.name, nil
}

func newVault() *vault { return &vault{name: "one", keys: map[string][]byte{}} }

// check opens a keyring and a value that it has sealed.
func check(t *testing.T, p Place, sealed []byte) *Keyring {
	t.Helper()
	k, err := p.Open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if plain, err := k.Open(sealed, nil); err != nil || string(plain) != "canary" {
		t.Fatalf("opened %q, %v", plain, err)
	}
	return k
}

// checkSecret checks that no file has a key of the keyring in plain text, or that one has.
func checkSecret(t *testing.T, dir string, k *Keyring, want bool) {
	t.Helper()
	found := false
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		b, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			t.Fatal(err)
		}
		for _, key := range k.keys {
			found = found || bytes.Contains(b, key.Secret) || strings.Contains(string(b), base64.StdEncoding.EncodeToString(key.Secret))
		}
	}
	if found != want {
		t.Errorf("a file has a key in plain text: %v, want %v", found, want)
	}
}

// TestAWrappedFile: a new keyring is encrypted from the first byte on, opens with one call, takes new keys without any,
// and opens without a setting. It can go to another key, and back to a plain file.
func TestAWrappedFile(t *testing.T) {
	v := newVault()
	p := Place{Dir: t.TempDir(), Rack: "r1", Form: Wrapped, Wrapper: v}
	k, err := p.Create(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	sealed := k.Seal([]byte("canary"), nil)
	checkSecret(t, p.Dir, k, false)
	if Bound(p.Dir) != "r1" {
		t.Errorf("it is bound to %q", Bound(p.Dir))
	}
	v.calls = 0
	k = check(t, p, sealed)
	if err := k.Rotate(); err != nil || v.calls != 1 {
		t.Errorf("opening and a rotation took %d calls, %v", v.calls, err)
	}
	same := p
	same.Form = Same
	if k = check(t, same, sealed); len(k.keys) != 2 {
		t.Errorf("it has %d keys after a rotation", len(k.keys))
	}
	checkSecret(t, p.Dir, k, false)

	v.name = "two"
	check(t, same, sealed)
	if len(v.keys) != 1 {
		t.Error("a file changed its key without a setting")
	}
	check(t, p, sealed)
	if len(v.keys) != 2 {
		t.Error("the file did not get the new key")
	}
	checkSecret(t, p.Dir, k, false)

	plain := p
	plain.Form = Plain
	check(t, plain, sealed)
	checkSecret(t, p.Dir, k, true)
	check(t, Place{Dir: p.Dir}, sealed)
	if Bound(p.Dir) != "" {
		t.Error("a plain file is bound to a rack")
	}
}

// TestWrappingNeverLosesKeys: whatever call fails while a file changes its form, the file still opens as it was, and the
// next attempt succeeds. What a crash has left of a plain file is gone afterwards.
func TestWrappingNeverLosesKeys(t *testing.T) {
	for _, from := range []Form{Plain, Wrapped} {
		for fails := 1; ; fails++ {
			v := newVault()
			p := Place{Dir: t.TempDir(), Rack: "r1", Form: from, Wrapper: v}
			k, err := p.Create(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			sealed := k.Seal([]byte("canary"), nil)
			doc, err := k.Export()
			if err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(p.Dir, "."+File+"-123"), doc, 0o600); err != nil {
				t.Fatal(err)
			}
			if err := durable.Retire(p.path()); err != nil { // and then a crash
				t.Fatal(err)
			}
			old, err := os.Open(p.path())
			if err != nil {
				t.Fatal(err)
			}
			defer old.Close()
			file, err := io.ReadAll(old)
			if err != nil {
				t.Fatal(err)
			}
			v.name, v.calls, v.fails = "two", 0, fails
			next := p
			next.Form = Wrapped
			if _, err = next.Open(t.Context()); err == nil {
				if want := map[Form]int{Plain: 3, Wrapped: 4}[from]; fails != want {
					t.Errorf("%d calls were made, want %d", fails-1, want-1)
				}
				checkSecret(t, p.Dir, k, false)
				if b := make([]byte, len(file)); !wiped(old, b) {
					t.Errorf("the disk still has %s", b)
				}
				break
			}
			if !errors.Is(err, errAway) {
				t.Fatalf("call %d: %v", fails, err)
			}
			if now, err := os.ReadFile(p.path()); err != nil || !bytes.Equal(now, file) {
				t.Errorf("call %d: the file has changed: %v", fails, err)
			}
			check(t, next, sealed)
			checkSecret(t, p.Dir, k, false)
		}
	}
}

// wiped reads the begin of a file into b, and reports whether it has zeros only.
func wiped(f *os.File, b []byte) bool {
	n, err := f.ReadAt(b, 0)
	return err == nil && n > 0 && bytes.Equal(b, make([]byte, n))
}

// TestANewKeyringIsNeverMadeForOneThatDoesNotOpen: a new rack that finds a keyring keeps it, even if nobody can open it.
func TestANewKeyringIsNeverMadeForOneThatDoesNotOpen(t *testing.T) {
	v := newVault()
	p := Place{Dir: t.TempDir(), Rack: "r1", Form: Wrapped, Wrapper: v}
	k, err := p.Create(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	sealed := k.Seal([]byte("canary"), nil)
	v.calls, v.fails = 0, 1
	if _, err := p.Create(t.Context()); !errors.Is(err, errAway) {
		t.Errorf("without the vault: %v", err)
	}
	check(t, p, sealed)
	if _, err := (Place{Dir: p.Dir, Rack: "r1"}).Create(t.Context()); err == nil {
		t.Error("it opens without a vault")
	}
	if _, err := p.Import(t.Context(), []byte("[]")); api.CodeOf(err) != api.CodeConflict {
		t.Errorf("it is replaced by another one: %v", err)
	}
	check(t, p, sealed)
}

// TestAWrappedFileIsBoundToItsRack: neither another rack nor somebody who edits the file can use it, and any damage is
// noticed.
func TestAWrappedFileIsBoundToItsRack(t *testing.T) {
	v := newVault()
	p := Place{Dir: t.TempDir(), Rack: "r1", Form: Wrapped, Wrapper: v}
	k, err := p.Create(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	other := p
	other.Rack = "r2"
	if _, err := other.Open(t.Context()); err == nil || !strings.Contains(err.Error(), `belongs to the rack "r1"`) {
		t.Errorf("for another rack: %v", err)
	}
	file, err := os.ReadFile(p.path())
	if err != nil {
		t.Fatal(err)
	}
	write := func(b []byte) {
		t.Helper()
		if err := os.WriteFile(p.path(), b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(bytes.Replace(file, []byte(`"rack":"r1"`), []byte(`"rack":"r2"`), 1))
	if _, err := other.Open(t.Context()); err == nil {
		t.Error("another rack opened an edited file")
	}
	for at := range file {
		changed := bytes.Clone(file)
		changed[at] ^= 1
		write(changed)
		if now, err := p.Open(t.Context()); err == nil && now.Digest(nil) != k.Digest(nil) { // base64 ignores some bits
			t.Fatalf("a changed byte %d of %s was not noticed", at, file)
		}
		write(file[:at])
		if _, err := p.Open(t.Context()); err == nil {
			t.Fatalf("a file of %d bytes was opened", at)
		}
	}
	write(file)
	if _, err := p.Open(t.Context()); err != nil {
		t.Error(err)
	}
}

// TestAKeyringOfAnotherServer: a server stores what it gets from others, or from a backup, as it wants to.
func TestAKeyringOfAnotherServer(t *testing.T) {
	first, err := Place{Dir: t.TempDir()}.Create(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	doc, err := first.Export()
	if err != nil {
		t.Fatal(err)
	}
	sealed := first.Seal([]byte("canary"), nil)
	v := newVault()
	for _, form := range []Form{Same, Wrapped} {
		p := Place{Dir: t.TempDir(), Rack: "r1", Form: form, Wrapper: v}
		k, err := p.Import(t.Context(), doc)
		if err != nil {
			t.Fatal(err)
		}
		check(t, p, sealed)
		checkSecret(t, p.Dir, k, form == Same)
		file, err := p.Encode(t.Context(), doc)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(p.path(), file, 0o600); err != nil {
			t.Fatal(err)
		}
		check(t, p, sealed)
		checkSecret(t, p.Dir, k, form == Same)
	}
	if _, err := (Place{Dir: t.TempDir()}).Import(t.Context(), []byte("[]")); err == nil {
		t.Error("a keyring without keys was imported")
	}
}
