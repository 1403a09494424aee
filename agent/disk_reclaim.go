package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"slipway/api"
	"slipway/internal/space"
)

// buildCache is implemented by a builder that has a cache.
type buildCache interface {
	// CacheUse must be cheap while no build has run.
	CacheUse(ctx context.Context) (api.DiskUse, error)
	// TrimCache deletes about so many bytes.
	TrimCache(ctx context.Context, bytes api.Bytes) error
}

// storedLogs is implemented by logs that take disk space. known are the processes that the node still has.
type storedLogs interface {
	DiskUse(known map[api.ProcessID]bool, now time.Time) []api.DiskUse
	Trim(known map[api.ProcessID]bool, now time.Time, app api.AppName, bytes api.Bytes) error
}

// spaceKeeper is what other goroutines tell keepSpace.
type spaceKeeper struct {
	measured  chan []fileSystem // the newest measurement; capacity 1
	unstarted chan struct{}     // capacity 1: a process could not be started
	due       atomic.Bool       // the next measurement gets a plan, however much is free
}

// keepSpace carries out the plan for each file system, and removes old images, until ctx ends. It needs no server.
func (a *Agent) keepSpace(ctx context.Context) {
	pressures := map[string]*pressure{}
	a.space.due.Store(true) // an earlier version may have left more than the budgets allow
	for collect := time.Tick(collectEvery); ; {
		select {
		case <-ctx.Done():
			return
		case <-collect:
			a.collectImages(ctx)
			a.space.due.Store(true)
		case <-a.space.unstarted:
			if err := a.cfg.Disks.Ballast.lend(); err != nil {
				a.log.Warn("reserved disk space not released", "err", err)
			}
		case all := <-a.space.measured:
			a.strays.noteSpace(all)
			due := a.space.due.Swap(false)
			for _, f := range all {
				if pressures[f.ID] == nil {
					pressures[f.ID] = &pressure{}
				}
				p := pressures[f.ID]
				if !p.observe(&f, a.now()) && !due {
					continue
				}
				if err := a.makeRoom(ctx, f, p.peak); err != nil && ctx.Err() == nil {
					a.log.Warn("disk space not freed", "path", f.path, "err", err)
				}
			}
		}
	}
}

// makeRoom deletes what the plan for a file system asks for, one kind at a time. It measures and plans again after each
// kind, because a kind may fail or free less than expected.
func (a *Agent) makeRoom(ctx context.Context, f fileSystem, peak api.Bytes) error {
	kinds := f.kinds
	if !f.short() { // only the cache has a budget that applies now
		kinds = slices.DeleteFunc(slices.Clone(kinds), func(k api.DiskKind) bool { return k != api.DiskBuildCache })
	}
	uses, failed := a.reclaimable(ctx, kinds)
	for {
		now, err := a.cfg.Disks.measureDir(f.path)
		if err != nil {
			return errors.Join(failed, err)
		}
		cuts := now.plan(peak, uses)
		if len(cuts) == 0 {
			break
		}
		kind := cuts[0].Kind
		cuts = slices.DeleteFunc(cuts, func(c space.Cut) bool { return c.Kind != kind })
		uses = slices.DeleteFunc(uses, func(u api.DiskUse) bool { return u.Kind == kind })
		failed = errors.Join(failed, a.cut(ctx, cuts...))
	}
	if f.holds(api.DiskRack) {
		failed = errors.Join(failed, a.cfg.Disks.Ballast.fill())
	}
	return failed
}

// reclaimable measures those of some kinds that the node may delete by itself. After an error it returns the others.
func (a *Agent) reclaimable(ctx context.Context, kinds []api.DiskKind) (uses []api.DiskUse, failed error) {
	if slices.Contains(kinds, api.DiskUnpacked) {
		var images []unpackedImage
		images, failed = a.measureImages(ctx)
		uses = imageUses(images)
	}
	if cache, ok := a.cfg.Builder.(buildCache); ok && slices.Contains(kinds, api.DiskBuildCache) {
		use, err := cache.CacheUse(ctx)
		if err == nil {
			uses = append(uses, use)
		}
		failed = errors.Join(failed, err)
	}
	if logs, ok := a.cfg.Logs.(storedLogs); ok && slices.Contains(kinds, api.DiskLogs) {
		uses = append(uses, logs.DiskUse(a.known(), a.now())...)
	}
	return uses, failed
}

// cut carries out cuts that all have the same kind, which reclaimable has returned.
func (a *Agent) cut(ctx context.Context, cuts ...space.Cut) (err error) {
	var total api.Bytes
	for _, c := range cuts {
		total += c.Bytes
	}
	kind := cuts[0].Kind
	switch kind {
	case api.DiskUnpacked: // apps share layers, so the oldest images go, whoever owns them
		err = a.trimImages(ctx, total)
	case api.DiskBuildCache:
		err = a.cfg.Builder.(buildCache).TrimCache(ctx, total)
	case api.DiskLogs:
		for _, c := range cuts {
			err = errors.Join(err, a.cfg.Logs.(storedLogs).Trim(a.known(), a.now(), c.App, c.Bytes))
		}
	}
	if err != nil {
		return fmt.Errorf("free %s of %s: %w", total, kind, err)
	}
	a.log.Info("disk space freed", "kind", kind, "size", total.String())
	return nil
}

// freeRebuildable deletes the build cache and the unused images. The cache goes first, because the container engine
// needs some space to record a removal.
func (a *Agent) freeRebuildable(ctx context.Context) (failed error) {
	for _, kind := range []api.DiskKind{api.DiskBuildCache, api.DiskUnpacked} {
		uses, err := a.reclaimable(ctx, []api.DiskKind{kind})
		all := space.Cut{Kind: kind}
		for _, u := range uses {
			all.Bytes += u.Reclaimable
		}
		if all.Bytes > 0 {
			err = a.cut(ctx, all)
		}
		failed = errors.Join(failed, err, a.cfg.Disks.Ballast.Release())
	}
	return failed
}
