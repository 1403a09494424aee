package table

import (
	"maps"
	"strconv"
	"testing"

	"pgregory.net/rapid"
)

// TestHashed compares a Hashed with a map over many changes. No change may modify the copy from before it.
func TestHashed(t *testing.T) {
	const keys = 3000 // so that many buckets have several
	compare := func(t *rapid.T, h Hashed[int], model map[string]int) {
		for k := range keys {
			want, there := model[strconv.Itoa(k)]
			if got, ok := h.Get(strconv.Itoa(k)); got != want || ok != there {
				t.Fatalf("key %d has %d, %v; want %d, %v", k, got, ok, want, there)
			}
		}
		if n := h.Sum(func(int) int { return 1 }); n != len(model) {
			t.Fatalf("%d records, want %d", n, len(model))
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		var h Hashed[int]
		model := map[string]int{}
		for change := range rapid.Uint64Range(1, 4).Draw(t, "changes") {
			before, kept := h, maps.Clone(model)
			for step := range rapid.IntRange(0, 4).Draw(t, "steps") {
				every, put := rapid.IntRange(1, 7).Draw(t, "every"), rapid.Bool().Draw(t, "put")
				for k := 0; k < keys; k += every {
					if key := strconv.Itoa(k); put {
						model[key] = k + step + int(change)
						h.Put(change+1, key, model[key])
					} else {
						delete(model, key)
						h.Delete(change+1, key)
					}
				}
			}
			compare(t, before, kept)
			compare(t, h, model)
		}
	})
}
