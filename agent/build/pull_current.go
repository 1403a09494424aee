package build

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"slipway/api"
)

// confirmMax is how long a build waits for a registry that has a mirror to say which image a tag names. It is short,
// because a rack that can reach only its mirror waits this long in every build.
const confirmMax = 5 * time.Second

// currentThroughMirror gets the image that a tag names now. A mirror answers from its cache when the image's own
// registry is down, so that registry is asked for the digest, and the mirror only for the content. Some racks can use
// nothing but their mirror. They get its image, marked as unconfirmed.
func (p *puller) currentThroughMirror(ctx context.Context, w wanted, mirror name.Reference) (*api.Pull, error) {
	current, doubt := p.currentDigest(ctx, w)
	if doubt == nil {
		p.refreshTag(ctx, w, mirror)
		if got, err := p.reuseOrigin(ctx, w, current); got != nil || err != nil {
			return got, err
		}
		return p.fromMirror(ctx, w, mirror.Context().Digest(current))
	}
	got, err := p.fromRegistry(ctx, w, mirror)
	if isRegistryError(err) && ctx.Err() == nil {
		return p.withoutMirror(ctx, w, err)
	}
	if err != nil {
		return nil, err
	}
	got.Unconfirmed = true
	cause, _, _ := strings.Cut(doubt.Error(), "\n") // an error page may follow
	p.warn("image %s may be out of date: the mirror has %.19s for this tag, and %s did not confirm that: %.300s",
		w.ref, got.Origin, serverOf(w.ref), cause)
	return got, nil
}

// currentDigest asks an image's own registry for the digest of its tag, without retries. A registry that does not
// answer in time is not asked again during this build.
func (p *puller) currentDigest(ctx context.Context, w wanted) (string, error) {
	silence := fmt.Errorf("it did not answer within %s", p.patience)
	if _, silent := p.silent.Load(serverOf(w.ref)); silent {
		return "", silence
	}
	ctx, cancel := context.WithTimeout(ctx, p.patience)
	defer cancel()
	current, err := p.newOrigin(w.ref, w.logins).lookUp(ctx)
	if err != nil && ctx.Err() != nil {
		p.silent.Store(serverOf(w.ref), true)
		return "", silence
	}
	return current, err
}

// refreshTag asks a mirror for a tag, and ignores the answer. A pull-through cache that is only asked for digests would
// not have the tag in an outage, or would still have an old image under it.
func (p *puller) refreshTag(ctx context.Context, w wanted, mirror name.Reference) {
	ctx, cancel := context.WithTimeout(ctx, p.patience)
	defer cancel()
	_, _ = p.newOrigin(mirror, w.logins).lookUp(ctx)
}

// lookUp connects, and returns the image's digest.
func (o *origin) lookUp(ctx context.Context) (string, error) {
	if err := o.connect(ctx); err != nil {
		return "", err
	}
	if current := o.head(ctx); current != "" {
		return current, nil
	}
	d, err := remote.Get(o.ref, remote.WithContext(ctx), remote.WithTransport(o.authorized))
	if err != nil {
		return "", err
	}
	return d.Digest.String(), nil
}
