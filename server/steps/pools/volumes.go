package pools

import (
	"slices"
	"time"

	"slipway/api"
)

const (
	// stuckMax is how long a machine drains before it is kept, if its data cannot leave.
	stuckMax = 10 * time.Minute
	// resumeMax is how long a drain waits for a service to run on its moved data. After that, holdsData decides.
	resumeMax = 10 * time.Minute
)

// holdsData reports whether a node has data that a drain would not move: those of deleted apps, of services on every
// node, and generations that a restore has replaced. What a move has left behind goes with the machine, unless it is
// the way back.
func (s *step) holdsData(id api.NodeID) bool {
	kept := func(g api.Generation) bool { return g.Node == id && !g.Moved && !g.Unfinished }
	for a := range s.v.Apps() {
		for _, r := range s.v.Volumes(a.Name) {
			if r.Current.Node == id && s.v.NoMove(r) != nil || slices.ContainsFunc(r.Older, kept) ||
				r.Moving() && r.Move.Into.Node == id || r.Restoring() && r.Restore.Into.Node == id ||
				s.isWayBack(r, id) || s.hasIdleStandby(r, id) {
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

// isWayBack reports whether a node has the old copy of moved data, whose service should run on the new one and has not.
func (s *step) isWayBack(r *api.VolumeRecord, id api.NodeID) bool {
	m := r.Move
	return m != nil && m.From == id && m.Status == api.MoveDone && m.Resumed.IsZero() && !s.v.Unwanted(r) &&
		slices.ContainsFunc(r.Older, func(g api.Generation) bool { return g.Node == id && g.Moved })
}

// hasIdleStandby reports whether a node has a standby that does not run, and may have commits that no other has. One
// that runs keeps the drain from ending until it is replaced.
func (s *step) hasIdleStandby(r *api.VolumeRecord, id api.NodeID) bool {
	return slices.ContainsFunc(r.Standbys, func(standby api.Standby) bool {
		return standby.Node == id && standby.Counts() && !s.v.InUse(r, standby.Generation)
	})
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
