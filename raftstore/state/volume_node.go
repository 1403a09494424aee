package state

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"slipway/api"
)

// Data go to a node before any process does, and Apply must check that. These rules make sure that the scheduler will
// accept the copies that follow. It makes the room for them, see Arrivals.

// FreeOn returns what no process reserves on a node.
func (v *View) FreeOn(n *api.Node) api.Amount { return n.Available().Sub(v.Used(n.ID).Amount) }

// RoomOn returns what the scheduler can give a copy on a node: what is free, and what tasks have, which give way.
func (v *View) RoomOn(n *api.Node) api.Amount {
	room := v.FreeOn(n)
	for p := range v.TransientOn(n.ID) {
		if p.Kind == api.KindTask && !v.older().dataReservesNoRoom() {
			room = room.Add(p.Ask)
		}
	}
	return room
}

// Arrivals returns the room that nodes need for copies whose data are on their way there, and for standbys that have
// no process.
func (v *View) Arrivals() (all []api.Arrival) {
	if v.older().dataReservesNoRoom() {
		return nil
	}
	for r := range v.AllVolumes() {
		if node := v.arrivesAt(r); node != "" && node != r.Current.Node {
			ask, _ := v.need(r)
			all = append(all, api.Arrival{Key: r.Key(), Node: node, Ask: ask})
		}
		for _, s := range r.Standbys {
			if spec, ok := v.SpecFor(r.Key()); ok && v.CopiesWanted(r) > 0 && !v.InUse(r, s.Generation) {
				all = append(all, api.Arrival{Key: r.Key(), Node: s.Node, Ask: spec.Scale.Ask})
			}
		}
	}
	return all
}

// need returns what the copies that use a record reserve together, and their services; none if these are not in the
// manifest any more.
func (v *View) need(r *api.VolumeRecord) (all api.Amount, specs []*api.ServiceSpec) {
	return v.needOf(r, func(_ *api.ServiceSpec, ask api.Amount) api.Amount { return ask })
}

// needOf is need with a function that says what one copy counts for.
func (v *View) needOf(
	r *api.VolumeRecord, count func(*api.ServiceSpec, api.Amount) api.Amount,
) (all api.Amount, specs []*api.ServiceSpec) {
	specs = v.Sharers(r.Key())
	for _, spec := range specs {
		scale := spec.Scale
		if s, ok := v.Service(api.ServiceKey{App: r.App, Service: spec.Name}); ok {
			scale = s.Scaled(scale)
		}
		if spec.Stateful() || scale.Count < 1 && len(specs) == 1 {
			scale.Count = 1
		}
		scale.Ask = count(spec, scale.Ask)
		all = all.Add(scale.Total())
	}
	return all, specs
}

// arrivesAt returns the node to which the data of a record are on their way; "" for none.
func (v *View) arrivesAt(r *api.VolumeRecord) api.NodeID {
	switch {
	case r.Moving() && !r.Move.Switch:
		return r.Move.Into.Node
	case r.RestoringFiles(), r.Restoring() && r.Restore.Filled && !v.older().dataReservesNoRoom():
		return r.Restore.Into.Node
	}
	return ""
}

// roomFor returns what a node has for the copies of a record, after those whose data are on their way to it.
func (v *View) roomFor(r *api.VolumeRecord, n *api.Node) api.Amount {
	room := v.RoomOn(n)
	if n.ID == r.Current.Node {
		for _, p := range v.UsersOf(r) {
			if p.Kind != api.KindTask || v.older().dataReservesNoRoom() { // or RoomOn has counted it
				room = room.Add(p.Ask)
			}
		}
	}
	for other := range v.BusyVolumes() {
		if other.ID != r.ID && v.arrivesAt(other) == n.ID && other.Current.Node != n.ID {
			ask, _ := v.need(other)
			room = room.Sub(ask)
		}
	}
	return room
}

