package registry

import (
	"context"
	"maps"

	"github.com/distribution/distribution/v3"
	"github.com/opencontainers/go-digest"
)

// overwritten returns the images that have lost all their tags to later pushes, with their platforms. If a tag moved
// within the grace period, its former images are left out: a build may just have resolved it.
func (g *gcRun) overwritten(
	ctx context.Context, repository distribution.Repository, manifests distribution.ManifestService,
) (map[digest.Digest]bool, error) {
	name := repository.Named().Name()
	tags, err := repository.Tags(ctx).All(ctx)
	if err != nil && !isNotFound(err) {
		return nil, err
	}
	former, tagged := map[digest.Digest]bool{}, map[digest.Digest]bool{}
	for _, tag := range tags {
		current, unreadable := repository.Tags(ctx).Get(ctx, tag)
		tagged[current.Digest] = true
		all, err := g.digests(ctx, repoPath(name)+"/_manifests/tags/"+tag+"/index")
		if err != nil {
			return nil, err
		}
		for _, d := range all {
			if unreadable != nil || d == current.Digest || g.inGrace(ctx, tagLink(name, tag)) {
				tagged[d] = true
			} else if err := mark(ctx, manifests, d, former); err != nil && !isNotFound(err) {
				return nil, err
			}
		}
	}
	maps.DeleteFunc(former, func(d digest.Digest, _ bool) bool { return tagged[d] })
	return former, nil
}
