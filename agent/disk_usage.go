package agent

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"slipway/agent/containers"
	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/diskquery"
	"slipway/internal/space"
)

// serveDisks answers a diskquery.Query.
func (a *Agent) serveDisks(ctx context.Context, open *pb.Open, stream FrameStream) error {
	query, err := pb.Unmarshal[diskquery.Query](open.Query)
	if err != nil {
		return err
	}
	if query.Free {
		a.survey.Store(nil)
		if err := a.freeRebuildable(ctx); err != nil {
			return err
		}
		a.space.due.Store(true) // for the ballast
	}
	usage, err := a.diskUsage(ctx, query.Owners)
	if err != nil {
		return err
	}
	return answer(stream, pb.Marshal(usage))
}

// diskUsage returns what the node stores on each of its file systems.
func (a *Agent) diskUsage(ctx context.Context, owners diskquery.Owners) ([]api.DiskUsage, error) {
	all, err := a.cfg.Disks.fileSystems(a.cfg.Dir)
	if err != nil {
		return nil, err
	}
	s := a.survey.Load()
	if !s.holdsFor(all, a.now()) {
		if s, err = a.surveyDisks(ctx, all); err != nil {
			return nil, err
		}
		a.survey.Store(s)
	}
	var usage []api.DiskUsage
	for _, f := range all {
		uses, err := a.reclaimable(ctx, f.kinds)
		if err != nil { // the rest matters most when a full disk has stopped the container engine
			a.log.Warn("disk usage is incomplete", "path", f.path, "err", err)
		}
		usage = append(usage, api.DiskUsage{Machine: a.cfg.Node.Name, Path: f.path, ID: f.ID, Size: f.Size,
			Free: f.Free, Inodes: f.inodes, FreeInodes: f.freeInodes,
			Uses: sumUses(append(uses, s.usesOn(&f, owners)...))})
	}
	return usage, nil
}

// diskSurvey has the sizes that can only be found by reading every directory. The node never deletes this data for lack
// of space, so it measures it only when a server asks.
type diskSurvey struct {
	volumes map[string]containers.Usage // by DIRECTORY/SERVICE/NAME
	layers  []api.DiskUse               // beside the images
	own     []api.DiskUse               // in the node's directory
	disks   []fileSystem                // as they were at the time
	expires time.Time
}

// holdsFor reports whether a survey, which may be nil, can be used again: it is recent for what it cost, and the free
// space and inodes have hardly changed.
func (s *diskSurvey) holdsFor(disks []fileSystem, now time.Time) bool {
	return s != nil && now.Before(s.expires) && slices.EqualFunc(s.disks, disks, func(x, y fileSystem) bool {
		return max(x.Free-y.Free, y.Free-x.Free) < x.At(space.Full)/10 &&
			max(x.freeInodes-y.freeInodes, y.freeInodes-x.freeInodes) <= x.inodes/100
	})
}

func (s *diskSurvey) usesOn(f *fileSystem, owners diskquery.Owners) (uses []api.DiskUse) {
	if f.holds(api.DiskRack) {
		uses = append(uses, s.own...)
	}
	if f.holds(api.DiskUnpacked) {
		uses = append(uses, s.layers...)
	}
	if f.holds(api.DiskVolumes) {
		for dir, u := range s.volumes {
			owner := owners.Of(dir)
			uses = append(uses, api.DiskUse{Kind: owner.Kind, App: owner.App, Size: u.Size, Inodes: u.Inodes})
		}
	}
	return uses
}

func (a *Agent) surveyDisks(ctx context.Context, disks []fileSystem) (*diskSurvey, error) {
	began := a.now()
	volumes, failed := sizesBelow(ctx, filepath.Join(a.cfg.Dir, "volumes"), "*/*/*")
	s := &diskSurvey{disks: disks, volumes: volumes}
	strays, err := sizesBelow(ctx, string(a.strays.store), "*")
	failed = errors.Join(failed, err)
	for app, u := range strays {
		s.own = append(s.own, containersUse(api.AppName(app), u))
	}
	for _, path := range append([]string{filepath.Join(a.cfg.Dir, storeFile)}, a.cfg.Disks.RackFiles...) {
		size, err := containers.DiskUsage(ctx, path)
		failed = errors.Join(failed, err)
		s.own = append(s.own, api.DiskUse{Kind: api.DiskRack, Size: size})
	}
	for _, as := range a.Assignments() {
		u, _ := a.engine.ScratchUsage(ctx, &as) // one process must not be able to spoil the whole answer
		s.own = append(s.own, containersUse(as.App, u))
		if a.cfg.Disks.Layer != nil {
			u.Size, u.Inodes, _ = a.cfg.Disks.Layer(ctx, as.Process) // 0 while it has no container
			s.layers = append(s.layers, containersUse(as.App, u))
		}
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if failed != nil {
		a.log.Warn("disk usage is incomplete", "err", failed)
	}
	s.expires = began.Add(walkShare * a.now().Sub(began))
	return s, nil
}

func containersUse(app api.AppName, u containers.Usage) api.DiskUse {
	return api.DiskUse{Kind: api.DiskContainers, App: app, Size: u.Size, Inodes: u.Inodes}
}

// sizesBelow measures everything in a directory that matches a pattern. After an error, some sizes are too small.
func sizesBelow(ctx context.Context, dir, pattern string) (map[string]containers.Usage, error) {
	names, failed := fs.Glob(os.DirFS(dir), pattern)
	sizes := map[string]containers.Usage{}
	for _, name := range names {
		size, err := containers.Measure(ctx, filepath.Join(dir, name))
		failed = errors.Join(failed, err)
		sizes[name] = size
	}
	return sizes, failed
}

// sumUses returns one use for each kind and app that takes any space or inodes, sorted by both.
func sumUses(uses []api.DiskUse) []api.DiskUse {
	order := func(x, y api.DiskUse) int { return cmp.Or(cmp.Compare(x.Kind, y.Kind), cmp.Compare(x.App, y.App)) }
	sums := []api.DiskUse{}
	for _, u := range slices.SortedFunc(slices.Values(uses), order) {
		if last := len(sums) - 1; last >= 0 && order(sums[last], u) == 0 {
			sums[last].Size += u.Size
			sums[last].Reclaimable += u.Reclaimable
			sums[last].Inodes += u.Inodes
		} else if u.Size > 0 || u.Inodes > 0 {
			sums = append(sums, u)
		}
	}
	return sums
}
