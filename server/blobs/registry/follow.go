package registry

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"
)

// hintsMax limits the number of hints. Further ones are dropped: the next request for the image gives a new one.
const hintsMax = 64

// Image identifies an image that a server should have.
type Image struct {
	Repository string
	Digest     string // "sha256:…"
	// Created orders images: newer ones come first. Zero means last.
	Created time.Time
}

func (i Image) key() Image { return Image{Repository: i.Repository, Digest: i.Digest} }

// Missing returns the wanted images for which held returns false, without duplicates, the newest first.
func Missing(wanted []Image, held func(repo, digest string) bool) []Image {
	var out []Image
	seen := map[Image]bool{}
	newest := slices.Clone(wanted)
	slices.SortStableFunc(newest, func(a, b Image) int {
		return cmp.Or(b.Created.Compare(a.Created), cmp.Compare(a.Repository, b.Repository), cmp.Compare(a.Digest, b.Digest))
	})
	for _, i := range newest {
		if !seen[i.key()] && !held(i.Repository, i.Digest) {
			out = append(out, i)
		}
		seen[i.key()] = true
	}
	return out
}

// Follow copies every image that wanted returns to this server, until ctx ends, and then returns nil. It checks again
// when changed receives a value; a lost or repeated value does no harm. Images that clients pulled through this server
// come first. Follow also copies the images and tags of shared repositories. It calls left, unless it is nil, with the
// number of missing images. Only one Follow may run at a time.
func (r *Registry) Follow(ctx context.Context, wanted func() []Image, changed <-chan struct{}, left func(int)) error {
	known, knownAt := map[Image]bool{}, int64(0) // images that were here, as of removal knownAt
	held := func(repo, dgst string) bool {
		if n := r.removals.Load(); n != knownAt {
			clear(known)
			knownAt = n
		}
		i := Image{Repository: repo, Digest: dgst}
		if !known[i] && r.Holds(repo, dgst) {
			known[i] = true
		}
		return known[i]
	}
	var tags sync.WaitGroup
	defer tags.Wait()
	tags.Go(func() { r.followTags(ctx) })
	return Replicator[Image]{
		Missing: func() []Image {
			if !r.peers.Any() {
				return nil
			}
			out := r.hints.missing(held)
			for _, i := range Missing(wanted(), held) {
				out = append(out, i.key())
			}
			return out
		},
		Fetch: func(ctx context.Context, i Image) error {
			defer r.hints.drop(i)
			return r.Replicate(ctx, i.Repository, i.Digest)
		},
		Logger: r.config.Logger,
		Left:   left,
		hinted: r.hints.added,
	}.Run(ctx, changed)
}

// hints are images that clients pulled through this server, but that it does not have yet.
type hints struct {
	added chan struct{} // has a buffer of one

	mu sync.Mutex

	images []Image
}

func (h *hints) add(i Image) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.images) >= hintsMax || slices.Contains(h.images, i) {
		return
	}
	h.images = append(h.images, i)
	signal(h.added)
}

func (h *hints) drop(i Image) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.images = slices.DeleteFunc(h.images, func(o Image) bool { return o == i })
}

// missing drops the hints for images that are here by now, and returns the others.
func (h *hints) missing(held func(repo, digest string) bool) []Image {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.images = slices.DeleteFunc(h.images, func(i Image) bool { return held(i.Repository, i.Digest) })
	return slices.Clone(h.images)
}
