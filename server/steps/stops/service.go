package stops

import (
	"maps"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// service counts the copies of one service, without those that the gate has let stop.
type service struct {
	// active and target are how many copies the app's current release wants, and the one that it is moving to.
	active, target int
	// inService counts the copies that serve, or that have served and could do so again.
	inService int
	// ready counts those of them that are ready, hold their slot and are on a node that answers.
	ready int
	// standIns counts the displaced copies that have to stay.
	standIns int
	// replacing counts the copies that are missing because their successors are not ready yet.
	replacing int
}

type slot struct {
	release api.ReleaseID
	number  int
}

// service returns the counts of a service. It makes them only when an optional stop needs them.
func (g *Gate) service(key api.ServiceKey) *service {
	if s := g.services[key]; s != nil {
		return s
	}
	s := &service{}
	g.services[key] = s
	if a, ok := g.v.App(key.App); ok {
		s.active, s.target = g.wanted(key, a.Release), g.wanted(key, g.v.TargetRelease(a))
	}
	vacant, served := map[slot]bool{}, map[slot]bool{}
	for q := range g.v.ProcessesOf(key) {
		if q.Kind != api.KindService {
			continue
		}
		if q.InService() {
			s.inService++
			served[slot{q.Release, q.Slot}] = true
		}
		if isReady(g.v, q) {
			s.ready++
		}
		runs := q.Desired == api.DesiredRun && q.Observed.State == api.StateRunning
		if !runs && q.FailsLiveness() || q.Failed() {
			vacant[slot{q.Release, q.Slot}] = true
		}
	}
	maps.DeleteFunc(vacant, func(at slot, _ bool) bool { return served[at] })
	// Copies that are missing for another reason, such as a lack of capacity, hold up no turn.
	s.replacing = min(len(vacant), max(0, max(s.active, s.target)-s.inService))
	return s
}

// wanted returns how many copies of a service a release wants.
func (g *Gate) wanted(key api.ServiceKey, release api.ReleaseID) int {
	spec, ok := g.v.Spec(release, key.Service)
	if !ok {
		return 0
	}
	return steps.Wanted(g.v, key.App, spec).Count
}

// remove takes a copy that stops out of the counts.
func (s *service) remove(_ *state.View, q *api.Process) {
	if q.InService() && q.FailsLiveness() {
		s.inService--
		s.replacing++
	}
}

func isReady(v *state.View, q *api.Process) bool { return q.HoldsSlot() && q.Ready && !v.Silent(q) }
