// Package spoil damages files for tests, as disks and people do.
package spoil

import (
	"math/rand/v2"
	"os"
	"testing"
)

// Way is a kind of damage.
type Way string

// The kinds of damage.
const (
	Truncated Way = "truncated"
	Emptied   Way = "emptied"
	Zeroed    Way = "zeroed"
	Garbage   Way = "garbage"
	Missing   Way = "missing"
)

// Ways lists all kinds.
var Ways = []Way{Truncated, Emptied, Zeroed, Garbage, Missing}

// File damages a file, which must exist. Truncation leaves at most the two meta pages of a bbolt database, so that it
// does not only cut off unused space.
func (w Way) File(t testing.TB, path string) {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	switch w {
	case Truncated:
		content = content[:min(len(content)/3, 2*os.Getpagesize())]
	case Emptied:
		content = nil
	case Zeroed:
		clear(content)
	case Garbage:
		_, _ = rand.NewChaCha8([32]byte{}).Read(content) // never fails
	}
	if w == Missing {
		err = os.Remove(path)
	} else {
		err = os.WriteFile(path, content, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}
