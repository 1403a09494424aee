package agent

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"slipway/agent/health"
	"slipway/agent/strays"
	"slipway/api"
	"slipway/internal/imagevolumes"
	"slipway/internal/space"
	"slipway/runtime"
)

const (
	// A copy is searched for strays straysFirst after it became healthy, and then ever less often, up to straysEvery.
	straysFirst, straysEvery = 15 * time.Second, 5 * time.Minute
	// bootGuess is how long a copy without a check counts as starting.
	bootGuess = 10 * time.Second
	// engineMax limits the wait for the engine at the end of a process.
	engineMax = 20 * time.Second
	// startSlack is how long a process may have run before its start is recorded.
	startSlack = 2 * time.Second
)

// strayKeeper finds and keeps what the copies of services write outside their volumes. It may be nil.
type strayKeeper struct {
	store strays.Store
	dirs  func(ctx context.Context, id api.ProcessID) (written string, image []string, err error) // may be nil
	image func(ctx context.Context, ref string) (runtime.ImageInfo, error)
	// volumeDir returns the directory of a volume on the node.
	volumeDir func(*api.Assignment, api.Volume) string
	// mounted returns the directory of the node that has a path of a process; "" if that is in its container.
	mounted func(a *api.Assignment, at string) (dir, inside string)
	log     *slog.Logger
	short   atomic.Bool // a disk is nearly full
}

// concerns reports whether a process can have strays: it is a copy that has served.
func (k *strayKeeper) concerns(a *api.Assignment, s *api.ProcessStatus) bool {
	return k != nil && k.dirs != nil && a.Kind == api.KindService && a.Spec.Resource == "" &&
		!s.Healthy.IsZero() && !a.Purge
}

// find returns the strays of a process. If it cannot look, these are the ones that were found before.
func (k *strayKeeper) find(ctx context.Context, a *api.Assignment, s *api.ProcessReport) ([]api.Stray, strays.Layer) {
	l := strays.Layer{Carried: k.carried(a).Dir()}
	var err error
	if l.Written, l.Image, err = k.dirs(ctx, a.Process); err == nil {
		if image, err := k.image(ctx, a.Image.Ref()); err == nil { // without it, the other strays are still found
			l.Declared = imagevolumes.Kept(image.Volumes, nil)
		}
		serving := s.Healthy
		if !health.Checked(&a.Spec) {
			serving = s.Started.Add(bootGuess)
		}
		var found []api.Stray
		if found, err = strays.Find(l, s.Started.Add(-startSlack), serving); err == nil {
			return found, l
		}
	}
	k.log.Debug("strays not searched", "process", a.Process, "err", err)
	return slices.Clone(s.Seen.AllStrays()), strays.Layer{}
}

// watch reports the strays of a running process whenever there are others, until ctx ends. Their growth is no news.
func (k *strayKeeper) watch(ctx context.Context, a *api.Assignment, s api.ProcessReport, report func([]api.Stray)) {
	for wait := straysFirst; ; wait = min(2*wait, straysEvery) {
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		found, _ := k.find(ctx, a, &s)
		if !slices.Equal(pathsOf(found), pathsOf(s.Seen.AllStrays())) {
			s.Seen = &api.Seen{Strays: found}
			report(found)
		}
	}
}

func pathsOf(all []api.Stray) (paths []string) {
	for _, s := range all {
		paths = append(paths, s.Path)
	}
	slices.Sort(paths)
	return paths
}

// keep keeps the strays of a process that has ended, before its container is removed.
func (k *strayKeeper) keep(ctx context.Context, a *api.Assignment, s *api.ProcessReport) []api.Stray {
	unused := k.leave(ctx, a)
	ctx, cancel := context.WithTimeout(ctx, engineMax)
	defer cancel()
	found, layer := k.find(ctx, a, s)
	switch carried := k.carried(a); {
	case layer.Written != "":
		_ = carried.Drop() // the container has these files too, and what stays is collected
		k.save(ctx, a.App, a.Process, layer, found)
	case !carried.Any() || carried.Settle() != nil:
		for i := range found {
			found[i].Lost = "its container is gone"
		}
	}
	found = append(unused, found...)
	return found[:min(len(found), api.StraysMax)]
}

func (k *strayKeeper) carried(a *api.Assignment) strays.Carried {
	return strays.Carried{Store: k.store, App: a.App, Process: a.Process}
}

// carry keeps the strays of a process that restarts in place for its new container, and returns them. The process keeps
// its ID, so the other files of the old container get a name of their own.
func (k *strayKeeper) carry(ctx context.Context, a *api.Assignment, s *api.ProcessReport) []api.Stray {
	found, layer := k.find(ctx, a, s)
	if layer.Written == "" {
		return found
	}
	if err := k.carried(a).Keep(layer, found); err != nil {
		k.log.Warn("strays of an earlier container not removed", "process", a.Process, "err", err)
	}
	k.saveRest(ctx, a.App, api.ProcessID(fmt.Sprintf("%s-%d", a.Process, s.Restarts)), layer, found)
	return found
}