// Refusal returns why a node cannot take the data of a record, which have a size, and then its copies; "" if it can.
// The text follows the name of the node.
func (v *View) Refusal(r *api.VolumeRecord, n *api.Node, size api.Bytes) string {
	specs := v.Sharers(r.Key())
	unsuited := func(spec *api.ServiceSpec) bool { return !suits(spec, n) || !n.Runs(spec.Platforms) }
	switch ask, room := v.needAndRoom(r, n); {
	case n.Status != api.NodeReady:
		return "is " + string(n.Status)
	case !eligible(n) && !v.Returns(r.Key(), n.ID, api.KindRun):
		return "takes no new processes"
	case n.ID != r.Current.Node && n.Conditions.With(api.NodeEffectEvacuate) != nil:
		return "is sick: " + n.Conditions.With(api.NodeEffectEvacuate).Message
	case n.ID != r.Current.Node && n.DiskAtLeast(api.DiskNearlyFull):
		return "has a disk that is nearly full"
	case n.Disk != nil && n.Disk.Free < size:
		return fmt.Sprintf("has %s free on its disk, and the data take %s", n.Disk.Free, size)
	case len(specs) == 0:
		return ""
	case slices.ContainsFunc(specs, unsuited):
		return "does not match the pool, constraints or platform of the service"
	case ask.Memory > room.Memory:
		return fmt.Sprintf("has %s of memory for it, not %s", max(0, room.Memory), ask.Memory)
	case ask.CPU > room.CPU:
		return fmt.Sprintf("has %s for it, not %s", max(0, room.CPU), ask.CPU)
	case ask.Disk > room.Disk:
		return fmt.Sprintf("has %s of disk for it, not %s", max(0, room.Disk), ask.Disk)
	case n.ID == r.Current.Node:
		return ""
	case v.Used(n.ID).Addresses >= n.Addresses() && v.RoomOn(n) == v.FreeOn(n):
		return "has no free address"
	}
	for _, spec := range specs {
		if why := cmp.Or(v.lacks(spec, n), v.crowds(r, spec, n)); why != "" {
			return why
		}
	}
	return ""
}

// lacks returns which port or device of a service a node does not have free; "" for none.
func (v *View) lacks(spec *api.ServiceSpec, n *api.Node) string {
	used := v.Used(n.ID)
	for _, p := range spec.HostPorts {
		if p.Host != 0 && used.HoldsPort(p.Host, p.Protocol) {
			return fmt.Sprintf("has given port %d to another process", p.Host)
		}
	}
	for i := range spec.Devices {
		ask, free := &spec.Devices[i], 0
		for j := range n.Devices {
			for _, id := range n.Devices[j].Instances {
				if ask.Suits(&n.Devices[j]) && used.Collides(&api.Grant{Devices: []string{id}}) == "" {
					free++
				}
			}
		}
		if free < ask.Count {
			return fmt.Sprintf("does not have %d %s free", ask.Count, ask)
		}
	}
	return ""
}

// neighbours counts the other records of a service whose data are on a node that matches, or on their way there.
func (v *View) neighbours(r *api.VolumeRecord, matches func(*api.Node) bool) (count int) {
	for _, other := range v.VolumesOf(r.Key()) {
		if n, ok := v.Node(cmp.Or(v.arrivesAt(other), other.Current.Node)); ok && other.ID != r.ID && matches(n) {
			count++
		}
	}
	return count
}

// crowds returns which constraint keeps the copies of a service apart, if a node would break it; "" for none.
func (v *View) crowds(r *api.VolumeRecord, spec *api.ServiceSpec, n *api.Node) string {
	for _, con := range spec.Constraints {
		most, alike := 1, func(m *api.Node) bool { return m.ID == n.ID }
		switch con.Operator {
		case "distinct_hosts":
		case "distinct_property":
			_, _ = fmt.Sscan(con.Value, &most) // without a value it is 1
			own, _ := n.Attribute(con.Attribute)
			alike = func(m *api.Node) bool { value, _ := m.Attribute(con.Attribute); return value == own }
		default:
			continue
		}
		if v.neighbours(r, alike) >= most {
			return fmt.Sprintf("is too close to another copy for the constraint %s", con)
		}
	}
	return ""
}

// refusalsMax is how many nodes an explanation names.
const refusalsMax = 3

// OtherNode returns the best node for the data of a record but the one that has them, or why there is none. It prefers
// nodes without other copies of the service, then one that the last move did not fail on, then the most free memory.
func (v *View) OtherNode(r *api.VolumeRecord, size api.Bytes) (best api.NodeID, whyNot string) {
	var refusals []string
	var least []int64
	for n := range v.Nodes() {
		if n.ID == r.Current.Node {
			continue
		}
		if why := v.Refusal(r, n, size); why != "" {
			if len(refusals) < refusalsMax {
				refusals = append(refusals, fmt.Sprintf("node %s %s", n.Name, why))
			}
			continue
		}
		rank := []int64{int64(v.neighbours(r, func(m *api.Node) bool { return m.ID == n.ID })), 0,
			-int64(v.roomFor(r, n).Memory)}
		if r.Move != nil && r.Move.Status == api.MoveFailed && r.Move.Into.Node == n.ID {
			rank[1] = 1
		}
		if best == "" || slices.Compare(rank, least) < 0 {
			best, least = n.ID, rank
		}
	}
	if best != "" {
		return best, ""
	}
	return "", cmp.Or(strings.Join(refusals, "; "), "there is no other node")
}
