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

// forPlan returns the disk as space.Plan should see it. A lack of inodes costs only what can be rebuilt. On a full
// disk, logs do not wait for space.Patience, but give up just enough to get well clear of that level.
func (f *fileSystem) forPlan(peak api.Bytes) space.Disk {
	d := f.Disk
	d.Free = f.usable()
	d.Peak = max(peak, f.Free)
	if f.Free <= f.At(space.Full) {
		missing := 2*f.At(space.Full) - f.Free
		d.Peak = min(d.Peak, f.At(space.History)-missing)
	}
	return d
}
