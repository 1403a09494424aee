package build

import (
	"context"
	"errors"
	"fmt"
	"time"

	continuity "github.com/containerd/continuity/fs"
	"github.com/moby/buildkit/client"

	"slipway/api"
	"slipway/internal/space"
	"slipway/internal/space/statfs"
)

const (
	// pruneMax limits one request to measure or prune the cache.
	pruneMax = 3 * time.Minute
	// leftMax is how long to wait for space that is about to be freed. leftPause is the time between checks.
	leftMax   = 2 * time.Second
	leftPause = 50 * time.Millisecond
	// An engine that is started only to prune deletes at least one part in wakePart of the cache. Otherwise a disk that
	// fills slowly would start it again and again.
	wakePart = 4
)

// sweep is a rule that matches no record. Pruning with it deletes the files that no record refers to any more.
var sweep = client.PruneInfo{Filter: []string{"id==none"}}

var errCacheInUse = errors.New("a build is using the cache")

// cacheSize is a measurement of the cache. It holds while Builder.changes stays the same.
type cacheSize struct {
	bytes   api.Bytes
	changes uint64
}

// CacheUse returns the size of the cache. It never starts the engine, and reads the cache's directories only if the
// size is not known from an earlier call.
func (b *Builder) CacheUse(ctx context.Context) (use api.DiskUse, err error) {
	changes := b.changes.Load()
	known := b.size.Load()
	switch engine := b.running.Load(); {
	case engine != nil:
		use, err = askCacheUse(ctx, engine)
	case known != nil && known.changes == changes:
		use = idleCacheUse(known.bytes)
	default:
		var found continuity.Usage
		found, err = continuity.DiskUsage(ctx, b.config.engineDir())
		use = idleCacheUse(api.Bytes(found.Size))
	}
	if err != nil {
		return use, fmt.Errorf("measure the build cache: %w", err)
	}
	b.size.Store(&cacheSize{use.Size, changes})
	return use, nil
}

func idleCacheUse(size api.Bytes) api.DiskUse {
	return api.DiskUse{Kind: api.DiskBuildCache, Size: size, Reclaimable: size}
}

func askCacheUse(ctx context.Context, engine *client.Client) (api.DiskUse, error) {
	ctx, cancel := context.WithTimeout(ctx, pruneMax)
	defer cancel()
	use := api.DiskUse{Kind: api.DiskBuildCache}
	records, err := engine.DiskUsage(ctx)
	for _, r := range records {
		size := api.Bytes(max(r.Size, 0)) // negative while unknown
		use.Size += size
		if !r.InUse {
			use.Reclaimable += size
		}
	}
	return use, err
}

// TrimCache deletes at least so many bytes of the cache, apart from what running builds use. The least used entries go
// first. If the engine cannot do that, for example on a full disk, the whole cache goes.
func (b *Builder) TrimCache(ctx context.Context, bytes api.Bytes) error {
	use, err := b.CacheUse(ctx)
	if err != nil {
		return err
	}
	if !b.Awake() {
		bytes = max(bytes, use.Size/wakePart)
	}
	if bytes >= use.Size {
		if err := b.discardCache(ctx); !errors.Is(err, errCacheInUse) {
			return err
		}
	}
	err = b.prune(ctx, cacheRules(max(use.Size-bytes, 0))...)
	if err == nil || ctx.Err() != nil {
		return err
	}
	b.config.Logger.Warn("discarding the build cache, because it cannot be pruned", "err", err)
	return b.discardCache(ctx)
}

// prune applies rules to the cache. It starts the engine if necessary.
func (b *Builder) prune(ctx context.Context, rules ...client.PruneInfo) error {
	ctx, cancel := context.WithTimeout(ctx, pruneMax)
	defer cancel()
	lease, release, err := b.engine(ctx)
	if err != nil {
		return err
	}
	defer release()
	for _, rule := range rules {
		keep := client.WithKeepOpt(rule.KeepDuration, 0, rule.MaxUsedSpace, 0)
		if err := lease.client.Prune(ctx, nil, client.PruneAll, client.WithFilter(rule.Filter), keep); err != nil {
			return err
		}
	}
	return nil
}

// discardCache asks Run to delete the whole cache. That needs neither the engine nor any free space.
func (b *Builder) discardCache(ctx context.Context) error {
	reply := make(chan error, 1)
	select {
	case b.discards <- reply:
		return <-reply
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// emptyCache is Run's side of discardCache.
func (s *supervision) emptyCache() error {
	if s.users > 0 {
		return errCacheInUse
	}
	if s.child != nil {
		s.child.stop(0)
		s.drop()
	}
	// The marker keeps a half-deleted cache from being used after a crash. Without a free inode it has to come second.
	_ = s.cache.mark()
	s.cache.suspect = true
	changes := s.builder.changes.Add(1)
	if err := s.cache.discard(); err != nil {
		return err
	}
	s.builder.size.Store(&cacheSize{0, changes})
	s.syncDue = time.After(syncAfter)
	return s.cache.mark()
}

// clearFailed deletes what a failed build has left, if that build may have filled the disk: first the files of its last
// step, then the cache mounts. These are the newest entries, which TrimCache would delete last.
func (b *Builder) clearFailed(ctx context.Context) error {
	filled := func() bool {
		d, err := statfs.Measure(b.config.engineDir())
		return err == nil && d.Free < d.At(space.Reserve) && b.Awake() && ctx.Err() == nil
	}
	for end := time.Now().Add(leftMax); filled(); time.Sleep(leftPause) { // the engine lets go of the step a moment later
		if time.Now().After(end) {
			return b.prune(ctx, client.PruneInfo{Filter: []string{"type==exec.cachemount"}})
		}
		if err := b.prune(ctx, sweep); err != nil {
			return err
		}
	}
	return nil
}
