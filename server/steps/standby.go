package steps

import (
	"fmt"

	"slipway/api"
	"slipway/raftstore/state"
)

// NoRoom returns why a node cannot start a copy of a database, if it gets back what another one has there; "" if it
// can.
func NoRoom(v *state.View, r *api.VolumeRecord, node api.NodeID, spec *api.ServiceSpec, freed api.Amount) string {
	n, known := v.Node(node)
	switch {
	case !known || !n.Eligible():
		return "its node takes no processes"
	case !spec.Suits(n):
		return "its node does not suit it"
	}
	ask, room := spec.Scale.Ask, v.RoomOn(n).Add(freed)
	if !ask.Fits(room) && v.StandbyFitsByUse(r, n, spec) {
		ask = room
	}
	switch {
	case ask.Memory > room.Memory:
		return fmt.Sprintf("its node has no %s of memory for it", ask.Memory)
	case ask.CPU > room.CPU:
		return fmt.Sprintf("its node has no %s for it", ask.CPU)
	case ask.Disk > room.Disk:
		return fmt.Sprintf("its node has no %s of disk for it", ask.Disk)
	case freed == api.Amount{} && v.Used(node).Addresses >= n.Addresses() && room == v.FreeOn(n):
		return "its node has no free address"
	}
	return ""
}

// AwaitsTasks reports whether the room for a copy of a database is not free yet. The scheduler makes tasks give way.
func AwaitsTasks(v *state.View, node api.NodeID, spec *api.ServiceSpec) bool {
	n, known := v.Node(node)
	ask := spec.Scale.Ask
	return known && (!ask.Fits(v.FreeOn(n)) && ask.Fits(v.RoomOn(n)) || v.Used(node).Addresses >= n.Addresses())
}

// Succeeds reports whether a standby can take the place of the primary with a spec, if need be after a restart.
func Succeeds(v *state.View, r *api.VolumeRecord, s *api.Standby, spec *api.ServiceSpec) bool {
	var freed api.Amount
	if p, _ := v.StandbyProcess(s); p != nil && p.Live() {
		freed = p.Ask
	}
	return s.Counts() && NoRoom(v, r, s.Node, spec, freed) == "" && !LowersLimits(v, r)
}

// LowersLimits reports whether a standby has shown that the primary must restart first in the present deployment.
func LowersLimits(v *state.View, r *api.VolumeRecord) bool {
	a, _ := v.App(r.App)
	d, ok := v.Deployment(a.Deployment)
	for p := range v.ProcessesOf(r.Key()) {
		if ok && !d.Status.Ended() && p.Kind == api.KindStandby && !p.Created.Before(d.Created) && p.LowersLimits() {
			return true
		}
	}
	return false
}

// Switches reports whether the primary of a database is replaced by a switch to a standby, and so must not be stopped.
func Switches(v *state.View, k api.ServiceKey, spec *api.ServiceSpec) bool {
	if spec.Copies < 2 || spec.Scale.Stopped {
		return false
	}
	for _, r := range v.RecordedVolumes(k) {
		if _, serves := v.Serving(r); !serves || r.Replication == nil {
			return r.Switching()
		}
		for i := range r.Standbys {
			if Succeeds(v, r, &r.Standbys[i], spec) {
				return true
			}
		}
	}
	return false
}
