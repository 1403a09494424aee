package ranges

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSetsAgreeWithAMap(t *testing.T) {
	const n = 40
	for seed := range uint64(200) {
		chance, has := rand.New(rand.NewPCG(seed, 0)), map[int]bool{}
		var s Set
		for range chance.IntN(80) {
			i := chance.IntN(n)
			s.Add(i)
			has[i] = true
		}
		rest := s.Rest(n)
		for i := range n {
			if s.Has(i) != has[i] || rest.Has(i) == has[i] {
				t.Fatalf("seed %d: %d in %s, and in the rest %s", seed, i, s, rest)
			}
		}
		if s.Count() != len(has) || !slices.Equal(s.Union(nil), s) || s.Union(rest).String() != "0-39" {
			t.Fatalf("seed %d: %s of %d indexes, with the rest %s", seed, s, len(has), rest)
		}
		for i := range n {
			if has[i] && s.Take() != i {
				t.Fatalf("seed %d: %d is not next", seed, i)
			}
		}
	}
}
