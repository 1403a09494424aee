package registry

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"slipway/api"
	"slipway/internal/space"
)

func fullDisk(string) (space.Disk, error) { return space.Disk{Size: api.GiB}, nil }

func noImages(string) map[string]bool { return map[string]bool{} }

// backdate pretends that everything was pushed some time ago.
func (r *testRegistry) backdate(t *testing.T, d time.Duration) {
	t.Helper()
	then := time.Now().Add(-d)
	err := filepath.WalkDir(r.root, func(path string, _ fs.DirEntry, _ error) error { return os.Chtimes(path, then, then) })
	if err != nil {
		t.Fatal(err)
	}
	reopen, err := r.gate.CloseAll(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer reopen()
	r.gate.began, r.gate.ended = then, then
}

func TestGCNowSparesWorkInProgress(t *testing.T) {
	t.Parallel()
	r := newTestRegistry(t, func(c *Config) { c.Grace = GraceDefault })
	collects := func(when string, busySince time.Time, want bool) {
		t.Helper()
		inv, err := r.Inventory(t.Context(), noImages, busySince)
		if err != nil {
			t.Fatal(err)
		}
		freed, err := r.GCNow(t.Context(), noImages, busySince)
		if err != nil || freed != inv.Collectable || (freed > 0) != want {
			t.Errorf("%s: freed %s of %+v: %v", when, freed, inv, err)
		}
	}
	r.push(t, "hello:v1", randomImage(t, 2))
	collects("just after a push", time.Now(), false)
	r.backdate(t, 20*time.Minute)
	collects("during a long build", time.Now().Add(-30*time.Minute), false)
	r.gate.ended = time.Now()
	collects("between two requests of a long push", time.Now(), false)
	r.backdate(t, 20*time.Minute)
	collects("during a later build", time.Now().Add(-10*time.Minute), true)
}

func TestOverwrittenTagsAreCollected(t *testing.T) {
	t.Parallel()
	r := newTestRegistry(t, func(c *Config) {
		c.Grace = time.Hour
		c.Shared = func(repo string) bool { return repo == "library/base" }
	})
	mirrored, twice, untagged := randomImage(t, 1), randomImage(t, 1), randomImage(t, 1)
	overwritten := r.push(t, "library/base:1", randomImage(t, 1))
	pinned := r.push(t, "library/base:1", randomImage(t, 1))
	r.push(t, "library/base:1", mirrored)
	r.push(t, "library/base:1", twice)
	r.push(t, "library/base:2", twice)
	byDigest := "library/base@" + digestOf(t, untagged)
	r.push(t, byDigest, untagged)
	keep := map[string]map[string]bool{"library/base": {pinned: true}, "shop": {r.push(t, "shop:1", mirrored): true}}
	r.backdate(t, 2*time.Hour)
	r.push(t, "library/base:1", randomImage(t, 1))
	for _, recent := range []bool{true, false} {
		if _, err := r.GC(t.Context(), func(repo string) map[string]bool { return keep[repo] }); err != nil {
			t.Fatal(err)
		}
		if held := r.Holds("library/base", overwritten); held != recent {
			t.Errorf("the tag moved recently: %v; its former image is kept: %v", recent, held)
		}
		r.backdate(t, 2*time.Hour)
	}
	for _, ref := range []string{"library/base:1", "library/base:2", "library/base@" + pinned, byDigest, "shop:1"} {
		if err := r.pull(t, ref); err != nil {
			t.Errorf("%s: %v", ref, err)
		}
	}
}
