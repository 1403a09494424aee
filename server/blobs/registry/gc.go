package registry

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/distribution/distribution/v3"
	"github.com/distribution/distribution/v3/registry/storage"
	"github.com/opencontainers/go-digest"

	"slipway/api"
)

// GC deletes every manifest that keep does not name, every blob that no remaining manifest needs, and old unfinished
// uploads. It returns the size of the deleted blobs.
//
// keep returns the digests ("sha256:…") to keep in a repository. Their platforms and blobs are kept too. A nil map
// keeps the whole repository, an empty one nothing. Content that was touched within Config.Grace, or is being
// replicated, is always kept. A shared repository loses only images whose tags were overwritten.
//
// GC waits until there are no uploads, and blocks new ones until it is done. Pulls continue. If ctx ends or the
// process dies, the next GC finishes the work. A manifest whose content is lost, for example after a crash of the
// machine, is deleted.
func (r *Registry) GC(ctx context.Context, keep func(repo string) map[string]bool) (api.Bytes, error) {
	return r.collect(ctx, keep, func() (grace, uploadAge time.Duration) { return r.config.Grace, uploadAgeMax })
}

// GCNow is GC for a disk that is low on space. Instead of all recent content, it keeps only what may belong to a push
// in progress, or to the builds that have been running since busySince.
func (r *Registry) GCNow(
	ctx context.Context, keep func(repo string) map[string]bool, busySince time.Time,
) (api.Bytes, error) {
	return r.collect(ctx, keep, func() (grace, uploadAge time.Duration) {
		return r.shortGrace(busySince), time.Since(r.gate.writingSince()) + pushPause
	})
}

// shortGrace returns the grace period of GCNow.
func (r *Registry) shortGrace(busySince time.Time) time.Duration {
	return min(r.config.Grace, max(time.Since(busySince), time.Since(r.gate.writingSince()))+pushPause)
}

// collect calls ages when the uploads have ended.
func (r *Registry) collect(
	ctx context.Context, keep func(string) map[string]bool, ages func() (grace, uploadAge time.Duration),
) (api.Bytes, error) {
	reopen, err := r.gate.CloseAll(ctx)
	if err != nil {
		return 0, api.Errorf(api.CodeUnavailable, "collect images: uploads are in progress: %w", err)
	}
	defer reopen()
	defer r.removals.Add(1)

	grace, uploadAge := ages()
	g := &gcRun{Registry: r, now: time.Now(), grace: grace}
	if err := g.sweepManifests(ctx, keep); err != nil {
		return 0, fmt.Errorf("collect images: %w", err)
	}
	if err := g.sweepContent(ctx); err != nil {
		return g.freed, fmt.Errorf("collect images: %w", err)
	}
	_, errs := storage.PurgeUploads(ctx, r.driver, g.now.Add(-uploadAge), true)
	for i, err := range errs {
		if isNotFound(err) {
			errs[i] = nil
		}
	}
	if err := errors.Join(errs...); err != nil {
		return g.freed, fmt.Errorf("purge uploads: %w", err)
	}
	r.config.Logger.Info("images collected", "manifests", g.dropped, "freed_bytes", int64(g.freed),
		"dur", time.Since(g.now))
	return g.freed, nil
}

// gcRun is the state of one run of GC.
type gcRun struct {
	*Registry
	now     time.Time
	grace   time.Duration
	marked  map[digest.Digest]bool // in all repositories
	repos   []repoSweep
	dropped int
	freed   api.Bytes
}

// repoSweep is what GC deletes from one repository.
type repoSweep struct {
	name      string
	tags      []string // all of them
	untag     []string // those of deleted manifests
	manifests []digest.Digest
	layers    []digest.Digest
	// kept has the parts of the images that stay, apart from those that are only too recent to delete.
	kept map[digest.Digest]map[digest.Digest]bool
}

// markTries limits how often the mark phase is repeated.
const markTries = 5

// sweepManifests marks what to keep, and deletes the other manifests. If a push was told in the meantime that one of
// them exists, it starts again.
func (g *gcRun) sweepManifests(ctx context.Context, keep func(string) map[string]bool) error {
	for range markTries {
		if err := g.markAll(ctx, keep); err != nil {
			return err
		}
		if done, err := g.removeManifests(ctx); done || err != nil {
			return err
		}
	}
	return api.Errorf(api.CodeUnavailable, "images are being pushed again that nothing else refers to")
}

