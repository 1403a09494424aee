package wal

import (
	"fmt"
	"slices"
	"time"

	"slipway/api"
)

// point returns the point of a reach at a time, or at a position if that is not 0.
func (r reach) point(at time.Time, stop lsn) api.Point {
	needed := stop
	for _, p := range r.run.parts {
		if stop == 0 {
			needed = p.to
			if p.through.After(at) {
				break
			}
		}
	}
	disk := r.base.size + api.Bytes(max(needed, r.base.end)-r.base.start+2*r.base.segment)
	if r.base.isDump() { // what is read, the data that it makes, and the log of the server that loads it
		disk *= 3
	}
	return api.Point{Base: r.base.id, At: at, Position: api.Position{History: r.history.id, LSN: uint64(stop)}, Disk: disk}
}

// latest returns the latest point. known is a time up to which the vault has had all commits, and replaced is
// that of api.Archive.
func (c catalog) latest(known, replaced time.Time) (api.Point, error) {
	all := c.reaches()
	if len(all) == 0 {
		return api.Point{}, errNothing
	}
	r := all[len(all)-1]
	p := r.point(r.window().To, r.run.end)
	if c.outdated(replaced) {
		p.Short = fmt.Sprintf("its data was replaced at %s, and the archive has only the data from before that",
			api.FormatMoment(replaced))
	} else if known = later(known, c[slices.Index(c, r.history):].through()); known.After(p.At) {
		why := "a file of the WAL between the two is missing"
		if r.history != c[len(c)-1] {
			why = "no base backup goes with the later WAL"
		}
		p.Short = fmt.Sprintf("it ran until %s or later, but can be restored only up to %s: %s", api.FormatMoment(known),
			api.FormatMoment(p.At), why)
	}
	return p, nil
}

var errNothing = api.Errorf(api.CodeNotFound, "its archive has no base backup with its WAL")

// at returns the point of a time, or says why there is none.
func (c catalog) at(t time.Time) (api.Point, error) {
	for _, r := range slices.Backward(c.reaches()) {
		if r.has(t) {
			return r.point(t, 0), nil
		}
	}
	windows := c.windows()
	next := slices.IndexFunc(windows, func(w api.Window) bool { return w.From.After(t) })
	switch asked := api.FormatMoment(t); {
	case len(windows) == 0:
		return api.Point{}, errNothing
	case next == 0:
		return api.Point{}, api.Errorf(api.CodeInvalid, "%s is before its window, which begins at %s", asked,
			api.FormatMoment(windows[0].From))
	case next < 0:
		return api.Point{}, api.Errorf(api.CodeInvalid, "%s is after its window, which ends at %s", asked,
			api.FormatMoment(windows[len(windows)-1].To))
	default:
		return api.Point{}, api.Errorf(api.CodeInvalid, "%s is in a gap; the nearest times that can be restored are %s and %s",
			asked, api.FormatMoment(windows[next-1].To), api.FormatMoment(windows[next].From))
	}
}

// marked returns the point of a restore point. If a standby took over that did not have it yet, the end of its timeline
// stands for it.
func (c catalog) marked(m api.Mark) (api.Point, error) {
	for _, r := range slices.Backward(c.reaches()) {
		limit, on := r.history.path.end(m.Position.Timeline)
		stop := min(lsn(m.Position.LSN), limit)
		if on && r.history.id == m.Position.History && r.base.end <= stop && stop <= r.run.end {
			return r.point(m.At, stop), nil
		}
	}
	return api.Point{}, api.Errorf(api.CodeNotFound, "its archive does not have the restore point of %s any more",
		api.FormatMoment(m.At))
}

// ways returns the base backups that lead to a point, the best one first.
func (c catalog) ways(p api.Point) (ways []reach) {
	for _, r := range slices.Backward(c.reaches()) {
		stop := lsn(p.Position.LSN)
		leads := stop == 0 && r.has(p.At) || r.base.end <= stop && stop <= r.run.end
		if leads && r.history.id == p.Position.History {
			ways = append(ways, r)
		}
	}
	return ways
}