// refused returns the files of old copies that the volumes of a process could not take.
func (k *strayKeeper) refused(a *api.Assignment) (all []api.RefusedFiles) {
	if k == nil || a.Handover == nil {
		return nil
	}
	for _, old := range a.Handover.Take {
		files := strays.Files{Store: k.store, App: a.App, Process: old.Process, Path: old.Path}
		if files.Conflict() == "" {
			continue
		}
		if stray, ok := files.Stray(); ok {
			all = append(all, api.RefusedFiles{Process: old.Process, Files: stray})
		}
	}
	return all
}

// leave sets aside the files that new volumes get from a process that has ended. It returns those that will not reach
// their volume. If it fails, the files are kept like other strays, and the volume takes them from there.
func (k *strayKeeper) leave(ctx context.Context, a *api.Assignment) (unused []api.Stray) {
	if a.Handover == nil {
		return nil
	}
	// A volume that is mounted in another one gets its files first.
	paths := slices.SortedFunc(slices.Values(a.Handover.Leave), func(x, y api.Leave) int {
		return len(y.Path) - len(x.Path)
	})
	for _, at := range paths {
		files := strays.Files{Store: k.store, App: a.App, Process: a.Process, Path: at.Path}
		if err := k.leaveFiles(ctx, a, files); err != nil {
			k.log.Error("files for a new volume not set aside", "process", a.Process, "path", at.Path, "err", err)
			unused = append(unused, api.Stray{Path: at.Path, Lost: fmt.Sprintf("some files may be missing: %.150s", err)})
		} else if !at.Elsewhere {
			continue
		} else if stray, ok := files.Stray(); ok {
			unused = append(unused, stray)
		}
	}
	return unused
}

func (k *strayKeeper) leaveFiles(ctx context.Context, a *api.Assignment, files strays.Files) (err error) {
	if dir, inside := k.mounted(a, files.Path); dir != "" {
		return files.LeaveMounted(dir, inside)
	}
	ctx, cancel := context.WithTimeout(ctx, engineMax)
	defer cancel()
	var l strays.Layer
	if l.Written, l.Image, err = k.dirs(ctx, a.Process); err != nil {
		return err
	}
	var mountPoints []string
	for _, f := range a.Spec.Files {
		mountPoints = append(mountPoints, f.Path)
	}
	return files.Leave(l, mountPoints)
}

// save stores all that a process has written. found is the part that is reported.
func (k *strayKeeper) save(ctx context.Context, app api.AppName, id api.ProcessID, l strays.Layer, found []api.Stray) {
	if len(found) > 0 {
		k.store.Keep(app, id, l, found)
	}
	k.saveRest(ctx, app, id, l, found)
}

// saveRest stores the files of a process that are not reported.
func (k *strayKeeper) saveRest(
	ctx context.Context, app api.AppName, id api.ProcessID, l strays.Layer, found []api.Stray,
) {
	if k.short.Load() { // the process may have been stopped for filling the disk
		return
	}
	if err := k.store.KeepRest(ctx, app, id, l, found); err != nil {
		k.log.Warn("not all files outside of volumes are kept", "process", id, "err", err)
	}
}

// noteSpace gives up older strays, and the files that were not reported, while a disk is nearly full.
func (k *strayKeeper) noteSpace(all []fileSystem) {
	if k == nil {
		return
	}
	short := slices.ContainsFunc(all, func(f fileSystem) bool { return f.usable() < f.At(space.NearlyFull) })
	k.short.Store(short)
	if !short {
		return
	}
	if err := k.store.MakeRoom(time.Now()); err != nil {
		k.log.Warn("strays not collected", "err", err)
	}
}

// seenWith returns what was seen of a process, after a change. It is nil if that is nothing.
func seenWith(old *api.Seen, change func(*api.Seen)) *api.Seen {
	var next api.Seen
	if old != nil {
		next = *old
	}
	change(&next)
	if next.IsZero() {
		return nil
	}
	return &next
}

// search looks for strays while the main process runs.
func (f *loopState) search(ctx context.Context) {
	switch wanted := f.local.Exit == nil && f.strays.concerns(f.want, &f.local.Status); {
	case wanted && f.unsearch == nil:
		searchCtx, cancel := context.WithCancel(ctx)
		f.unsearch = cancel
		a, status := f.want, f.local.report()
		f.wg.Go(func() {
			f.strays.watch(searchCtx, a, status, func(found []api.Stray) { keepNewest(f.strayUpdates, found) })
		})
		if len(a.Spec.InheritedVolumes()) > 0 {
			f.wg.Go(func() {
				f.strays.watchUse(searchCtx, a, func(use api.VolumeUse) { keepNewest(f.useUpdates, use) })
			})
		}
	case !wanted && f.unsearch != nil:
		f.unsearch()
		f.unsearch = nil
	}
}
