package vault

import (
	"os"
	"slices"
	"testing"
	"time"
)

// TestEvictedFilesStayInTheBucket, and leave all servers for good, also one that was away.
func TestEvictedFilesStayInTheBucket(t *testing.T) {
	r := newRack(t, 3)
	r.withBucket()
	first, away := r.servers[0], r.servers[2]
	content := put(t, first, "stored", 1000)
	m, stop := r.mirror(first)
	r.awaitAll(m)
	stop()
	put(t, first, "unstored", 1000)
	r.settle(0)
	away.cut.Store(true)
	must(t, first.Evict(t.Context(), "stored", "unstored", "unknown"))
	away.cut.Store(false)
	r.settle(1000 * time.Hour)
	for _, s := range r.servers {
		r.start(s)
		must(t, s.repair(t.Context()))
		if info, err := os.Stat(pathOf(s, "stored")); err != nil || info.Size() > 0 {
			t.Fatalf("a server has kept the content, or lost the name: %v", err)
		}
	}
	lists := func(want ...File) {
		t.Helper()
		if got, err := away.List(t.Context(), ""); err != nil || !slices.Equal(got, want) {
			t.Fatalf("got %+v, %v", got, err)
		}
	}
	r.elect(away)
	lists(File{Name: "stored", Evicted: true}, File{Name: "unstored", Evicted: true})
	m, _ = r.mirror(away)
	r.awaitAll(m)
	must(t, m.tidy(t.Context()))
	lists(File{Name: "stored", Evicted: true, InBucket: true}, File{Name: "unstored", Evicted: true, Gone: true})
	expect(t, away, "stored", content)

	must(t, away.Remove(t.Context(), "stored", "unstored"))
	must(t, m.tidy(t.Context()))
	if left := r.s3.Names(); len(left) > 0 {
		t.Errorf("the bucket still has %q", left)
	}
}
