package scheduler

import (
	"cmp"
	"slices"

	"slipway/api"
)

// crowding says how little a copy adds to the spread of its service. onNode counts the more valuable copies on its
// node, and level those with its values of the spread attributes, weighted as in search.levelOf.
type crowding struct {
	copy   *api.Process
	worth  int
	level  int64
	onNode int
}

// byCrowding orders copies from the one that would be missed least: first by their worth, then from the fullest zone
// and node, then by the highest slot. However many are taken from the front, the rest stay spread.
func (d *diff) byCrowding(s State, spec *api.ServiceSpec, copies []*api.Process) []crowding {
	all := make([]crowding, len(copies))
	for i, p := range copies {
		all[i] = crowding{copy: p, worth: d.worth(spec, p)}
	}
	valuableFirst := func(a, b crowding) int {
		return cmp.Or(cmp.Compare(b.worth, a.worth), cmp.Compare(a.level, b.level), cmp.Compare(a.onNode, b.onNode),
			cmp.Compare(a.copy.Slot, b.copy.Slot), cmp.Compare(a.copy.ID, b.copy.ID))
	}
	slices.SortFunc(all, valuableFirst)
	onNode := map[api.NodeID]int{}
	for i := range all {
		all[i].onNode = onNode[all[i].copy.Node]
		onNode[all[i].copy.Node]++
	}
	slices.SortFunc(all, valuableFirst)
	for _, spread := range spec.Spreads {
		seen := map[string]int64{}
		for i := range all {
			if n, ok := s.Node(all[i].copy.Node); ok {
				value, _ := n.Attribute(spread.Attribute)
				all[i].level += int64(max(1, spread.Weight)) * (seen[value] * 10_000 / share(spread, value))
				seen[value]++
			}
		}
	}
	slices.SortFunc(all, valuableFirst)
	slices.Reverse(all)
	return all
}

// leaves reports whether a running copy is about to be replaced, so that it does not count towards the spread of its
// successors. It does count if the service limits its copies per node or per zone.
func (d *diff) leaves(spec *api.ServiceSpec, p *api.Process) bool {
	limits := func(c api.Constraint) bool {
		return c.Operator == api.DistinctHosts || c.Operator == api.DistinctProperty
	}
	return d.restarting && p.Created.Before(d.svc.RestartAt) && !spec.Agent &&
		!slices.ContainsFunc(spec.Constraints, limits)
}

// searchWithout starts a search for the successors of some copies of one release.
func (c *Cluster) searchWithout(s State, d *diff, spec *api.ServiceSpec, copies ...*api.Process) *search {
	without := *d
	without.live = slices.DeleteFunc(slices.Clone(d.live), func(p *api.Process) bool { return slices.Contains(copies, p) })
	q := without.request(s, spec, copies[0].Release)
	for _, p := range copies {
		q.others = append(q.others, p.Node)
	}
	q.barred = func(id api.NodeID) string {
		if n, ok := s.Node(id); ok && n.Conditions.With(api.NodeEffectAvoid) != nil {
			return "sick"
		}
		return ""
	}
	return newSearch(c, c.shapeOf(s, spec, q.ask), q)
}

// Placeable returns those of some copies of one service and release whose successors fit on healthy nodes. Their room
// stays reserved until the next call of Schedule or Reset.
func (c *Cluster) Placeable(s State, copies []*api.Process) []*api.Process {
	svc, inForce := s.Service(copies[0].Key())
	spec, described := s.Spec(copies[0].Release, copies[0].Service)
	if !inForce || !described {
		return nil
	}
	nodes := c.searchWithout(s, compare(s, svc, nil), spec, copies...)
	defer nodes.done()
	for i, p := range copies {
		if _, _, ok := nodes.next(p.Slot); !ok {
			return copies[:i]
		}
	}
	return copies
}

// Reset frees the room that earlier calls have reserved.
func (c *Cluster) Reset(s State) { c.dropReservations(s) }

// Crowded returns a copy whose successor would improve the spread of a release, and the node that this would get. Each
// such move makes the spread strictly better, so copies never go back and forth. p is nil if there is none.
func (c *Cluster) Crowded(s State, svc *api.Service, release api.ReleaseID) (p *api.Process, to api.NodeID) {
	spec, ok := s.Spec(release, svc.Key.Service)
	d := compare(s, svc, nil)
	running := d.running(release)
	if !ok || len(running) < 2 {
		return nil, ""
	}
	all := d.byCrowding(s, spec, running)
	onFullestNode := slices.MaxFunc(all, func(a, b crowding) int { return cmp.Compare(a.onNode, b.onNode) })
	for _, p := range slices.Compact([]*api.Process{all[0].copy, onFullestNode.copy}) {
		nodes := c.searchWithout(s, d, spec, p)
		to = nodes.emptierThan(p.Node)
		nodes.done()
		if to != "" {
			return p, to
		}
	}
	return nil, ""
}

// emptierThan returns the node for the next copy if its zone, or else the node itself, has fewer copies than another.
func (s *search) emptierThan(node api.NodeID) api.NodeID {
	from, known := s.c.index[node]
	bucket, best, found := s.choose()
	if !known || !found {
		return ""
	}
	zones := 0
	if s.level != nil {
		zones = cmp.Compare(s.level[bucket], s.level[s.sh.nodeResults[from].bucket])
	}
	if cmp.Or(zones, cmp.Compare(s.c.marks[best.node].own, s.c.marks[from].own)) >= 0 {
		return ""
	}
	return s.c.ids[best.node]
}
