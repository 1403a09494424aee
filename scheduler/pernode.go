package scheduler

import (
	"slices"

	"slipway/api"
)

// perNode starts or stops copies of a service with one copy per node until it has the wanted number. Nodes without
// any copy of the service come first, so that a rollout with a maximum of 100 % fills the nodes that it has just
// emptied.
func (r *run) perNode(d *diff, spec *api.ServiceSpec, w api.Want, waiting *reasons) {
	c := r.cluster
	running := d.running(w.Release)
	kept := r.stopExtra(d, spec, running, w)
	missing := w.Count - len(kept)
	if missing <= 0 {
		return
	}
	held := r.holdBackOnNodes(d, spec, w.Release, kept, missing, waiting)
	missing -= len(held)
	q := d.request(r.state, spec, w.Release)
	q.volumeNode = "" // each node has its own volumes
	sh := c.shapeOf(r.state, spec, q.ask)
	has, others := map[api.NodeID]bool{}, map[api.NodeID]int{}
	for _, id := range q.own {
		has[id] = true
	}
	for _, id := range q.others {
		others[id]++
	}
	why := newReasons(q.ask)
	nodes := newSearch(c, sh, q)
	defer nodes.done()
	for _, i := range c.emptiest(sh, others) {
		n := c.nodes[i]
		if missing <= 0 {
			return
		}
		if has[n.ID] || held[n.ID] {
			continue
		}
		if sh.isShort(i) && !nodes.fitsByUse(i) && !r.succeedsOn(d, nodes, i) {
			nodes.refuseShort(why, i)
			continue
		}
		if no := sh.nodeResults[i].why; no >= 0 && !sh.suitsButForDisk(i) && !sh.isShort(i) {
			why.refuse(sh.causes[no], c.table[i].free)
			continue
		}
		slot := d.slotOn(n.ID, w.Release, kept)
		h := d.historyOf(w.Release, slot)
		missing--
		c.ledger.overcommits = c.ledger.overcommits || sh.isShort(i)
		nodes.mark(i)
		cp := r.copy(slot, n.ID, h, nodes.place(i, slot))
		kept = append(kept, &api.Process{ID: cp.ID, Slot: slot, Node: n.ID})
		r.place(d.svc.Key, w.Release, q.ask, cp, 0)
		d.occupy(w.Release, slot, n.ID)
	}
	if missing > 0 {
		why.advice = nodes.advice(why)
		waiting.merge(why, missing)
	}
}

// holdBackOnNodes keeps up to limit copies that are in back-off waiting on their nodes, and returns those nodes. It
// ignores how full a node is, because the same plan may still put another release there.
func (r *run) holdBackOnNodes(
	d *diff, spec *api.ServiceSpec, release api.ReleaseID, kept []*api.Process, limit int, waiting *reasons,
) map[api.NodeID]bool {
	d.readAllHistory()
	var slots []int
	for k, h := range d.history {
		if k.release == release && r.in.Now.Before(retryAt(h, r.in.Now)) {
			slots = append(slots, k.slot)
		}
	}
	slices.Sort(slots)
	has, held := map[api.NodeID]bool{}, map[api.NodeID]bool{}
	for _, p := range kept {
		has[p.Node] = true
	}
	for _, slot := range slots {
		h := d.historyOf(release, slot)
		n, ok := r.state.Node(h.last.Node)
		if len(held) == limit || !ok || has[n.ID] || held[n.ID] || !n.Eligible() || !spec.Suits(n) {
			continue
		}
		held[n.ID] = true
		r.holdBack(slot, retryAt(h, r.in.Now), h, waiting)
		d.occupy(release, slot, n.ID)
	}
	return held
}

// stopExtra stops copies on nodes that no longer match, second copies on a node, and surplus copies. It returns the
// others.
func (r *run) stopExtra(d *diff, spec *api.ServiceSpec, running []*api.Process, w api.Want) []*api.Process {
	var kept []*api.Process
	has := map[api.NodeID]bool{}
	oldestFirst(running)
	for _, p := range running {
		n, ok := r.state.Node(p.Node)
		second := has[p.Node]
		switch {
		case !ok || !spec.Suits(n):
			r.stop(p, api.StopPlacement, "its node does not match the service any more")
		case second:
			r.stop(p, api.StopPlacement, "its node has a copy already")
		default:
			has[p.Node] = true
			kept = append(kept, p)
		}
	}
	surplus := d.surplus(r.state, spec, kept, w.Count)
	for _, p := range surplus {
		r.stop(p, d.surplusCause(spec, w, p), tooMany(w.Count, w.Release, len(kept)))
	}
	return slices.DeleteFunc(kept, func(p *api.Process) bool { return slices.Contains(surplus, p) })
}

// emptiest returns the nodes, sorted by their number of copies of other releases. Those without room in full come last.
func (c *Cluster) emptiest(sh *shape, others map[api.NodeID]int) []int32 {
	nodes := slices.Clone(c.inOrder())
	slices.SortStableFunc(nodes, func(a, b int32) int { return others[c.ids[a]] - others[c.ids[b]] })
	short := slices.DeleteFunc(slices.Clone(nodes), func(i int32) bool { return !sh.isShort(i) })
	return append(slices.DeleteFunc(nodes, sh.isShort), short...)
}

// slotOn returns the slot that the node had before, or the lowest one that no node has had.
func (d *diff) slotOn(node api.NodeID, release api.ReleaseID, kept []*api.Process) int {
	d.readAllHistory()
	taken := map[int]bool{}
	for _, p := range kept {
		taken[p.Slot] = true
	}
	had := 0
	others := map[int]bool{}
	for k, h := range d.history {
		if k.release != release || taken[k.slot] {
			continue
		}
		others[k.slot] = true
		if h.last.Node == node && (had == 0 || k.slot < had) {
			had = k.slot
		}
	}
	if had > 0 {
		return had
	}
	slot := 1
	for taken[slot] || others[slot] {
		slot++
	}
	return slot
}
