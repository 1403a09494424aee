package rehearsals

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"slipway/api"
)

// looks has a table that is locked twice, with a look between, and a longer change of rows.
const looks = `[10.0]
[11.0, "7", "a|b\"", "EXCLUSIVE"]
[11.0, "7", "rows", "SHARED_WRITE"]
[11.0, "7", "read", "SHARED_READ"]
[11.0]
a warning of the client
[11.5, "7", "a|b\"", "EXCLUSIVE"]
[11.5, "7", "rows", "SHARED_WRITE"]
[11.5]
[12.0, "7", "rows", "SHARED_WRITE"]
[12.0]
[19.0, "7", "a|b\"", "EXCLUSIVE"]
[19.0, "8", "rows", "SHARED_WRITE"]
[19.0, "7", "read", "SHARED_READ"]
[19.0]
`

func locksIn(text []byte) []api.Lock {
	var l longest
	for line := range bytes.Lines(text) {
		l.add(line)
	}
	return l.locks()
}

func TestLongestLocks(t *testing.T) {
	want := []api.Lock{
		{Table: "rows", Mode: "SHARED_WRITE", Blocks: blocksRows, Held: time.Second},
		{Table: `a|b"`, Mode: "EXCLUSIVE", Blocks: blocksAll, Held: time.Second / 2},
	}
	if got := locksIn([]byte(looks)); !slices.Equal(got, want) {
		t.Errorf("%+v", got)
	}
}

func FuzzLocks(f *testing.F) {
	f.Add([]byte(looks))
	f.Fuzz(func(t *testing.T, text []byte) {
		for _, l := range locksIn(text) {
			if l.Held < 0 || l.Blocks == "" {
				t.Errorf("%+v", l)
			}
		}
	})
}
