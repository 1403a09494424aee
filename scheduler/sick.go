package scheduler

import (
	"cmp"
	"slices"

	"slipway/api"
	"slipway/internal/condition"
)

// An unusable node gets no processes. Any other sick node is the last choice, so that a rack without healthy capacity
// still works. Nearly full disks have stricter rules, see disk.go.

// loadConditions notes what the conditions of a node mean for placement.
func (c *Cluster) loadConditions(i int32, n *api.Node) {
	worst := condition.Sick(n)
	c.table[i].diskFull = n.DiskAtLeast(api.DiskNearlyFull)
	c.table[i].sick = worst != nil
	delete(c.sick, i)
	if worst != nil {
		c.sick[i] = "unhealthy (" + condition.Label(worst) + ")"
	}
}

// checkConditions returns why a node that suits in all other ways is avoided, or candidate.
func (sh *shape) checkConditions(c *Cluster, i int32) int32 {
	switch {
	case c.table[i].diskFull:
		return sh.cause(diskFull)
	case c.table[i].sick:
		return sh.cause(refusal{lastChoice, c.sick[i]})
	}
	return candidate
}

// isLastChoice reports whether only a condition that leaves it usable speaks against a node.
func (sh *shape) isLastChoice(i int32) bool {
	why := sh.nodeResults[i].why
	return why >= 0 && sh.causes[why].kind == lastChoice
}

// urgent returns how many wanted copies of a release are missing although no displaced copy serves in their place.
// Only those may go to a sick node: moving a copy there would gain nothing.
func (d *diff) urgent(release api.ReleaseID) (missing int) {
	for _, w := range d.svc.Want {
		if w.Release == release {
			missing = w.Count
		}
	}
	for _, p := range d.live {
		covers := p.Displaced == api.DisplacedMoving && p.Ready && !slices.Contains(d.evacuated, p)
		if p.Release == release && (p.HoldsSlot() || covers) {
			missing--
		}
	}
	return missing
}

// nextSick returns the best of the sick nodes. It is for a search that has found no healthy one.
func (s *search) nextSick(salt int) (int32, *api.Grant, bool) {
	best := int32(-1)
	if len(s.c.sick) == 0 || s.q.urgent <= 0 {
		return 0, nil, false
	}
	for _, i := range s.c.inOrder() {
		if s.isLastResort(i) && s.serviceRefusal(i) == (refusal{}) &&
			(best < 0 || cmp.Or(cmp.Compare(s.sickness(i), s.sickness(best)), s.rating(i, best)) < 0) {
			best = i
		}
	}
	if best < 0 {
		return 0, nil, false
	}
	s.mark(best)
	grant := s.place(best, salt)
	for b := range s.level {
		s.level[b] = s.levelOf(b)
	}
	return best, grant, true
}

// sickness ranks a node that is being evacuated after one that is only avoided.
func (s *search) sickness(i int32) int {
	if s.c.nodes[i].Conditions.With(api.NodeEffectEvacuate) != nil {
		return 1
	}
	return 0
}

// shuns reports whether a node is too sick for the next copy of a request.
func (s *search) shuns(i int32) bool {
	return s.c.table[i].sick && s.q.urgent <= 0 && s.q.volumeNode != s.c.ids[i] && !s.q.spec.Agent
}
