package registry

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/e2e/need"
	"slipway/server/blobs/registry/peers"
)

// TestSpread: Spread copies an image to all servers that are up. The end of a build waits for it.
func TestSpread(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	digest := c.push(t, c.members[1], "hello:v1", randomImage(t, 2))
	if got := fmt.Sprint(c.members[0].Spread(t.Context(), "hello", digest)); got != "[s0 s1 s2]" {
		t.Errorf("spread to %s", got)
	}
	c.members[2].kill()
	next := c.push(t, c.members[1], "hello:v2", randomImage(t, 2))
	if got := fmt.Sprint(c.members[0].Spread(t.Context(), "hello", next)); got != "[s0 s1]" {
		t.Errorf("with one server down, spread to %s", got)
	}
}

// TestSpreadDoesNotWait: a server that accepts connections but does not answer delays Spread only once.
func TestSpreadDoesNotWait(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	digest := c.push(t, c.members[0], "hello:v1", randomImage(t, 2))
	c.members[2].breakWith(func(_ http.ResponseWriter, req *http.Request) bool { <-req.Context().Done(); return true })
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
	defer cancel()
	for range 20 { // only the first call waits for that server
		if got := fmt.Sprint(c.members[0].Spread(ctx, "hello", digest)); got != "[s0 s1]" || ctx.Err() != nil {
			t.Errorf("spread to %s, %v", got, ctx.Err())
		}
	}
}

// TestSpreadGoesOn: if the caller of Spread stops waiting, Follow completes the copy.
func TestSpreadGoesOn(t *testing.T) {
	need.Race(t)
	t.Parallel()
	c := newCluster(t, 2, nil)
	a, b := c.members[0], c.members[1]
	img := bigImage(t, bigSize)
	digest := c.push(t, a, "hello:v1", img)
	b.follow(t, func() []Image { return nil }, nil)
	ctx, cancel := context.WithCancel(t.Context())
	release := make(chan struct{})
	a.onBlob(func(http.ResponseWriter, *http.Request, string) bool { cancel(); <-release; return false })
	if got := fmt.Sprint(a.Spread(ctx, "hello", digest)); got != "[s0]" {
		t.Errorf("spread to %s", got)
	}
	close(release)
	eventually(t, "image", func() bool { return b.Holds("hello", digest) })
}

// TestSharedImagesComeSoon: a server that receives a shared image notifies the others, so that they need not wait until
// they check again.
func TestSharedImagesComeSoon(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(config *Config) {
		config.Shared = func(repo string) bool { return strings.HasPrefix(repo, "library/") }
	})
	for _, m := range c.members {
		m.follow(t, func() []Image { return nil }, nil)
	}
	for range 3 {
		began := time.Now()
		digest := c.push(t, c.members[0], "library/x:latest", randomImage(t, 1))
		for _, m := range c.members {
			eventually(t, "tag on "+m.id, func() bool {
				got, err := m.ResolveTag(t.Context(), "library/x", "latest")
				return err == nil && got == digest && m.Holds("library/x", digest)
			})
		}
		if took := time.Since(began); took > tagsInterval/2 {
			t.Errorf("it took %s", took)
		}
	}
}

// TestManySharedTags: however many tags a server has, the others learn them all.
func TestManySharedTags(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, func(config *Config) {
		config.Shared = func(repo string) bool { return strings.HasPrefix(repo, "library/") }
	})
	many := make([]SharedTag, 40_000)
	for i := range many {
		many[i] = SharedTag{"library/x", fmt.Sprint("build-", i), fmt.Sprintf("sha256:%064x", i), time.Unix(int64(i), 0).UTC()}
	}
	text, err := json.Marshal(many)
	if err != nil || len(text) < peers.ManifestMax {
		t.Fatalf("%d bytes: %v", len(text), err)
	}
	answer := func(w http.ResponseWriter, _ *http.Request) bool {
		_, err := w.Write(text)
		return err == nil
	}
	c.members[1].fault.Store(&answer)
	if got := c.members[0].tagsOfPeers(t.Context()); !slices.Equal(got, many) {
		t.Errorf("%d tags of %d", len(got), len(many))
	}
}