// removeManifests deletes tags and manifests, which are the names of the content, before sweepContent deletes the
// content. So a crash can leave content without a name, but never a name without content. It deletes nothing and
// returns false if one of the manifests was touched since it was marked for deletion.
func (g *gcRun) removeManifests(ctx context.Context) (done bool, err error) {
	g.names.Lock()
	defer g.names.Unlock()
	for _, sweep := range g.repos {
		for _, d := range sweep.manifests {
			if g.inGrace(ctx, manifestLink(sweep.name, d.Encoded())) {
				return false, nil
			}
		}
	}
	vacuum := storage.NewVacuum(ctx, g.driver)
	for _, sweep := range g.repos {
		if err := g.removeNames(ctx, vacuum, sweep); err != nil {
			return false, fmt.Errorf("repository %s: %w", sweep.name, err)
		}
		g.dropped += len(sweep.manifests)
	}
	return true, nil
}

func (g *gcRun) markAll(ctx context.Context, keep func(string) map[string]bool) error {
	g.marked, g.repos = map[digest.Digest]bool{}, nil
	repos, ok := g.store.(distribution.RepositoryEnumerator)
	if !ok {
		return errors.New("the store cannot list repositories")
	}
	err := repos.Enumerate(ctx, func(name string) error {
		sweep, err := g.markRepo(ctx, name, keep(name))
		if err != nil {
			return fmt.Errorf("repository %s: %w", name, err)
		}
		g.repos = append(g.repos, sweep)
		return nil
	})
	for _, d := range g.allPinned() {
		g.marked[d] = true // its repository may not have a manifest yet
	}
	if isNotFound(err) {
		return nil // nothing was ever pushed
	}
	return err
}

func (g *gcRun) markRepo(ctx context.Context, name string, keep map[string]bool) (repoSweep, error) {
	sweep := repoSweep{name: name, kept: map[digest.Digest]map[digest.Digest]bool{}}
	repository, err := g.repository(ctx, name)
	if err != nil {
		return sweep, err
	}
	here, err := g.markManifests(ctx, repository, keep, &sweep)
	if err != nil {
		return sweep, err
	}
	layers, err := g.digests(ctx, repoPath(name)+"/_layers")
	if err != nil {
		return sweep, fmt.Errorf("list layers: %w", err)
	}
	for _, d := range layers {
		switch {
		case here[d]:
		case g.pinned(d) || g.inGrace(ctx, layerLink(name, d.Encoded())):
			here[d] = true
		default:
			sweep.layers = append(sweep.layers, d)
		}
	}
	for d := range here {
		g.marked[d] = true
	}
	return sweep, g.findTags(ctx, repository, here, &sweep)
}

// markManifests returns the parts of the images that stay in a repository, and sets the other manifests in sweep.
func (g *gcRun) markManifests(
	ctx context.Context, repository distribution.Repository, keep map[string]bool, sweep *repoSweep,
) (map[digest.Digest]bool, error) {
	manifests, err := repository.Manifests(ctx)
	if err != nil {
		return nil, err
	}
	all, err := g.digests(ctx, repoPath(sweep.name)+"/_manifests/revisions")
	if err != nil {
		return nil, fmt.Errorf("list manifests: %w", err)
	}
	shared := g.config.Shared(sweep.name)
	var overwritten map[digest.Digest]bool
	if shared {
		if overwritten, err = g.overwritten(ctx, repository, manifests); err != nil {
			return nil, fmt.Errorf("find overwritten tags: %w", err)
		}
	}
	here := map[digest.Digest]bool{}
	for _, d := range all {
		wanted := keep == nil || keep[d.String()] || shared && !overwritten[d]
		if !wanted && !g.pinned(d) && !g.inGrace(ctx, manifestLink(sweep.name, d.Encoded())) {
			continue
		}
		parts := map[digest.Digest]bool{}
		if err := mark(ctx, manifests, d, parts); isNotFound(err) {
			g.config.Logger.Error("image lost its content", "repository", sweep.name, "digest", d.String())
			delete(parts, d)
		} else if err != nil {
			return nil, err
		}
		maps.Copy(here, parts)
		if wanted {
			sweep.kept[d] = parts
		}
	}
	sweep.manifests = slices.DeleteFunc(all, func(d digest.Digest) bool { return here[d] })
	return here, nil
}

