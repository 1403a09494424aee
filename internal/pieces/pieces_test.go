package pieces

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

func sizes(t *testing.T, r io.Reader, whole []byte) (all []int) {
	t.Helper()
	var joined []byte
	err := Each(r, func(piece []byte) bool {
		all, joined = append(all, len(piece)), append(joined, piece...)
		return true
	})
	if err != nil || !bytes.Equal(joined, whole) {
		t.Fatalf("the pieces have %d bytes, the whole %d; %v", len(joined), len(whole), err)
	}
	return all
}

// TestCutsAreThoseOfOtherReleases fixes where pieces end.
func TestCutsAreThoseOfOtherReleases(t *testing.T) {
	var whole []byte
	for _, size := range []int{2000, 1023, 100, 1024, 1 << 20, 2<<20 + 5000, 4} {
		whole = append(append(whole, "\x28\xb5\x2f\xfd"...), make([]byte, size-4)...)
	}
	want := []int{2000, 1123, 1024, 1 << 20, 1 << 20, 1 << 20, 5000, 4}
	for _, r := range []io.Reader{bytes.NewReader(whole), iotest.HalfReader(bytes.NewReader(whole))} {
		if got := sizes(t, r, whole); !slices.Equal(got, want) {
			t.Errorf("pieces of %v bytes, want %v", got, want)
		}
	}
}

func TestErrorIsNoEnd(t *testing.T) {
	r := io.MultiReader(strings.NewReader("half"), iotest.ErrReader(io.ErrUnexpectedEOF))
	if err := Each(r, func([]byte) bool { return true }); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("got %v", err)
	}
}

// FuzzEach checks that the pieces are the whole, and the same however it is read.
func FuzzEach(f *testing.F) {
	f.Add([]byte(""), uint8(1))
	f.Add([]byte("abc"+frameStart+strings.Repeat("x", 300)), uint8(20))
	f.Fuzz(func(t *testing.T, part []byte, times uint8) {
		whole := bytes.Repeat(part[:min(len(part), 500)], int(times%32))
		at := sizes(t, bytes.NewReader(whole), whole)
		if slowly := sizes(t, iotest.OneByteReader(bytes.NewReader(whole)), whole); !slices.Equal(at, slowly) {
			t.Errorf("pieces of %v bytes, and of %v", at, slowly)
		}
	})
}
