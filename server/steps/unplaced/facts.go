package unplaced

import (
	"slices"

	"slipway/api"
	"slipway/api/pools"
	"slipway/internal/waiting"
	"slipway/raftstore/state"
)

// factsOf returns what may still get a process a node. nodes are all those of the rack.
func factsOf(v *state.View, p *api.Process, nodes []*api.Node) waiting.Facts {
	f := waiting.Facts{Nodes: nodes, Blocked: p.Waiting}
	if spec, ok := v.Spec(p.Release, p.Service); !ok || p.Kind == api.KindBuild {
		f.Grows, f.Queued = grows(v, api.DefaultPool), v.BuildLacks(p, 0) != ""
	} else if v.HeldProcess(p) != nil {
		f.Queued = true
	} else if home, ok := volumeNode(v, p.App, spec); ok {
		f.Nodes = []*api.Node{home}
	} else {
		f.Grows = grows(v, spec.PoolName())
	}
	f.Queued = f.Queued || slices.ContainsFunc(f.Nodes, func(n *api.Node) bool { return queuedOn(v, p, n) }) ||
		followsOldCopy(v, p, f.Nodes)
	return f
}

// followsOldCopy reports whether an old copy of the app of a process is about to free its room on one of some nodes.
func followsOldCopy(v *state.View, p *api.Process, nodes []*api.Node) bool {
	for other := range v.ProcessesOfApp(p.App) {
		hosts := func(n *api.Node) bool { return n.ID == other.Node && n.Eligible() }
		if other.Leaving() && slices.ContainsFunc(nodes, hosts) {
			return true
		}
	}
	return false
}

// volumeNode returns the node with the volumes that the one-offs of a service get.
func volumeNode(v *state.View, app api.AppName, spec *api.ServiceSpec) (*api.Node, bool) {
	for _, r := range v.RecordedVolumes(spec.HomeIn(app)) {
		if spec.LendsVolumes() && r.Slot == api.LentSlot {
			return v.Node(r.Current.Node)
		}
	}
	return nil, false
}

// queuedOn reports whether a node runs work that is ahead of a process and ends by itself. Only builds overtake each
// other by design. Other newer work does not count, or a frequent timer would keep every wait alive.
func queuedOn(v *state.View, p *api.Process, n *api.Node) bool {
	if !n.Eligible() || p.Kind != api.KindBuild && p.Ask.Memory > n.Capacity.Memory {
		return false
	}
	for other := range v.TransientOn(n.ID) {
		if other.Kind != api.KindStandby && (other.Kind == api.KindBuild || !other.Created.After(p.Created)) {
			return true
		}
	}
	return false
}

// grows reports whether the rack may add a node to a pool, or is adding one.
func grows(v *state.View, pool api.PoolName) bool {
	fleet, ok := v.Fleet(pool)
	if !ok || fleet.Manual {
		return false
	}
	return waiting.CanGrow(pools.Pool{Pool: api.Pool{Name: pool}, Growth: &fleet.Growth}, v.Nodes())
}
