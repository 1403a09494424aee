package scheduler

import "slipway/api"

// lentNode returns the node with the volumes that a one-off, timer or hook gets; "" if no node has them yet. Then the
// process creates them where it is placed, and the copies of its service follow it.
func (r *run) lentNode(k api.ServiceKey, spec *api.ServiceSpec) api.NodeID {
	lent := func(slot int) bool { return !spec.Stateful() || slot == api.LentSlot }
	for slot, node := range volumeNodes(r.state, k, spec) {
		if lent(slot) {
			return node
		}
	}
	for _, g := range r.plan.Place {
		for _, c := range g.Copies {
			if g.Key == k && lent(c.Slot) {
				return c.Node
			}
		}
	}
	return r.settled[spec.HomeIn(k.App)]
}

// borrowers returns the one-offs, timers and hooks of a service, oldest first.
func borrowers(s State, k api.ServiceKey) []*api.Process {
	var all []*api.Process
	for p := range s.ProcessesOf(k) {
		if p.Kind == api.KindRun || p.Kind == api.KindTimer || isTask(p) {
			all = append(all, p)
		}
	}
	oldestFirst(all)
	return all
}
