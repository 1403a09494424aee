package pools

import (
	"fmt"
	"slices"
	"time"

	"slipway/api"
)

const (
	// stuckMax is how long a machine drains before it is kept, if its data cannot leave.
	stuckMax = 10 * time.Minute
	// resumeMax is how long a drain waits for a service to run on its moved data. After that, keptData decides.
	resumeMax = 10 * time.Minute
)

// keptData returns which data keeps a node in its pool, because a drain would not move it; "" for none.
func (s *step) keptData(id api.NodeID) string {
	if s.kept == nil {
		s.kept = s.findKeptData()
	}
	return s.kept[id]
}

// findKeptData is keptData for all nodes.
func (s *step) findKeptData() map[api.NodeID]string {
	kept := map[api.NodeID]string{}
	for d := range s.v.DeletedApps() {
		for _, dir := range lastingDirectories(d) {
			kept[dir.Node] = fmt.Sprintf("it has data of the deleted app %s, which can still be restored", d.App.Name)
		}
	}
	for r := range s.v.AllVolumes() {
		s.addKeptData(kept, r)
	}
	return kept
}

// addKeptData adds the nodes that one record keeps. What a move has left behind goes with the machine, unless it is the
// way back.
func (s *step) addKeptData(kept map[api.NodeID]string, r *api.VolumeRecord) {
	name := r.Name() + " of app " + string(r.App)
	for _, g := range r.Older {
		if !g.Moved && !g.Unfinished || s.isWayBack(r, g.Node) {
			kept[g.Node] = fmt.Sprintf("it has older data of %s; see: slipway volumes -a %s", name, r.App)
		}
	}
	for _, standby := range r.Standbys {
		if s.hasIdleStandby(r, standby.Node) {
			kept[standby.Node] = "it has a standby of " + name + " that is not running"
		}
	}
	if r.Moving() {
		kept[r.Move.Into.Node] = name + " is moving to it"
	}
	if r.Restoring() {
		kept[r.Restore.Into.Node] = "new data for " + name + " is being loaded on it"
	}
	if r.PerNode {
		if why := s.noLastBackup(r); why != "" {
			kept[r.Current.Node] = fmt.Sprintf("its volumes of %s cannot be backed up: %s", name, why)
		}
	} else if err := s.v.NoMove(r); err != nil {
		kept[r.Current.Node] = fmt.Sprintf("its data of %s cannot move: %s", name, err.Message)
	}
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
