package durable

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"
)

// TestWipe: former contents are overwritten, not only removed. The file itself stays, also if a crash has left it with
// two names.
func TestWipe(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "key")
	if err := WriteFile(path, []byte("secret")); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the first attempt ends after Retire
		if err := Retire(path); err != nil {
			t.Fatal(err)
		}
	}
	if err := Wipe(path); err != nil {
		t.Fatal(err)
	}
	check(t, path, "secret")

	old, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer old.Close()
	left, err := os.Create(filepath.Join(dir, ".key-123"))
	if err != nil {
		t.Fatal(err)
	}
	defer left.Close()
	if _, err := left.WriteString("more secrets"); err != nil {
		t.Fatal(err)
	}
	if err := Retire(path); err != nil {
		t.Fatal(err)
	}
	if err := WriteFile(path, []byte("new")); err != nil {
		t.Fatal(err)
	}
	if err := Wipe(path); err != nil {
		t.Fatal(err)
	}
	check(t, path, "new")
	for _, f := range []*os.File{old, left} {
		b, err := io.ReadAll(io.NewSectionReader(f, 0, 100))
		if err != nil || len(b) == 0 || !bytes.Equal(b, make([]byte, len(b))) {
			t.Errorf("%s still has %q, %v", f.Name(), b, err)
		}
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) != 1 {
		t.Errorf("left behind: %v, %v", entries, err)
	}
}
