package build

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"slipway/api"
)

// confirmMax is how long a build waits for a registry that has a mirror to say which image a tag names. It is short,
// because a rack that can reach only its mirror waits this long in every build.
const confirmMax = 5 * time.Second

// reproducibleYear is the latest year that reproducible builds use as the fixed creation time of their images.
const reproducibleYear = 1980

// currentThroughMirror gets the image that a tag names now. A mirror answers from its cache when the image's own
// registry is down, so that registry is asked for the digest, and the mirror only for the content. Some racks can use
// nothing but their mirror. They get the newer of its image and the app's, marked as unconfirmed.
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
	cause, _, _ := strings.Cut(doubt.Error(), "\n") // an error page may follow
	offered := got.Origin
	switch order, err := p.compareWithOwn(ctx, w, got); {
	case err != nil:
		return nil, err
	case order == mirrorIsOlder:
		own, _ := p.ownPull(w)
		got = &own
	case order == mirrorMayBeOlder:
		return nil, api.Errorf(api.CodeUnavailable, "the mirror has %.19s for this tag, which may be older than the app's "+
			"image, and %s did not confirm it: %.300s; try again later, or name the image by its digest, or as %s",
			offered, serverOf(w.ref), cause, mirror)
	}
	got.Unconfirmed = true
	p.warn("image %s may be out of date: using %.19s, the mirror has %.19s, and %s did not say which is current: %.300s",
		w.ref, got.Origin, offered, serverOf(w.ref), cause)
	return got, nil
}

// mirrorOrder says how a mirror's image relates to the one that the app has for the same tag.
type mirrorOrder int

const (
	mirrorIsNotOlder mirrorOrder = iota // also if the app has no such image
	mirrorIsOlder
	mirrorMayBeOlder
)

// ownPull returns the image that the app runs for a name, or else the one that it has pulled last.
func (p *puller) ownPull(w wanted) (api.Pull, bool) {
	earlier := p.named(p.job.Build.Pulls.Known, w)
	if len(earlier) == 0 || earlier[0].Image.Repository != string(p.job.App) {
		return api.Pull{}, false
	}
	return earlier[0], true
}

// compareWithOwn tells whether a mirror's image would take the app back to an older one.
func (p *puller) compareWithOwn(ctx context.Context, w wanted, offered *api.Pull) (mirrorOrder, error) {
	own, ok := p.ownPull(w)
	if !ok || own.Origin == offered.Origin || own.Image.Digest == offered.Image.Digest {
		return mirrorIsNotOlder, nil
	}
	if present, err := p.has(ctx, own.Image); !present {
		return mirrorIsNotOlder, err
	}
	ownTime, err1 := p.created(ctx, w, own.Image)
	offeredTime, err2 := p.created(ctx, w, offered.Image)
	usedBefore := slices.ContainsFunc(p.named(p.job.Build.Pulls.Known, w), func(known api.Pull) bool {
		return known.Origin == offered.Origin && known.Image.Repository == own.Image.Repository
	})
	return orderOf(own, ownTime, offeredTime, usedBefore), cmp.Or(err1, err2)
}

// orderOf compares two different images by when they were created. usedBefore means that the app has had the mirror's
// image too, so the tag may have been moved back from it on purpose.
func orderOf(own api.Pull, ownTime, offeredTime time.Time, usedBefore bool) mirrorOrder {
	dated := ownTime.Year() > reproducibleYear && offeredTime.Year() > reproducibleYear
	switch {
	case dated && offeredTime.Before(ownTime):
		return mirrorIsOlder
	case own.Unconfirmed: // the app's image is from the mirror too, and a mirror only follows its registry
		return mirrorIsNotOlder
	case dated && offeredTime.After(ownTime) && !usedBefore:
		return mirrorIsNotOlder
	}
	return mirrorMayBeOlder
}

// created returns when an image in the rack was made, according to its configuration.
func (p *puller) created(ctx context.Context, w wanted, image api.Image) (time.Time, error) {
	found, err := p.open(ctx, w, image)
	if err != nil {
		return time.Time{}, err
	}
	config, err := found.images[0].ConfigFile()
	if err != nil {
		return time.Time{}, err
	}
	return config.Created.Time, nil
}

// cachedThroughMirror gets an image that need not be the current one of its tag. The image's own registry is asked only
// if the mirror's image is older than the one that the app has.
func (p *puller) cachedThroughMirror(ctx context.Context, w wanted, mirror name.Reference) (*api.Pull, error) {
	got, err := p.fromMirror(ctx, w, mirror)
	if err != nil {
		return nil, err
	}
	if order, err := p.compareWithOwn(ctx, w, got); err != nil || order != mirrorIsOlder {
		return got, err
	}
	return p.currentThroughMirror(ctx, w, mirror)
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
