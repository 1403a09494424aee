package scheduler

import (
	"slices"

	"slipway/api"
	"slipway/internal/room"
)

// A service keeps the room that it has. The successor of a copy may take that copy's place on a node that is full even
// by measured use: after the copy has ended, or beside it if it must serve until the successor is ready.

// nextAsSuccessor returns the node of a copy that the new one in a slot replaces.
func (r *run) nextAsSuccessor(d *diff, nodes *search, slot int, h slotHistory) (int32, *api.Grant, bool) {
	if !r.state.Overcommits() {
		return 0, nil, false
	}
	old := h.last
	if old == nil || !old.Failed() {
		old = d.lastIn(slot)
	}
	if old != nil && r.leavesRoom(d, nodes.q, old) {
		if i, ok := r.canSucceed(nodes, old); ok && (!nodes.minds(i) || !old.Observed.Started.IsZero()) {
			return i, nodes.overcommit(i, slot), true
		}
	}
	r.awaitGrowth(nodes)
	tried := map[api.NodeID]bool{}
	for _, old := range d.live {
		if old.ID == "" || !old.HoldsSlot() || !d.outdated(old, nodes.q) || tried[old.Node] || !nodes.countsByUse() {
			continue
		}
		tried[old.Node] = true
		if i, ok := r.canSucceed(nodes, old); ok && !nodes.minds(i) && r.mayReplace(nodes, i) {
			return i, nodes.overcommit(i, slot), true
		}
	}
	return 0, nil, false
}

// succeedsOn is nextAsSuccessor for a service with one copy per node. It reserves nothing.
func (r *run) succeedsOn(d *diff, nodes *search, i int32) bool {
	return r.state.Overcommits() && slices.ContainsFunc(d.all, func(old *api.Process) bool {
		if old.Node != r.cluster.ids[i] {
			return false
		}
		_, ok := r.canSucceed(nodes, old)
		return ok && (!old.Live() || r.mayReplace(nodes, i))
	})
}

// lastIn returns the newest copy of any release in a slot; nil for none.
func (d *diff) lastIn(slot int) *api.Process {
	if d.last == nil {
		d.last = map[int]*api.Process{}
		oldestFirst(d.all)
		for _, p := range d.all {
			d.last[p.Slot] = p
		}
	}
	if d.last[slot] == nil && d.alive == 0 { // a restart may have moved the only copy to another slot
		return d.predecessor(slotHistory{})
	}
	return d.last[slot]
}

// outdated reports whether the copies of a request replace a copy.
func (d *diff) outdated(p *api.Process, q *request) bool {
	return p.Release != q.process.Release || p.ID != "" && p.Created.Before(d.svc.RestartAt)
}

// leavesRoom reports whether a copy has ended and left its room to its successor. One that was evicted, or stopped
// because fewer were wanted, has given it up.
func (r *run) leavesRoom(d *diff, q *request, old *api.Process) bool {
	n, known := r.state.Node(old.Node)
	switch {
	case old.Live() || !known:
		return false
	case old.Desired == api.DesiredRun || old.Failed():
		return true
	case q.spec.Stateful():
		return true
	case slices.ContainsFunc(d.live, func(p *api.Process) bool { return d.outdated(p, q) }):
		return false // the successor takes its turn beside that copy
	}
	rebooted := old.Created.Before(n.Since) && !old.DrainSince.After(n.Since)
	return rebooted || keepsData(q.spec) || q.spec.Singleton || d.outdated(old, q)
}

// canSucceed returns the node of a copy, and whether the successor may take its place: the written sizes have grown
// by no more than is free, and the node has room for the written sizes of all its copies.
func (r *run) canSucceed(nodes *search, old *api.Process) (int32, bool) {
	c, p := r.cluster, nodes.q.process
	i, known := c.index[old.Node]
	if !known || !nodes.lacksOnlyRoom(i) {
		return 0, false
	}
	inherited := room.Counted(r.state, old)
	free := c.freeByUse(r.state, i)
	if !old.Live() {
		free = free.Sub(inherited)
	}
	if !room.Written(p.Ask, room.DefaultsOf(r.state, p)).Fits(inherited.Add(room.Positive(free))) {
		return 0, false
	}
	others := c.occupants(r.state, i)
	return i, room.Allows(r.state, c.nodes[i], others, p, mustSurge) &&
		room.Allows(r.state, c.nodes[i], others, p, room.MayBeSurging) // as Apply checks it
}

// mayReplace reports whether it is the turn of a replacement on a node: no other service there is being replaced by a
// copy that is not ready yet. A service never passes its own replacement.
func (r *run) mayReplace(nodes *search, i int32) bool {
	all := r.cluster.occupants(r.state, i)
	for _, p := range all {
		if p.Kind != api.KindService || p.Ready || p.Desired != api.DesiredRun {
			continue
		}
		replaces := slices.ContainsFunc(all, func(old *api.Process) bool {
			return old.Kind == api.KindService && old.Key() == p.Key() && (p.ID == "" || old.Created.Before(p.Created)) &&
				differ(r.state, old, p)
		})
		if replaces && (p.Key() == nodes.q.key || p.Attempt == 0 && r.keepsTurn(p)) {
			nodes.behind = "deployment or restart"
			r.wakeAt(r.in.Now.Add(replacementCheck))
			return false
		}
	}
	return true
}

// replacementCheck is how often a replacement looks whether it is its turn. The start of another service's copy does
// not cause a new plan for it.
const replacementCheck = turnMax / 4

// differ reports whether a deployment or a restart lies between two copies of a service. A planned copy has no ID.
func differ(s room.State, a, b *api.Process) bool {
	svc, ok := s.Service(a.Key())
	restarts := func(p *api.Process) bool { return ok && p.ID != "" && p.Created.Before(svc.RestartAt) }
	return a.Release != b.Release || restarts(a) != restarts(b)
}

// mustSurge is true of a service that is being replaced, and whose deployment.minimum lets no old copy stop first.
func mustSurge(s room.State, copies []*api.Process) bool {
	last := copies[len(copies)-1]
	svc, active := s.Service(last.Key())
	spec, described := s.Spec(last.Release, last.Service)
	return active && described && svc.Scaled(spec.Scale).Count*(100-spec.Minimum) < 100 &&
		slices.ContainsFunc(copies, func(p *api.Process) bool { return differ(s, p, last) })
}
