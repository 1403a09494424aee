package agent

import (
	"time"

	"slipway/api"
	"slipway/internal/space"
)

// recheckEvery is how often the node plans again after a disk has become fuller. It does so until space.Patience has
// passed, because images and logs may be deleted only after a while.
const recheckEvery = time.Minute

// pressure follows the free space of one file system, and decides when a new plan is worth its cost. A disk that stays
// as full as it is needs none.
type pressure struct {
	window  space.Window
	peak    api.Bytes // of window
	highest api.Bytes // the most that was usable since grown
	full    bool
	grown   time.Time // when the disk last became notably fuller
	planned time.Time
}

// observe records a measurement, and reports whether a plan is due.
func (p *pressure) observe(f *fileSystem, now time.Time) bool {
	p.peak = p.window.Observe(f.Disk, now).Peak
	free := f.usable()
	wasFull := p.full
	p.full = free <= f.At(space.Full)
	p.highest = max(p.highest, free)
	switch {
	case !f.short():
		p.grown = time.Time{}
		return false
	case p.grown.IsZero(), p.full && !wasFull, p.highest-free > f.At(space.Full)/2:
		p.grown = now
		p.highest = free
	case now.Sub(p.planned) < recheckEvery, p.planned.Sub(p.grown) > space.Patience:
		return false
	}
	p.planned = now
	return true
}

// short reports whether the file system has reached the first threshold.
func (f *fileSystem) short() bool { return f.usable() < f.At(space.Caches) }

// plan returns what to delete now, in order. A lack of inodes costs only what can be rebuilt.
func (f *fileSystem) plan(peak api.Bytes, uses []api.DiskUse) []space.Cut {
	if cuts := space.Plan(space.Disk{Size: f.Size, Free: f.usable()}, uses); len(cuts) > 0 {
		return cuts
	}
	return space.Losses(space.Disk{Size: f.Size, Free: f.Free, Peak: peak}, uses)
}
