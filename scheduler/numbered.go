package scheduler

import (
	"cmp"
	"slices"

	"slipway/api"
)

// numbered starts or stops copies until a service with volumes per copy has the wanted number. A new copy 2 gets the
// volumes of the previous copy 2, on the node where they are, after that copy has ended. Copies with the highest slots
// are stopped first.
func (r *run) numbered(d *diff, spec *api.ServiceSpec, w api.Want, waiting *reasons) {
	running := d.running(w.Release)
	slices.SortFunc(running, func(a, b *api.Process) int { return cmp.Compare(b.Slot, a.Slot) })
	for _, p := range running[:max(0, len(running)-w.Count)] {
		r.stop(p, d.surplusCause(spec, w, p), tooMany(w.Count, w.Release, len(running)))
	}
	missing := w.Count - len(running)
	if missing <= 0 {
		return
	}
	held, home := map[int]bool{}, map[int]api.NodeID{}
	for _, p := range d.live {
		held[p.Slot] = held[p.Slot] || !p.Stranded() // the successor of a stranded copy waits for its node
	}
	for slot, node := range volumeNodes(r.state, d.svc.Key, spec) {
		home[slot] = cmp.Or(home[slot], node)
	}
	// Copies that a later release keeps have the count of their own release in spec.
	for slot := 1; slot <= max(w.Count, d.svc.Scaled(spec.Scale).Count) && missing > 0; slot++ {
		if !held[slot] {
			missing--
			r.number(d, spec, w.Release, slot, home[slot], waiting)
		}
	}
	if missing > 0 {
		waiting.restart(missing, "the copy that has the volume has not ended yet")
	}
}

// number places the copy of one slot, on the node with its volumes if there is one.
func (r *run) number(
	d *diff, spec *api.ServiceSpec, release api.ReleaseID, slot int, home api.NodeID, waiting *reasons,
) {
	if why := paused(r.state, d.svc.Key, spec, slot); why != "" {
		waiting.restart(1, why)
		return
	}
	h := d.historyOf(release, slot)
	if at := retryAt(h, r.in.Now); r.in.Now.Before(at) {
		r.holdBack(slot, at, h, waiting)
		return
	}
	if home == "" {
		home = r.state.HandoverNode(d.svc.Key, release, slot)
	}
	q := d.request(r.state, spec, release)
	q.volumeNode, q.returns = home, r.state.Returns(d.svc.Key, home, api.KindService)
	nodes := newSearch(r.cluster, r.cluster.shapeOf(r.state, spec, q.ask), q)
	defer nodes.done()
	i, grant, ok := nodes.next(slot)
	if !ok {
		i, grant, ok = r.nextAsSuccessor(d, nodes, slot, h)
	}
	if !ok {
		why := nodes.why()
		if r.makeRoom(nodes, 1, waiting) > 0 {
			waiting.merge(why, 1)
		}
		return
	}
	r.place(d.svc.Key, release, q.ask, r.copy(slot, r.cluster.ids[i], h, grant), 0)
	d.live = append(d.live, &api.Process{Release: release, Slot: slot, Node: r.cluster.ids[i], Desired: api.DesiredRun})
}
