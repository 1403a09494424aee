package pools

import (
	"slices"
	"time"

	"slipway/api"
)

const (
	// stuckMax is how long a machine drains before it is kept, if its data cannot leave.
	stuckMax = 10 * time.Minute
	// resumeMax is how long the old copy of moved data keeps a machine while their service has not run on the new one.
	resumeMax = 10 * time.Minute
)

// holdsData reports whether a node has data that a drain would not move: those of deleted apps, of services on every
// node, and generations that a restore has replaced. What a move has left behind goes with the machine.
func (s *step) holdsData(id api.NodeID) bool {
	kept := func(g api.Generation) bool { return g.Node == id && !g.Moved && !g.Unfinished }
	for a := range s.v.Apps() {
		for _, r := range s.v.Volumes(a.Name) {
			if r.Current.Node == id && s.v.NoMove(r) != nil || slices.ContainsFunc(r.Older, kept) ||
				r.Moving() && r.Move.Into.Node == id || r.Restoring() && r.Restore.Into.Node == id {
				return true
			}
		}
	}
	for d := range s.v.DeletedApps() {
		for _, dir := range d.Directories() {
			if dir.Node == id {
				return true
			}
		}
	}
	return false
}

// stuckData returns why some data do not leave a node when it drains; "" if all do.
func (s *step) stuckData(id api.NodeID) string {
	for _, r := range s.v.VolumesOn(id) {
		if why := s.v.Stuck(r); why != "" {
			return why
		}
	}
	return ""
}

// awaitsData reports whether a draining node has data in use, or the old copy of some that have not proved usable yet.
func (s *step) awaitsData(id api.NodeID) bool {
	for r := range s.v.AllVolumes() {
		m := r.Move
		if r.Current.Node == id && !r.PerNode && len(r.Current.Used) > 0 ||
			m != nil && m.From == id && m.Status == api.MoveDone && m.Resumed.IsZero() && s.since(m.Ended) < resumeMax {
			return true
		}
	}
	return false
}