// findTags sets the tags in sweep. A tag that is half written or half deleted after a crash points to nothing, and is
// deleted too.
func (g *gcRun) findTags(
	ctx context.Context, repository distribution.Repository, here map[digest.Digest]bool, sweep *repoSweep,
) error {
	tags, err := repository.Tags(ctx).All(ctx)
	if err != nil && !isNotFound(err) {
		return fmt.Errorf("list tags: %w", err)
	}
	sweep.tags = tags
	for _, tag := range tags {
		desc, err := repository.Tags(ctx).Get(ctx, tag)
		if _, unknown := errors.AsType[distribution.ErrTagUnknown](err); err != nil && !unknown && !isNotFound(err) {
			return fmt.Errorf("read tag %s: %w", tag, err)
		}
		if err != nil || !here[desc.Digest] {
			sweep.untag = append(sweep.untag, tag)
		}
	}
	return nil
}

// mark marks a manifest and everything that it refers to.
func mark(
	ctx context.Context, manifests distribution.ManifestService, d digest.Digest, marked map[digest.Digest]bool,
) error {
	marked[d] = true
	manifest, err := manifests.Get(ctx, d)
	if err != nil {
		return fmt.Errorf("read manifest %s: %w", d, err)
	}
	for _, ref := range manifest.References() {
		if marked[ref.Digest] {
			continue
		}
		marked[ref.Digest] = true
		if ok, _ := manifests.Exists(ctx, ref.Digest); !ok {
			continue // a layer, a configuration, or a platform that was not pushed
		}
		if err := mark(ctx, manifests, ref.Digest, marked); err != nil {
			return err
		}
	}
	return nil
}

// sweepContent deletes unused layers from their repositories, and blobs that no repository needs.
func (g *gcRun) sweepContent(ctx context.Context) error {
	vacuum := storage.NewVacuum(ctx, g.driver)
	for _, sweep := range g.repos {
		for _, d := range sweep.layers {
			// storage.Vacuum would leave the directory.
			dir := repoPath(sweep.name) + "/_layers/" + d.Algorithm().String() + "/" + d.Encoded()
			if err := g.driver.Delete(ctx, dir); err != nil && !isNotFound(err) {
				return fmt.Errorf("repository %s: remove layer %s: %w", sweep.name, d, err)
			}
		}
	}

	var blobs []digest.Digest
	err := g.store.Blobs().Enumerate(ctx, func(d digest.Digest) error {
		if !g.marked[d] && !g.inGrace(ctx, blobData(d.Encoded())) {
			blobs = append(blobs, d)
		}
		return nil
	})
	if err != nil && !isNotFound(err) {
		return fmt.Errorf("list blobs: %w", err)
	}
	for _, d := range blobs {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		size := int64(0)
		if info, err := g.driver.Stat(ctx, blobData(d.Encoded())); err == nil {
			size = info.Size()
		}
		if err := vacuum.RemoveBlob(d.String()); err != nil && !isNotFound(err) {
			return fmt.Errorf("remove blob %s: %w", d, err)
		}
		g.freed += api.Bytes(size)
	}
	return nil
}

func (g *gcRun) removeNames(ctx context.Context, vacuum storage.Vacuum, sweep repoSweep) error {
	repository, err := g.repository(ctx, sweep.name)
	if err != nil {
		return err
	}
	for _, tag := range sweep.untag {
		if err := repository.Tags(ctx).Untag(ctx, tag); err != nil && !isNotFound(err) {
			return fmt.Errorf("remove tag %s: %w", tag, err)
		}
	}
	for _, d := range sweep.manifests {
		if err := vacuum.RemoveManifest(sweep.name, d, sweep.tags); err != nil && !isNotFound(err) {
			return fmt.Errorf("remove manifest %s: %w", d, err)
		}
	}
	return nil
}

// inGrace reports whether a file of the store was touched within the grace period.
func (g *gcRun) inGrace(ctx context.Context, path string) bool {
	if g.grace <= 0 {
		return false
	}
	info, err := g.driver.Stat(ctx, path)
	return err == nil && info.ModTime().After(g.now.Add(-g.grace))
}

// digests lists the digests in a directory of links, whether their content exists or not.
func (g *gcRun) digests(ctx context.Context, dir string) (out []digest.Digest, err error) {
	algorithms, err := g.driver.List(ctx, dir)
	if isNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	for _, a := range algorithms {
		links, err := g.driver.List(ctx, a)
		if err != nil {
			return nil, err
		}
		for _, l := range links {
			d := digest.NewDigestFromEncoded(digest.Algorithm(path.Base(a)), path.Base(l))
			if d.Validate() == nil {
				out = append(out, d)
			}
		}
	}
	return out, nil
}
