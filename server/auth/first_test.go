package auth

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/keyring"
)

// TestTheFirstAuthority: the key of a new rack's CA is never on the disk in plain text. A first start that an
// older version has begun goes on.
func TestTheFirstAuthority(t *testing.T) {
	dir := t.TempDir()
	keys, err := keyring.Place{Dir: t.TempDir()}.Create(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := OpenCA(dir, keys); api.CodeOf(err) != api.CodeNotFound {
		t.Errorf("without files: %v", err)
	}
	ca, err := NewCA("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	plain, err := ca.KeyPEM()
	if err != nil {
		t.Fatal(err)
	}
	if err := ca.Keep(dir, keys); err != nil {
		t.Fatal(err)
	}
	for _, joins := range []bool{false, true} {
		path := filepath.Join(t.TempDir(), "token")
		first, err1 := ca.FirstToken(path, joins)
		again, err2 := ca.FirstToken(path, joins)
		if err := errors.Join(err1, err2); err != nil || first != again {
			t.Errorf("after an interrupted start, the token is another one: %v", err)
		}
		if other, err := ca.FirstToken(path, !joins); err != nil || other == first {
			t.Errorf("a token of another kind is used: %v", err)
		}
	}
	file := filepath.Join(dir, firstKey)
	if b, err := os.ReadFile(file); err != nil || bytes.Contains(b, plain[50:80]) {
		t.Errorf("the file has the key: %v", err)
	}
	for range 2 {
		again, err := OpenCA(dir, keys)
		if err != nil || again.Fingerprint() != ca.Fingerprint() {
			t.Fatalf("another authority, or %v", err)
		}
		if err := os.WriteFile(file, plain, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
