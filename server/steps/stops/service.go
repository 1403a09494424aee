package stops

import (
	"maps"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// SuccessorMax is how long a copy that is still starting counts as a successor that is worth waiting for.
const SuccessorMax = 10 * time.Minute

// service counts the copies of one service, without those that the gate has let stop.
type service struct {
	// active and target are how many copies the app's current release wants, and the one that it is moving to.
	active, target int
	// minimum is how many copies must stay in service.
	minimum int

	// live counts all copies that have not ended, whether they start, serve or leave.
	live int
	// inService counts the copies on nodes that answer which serve, or which have served and could do so again.
	inService int
	// serving counts those of them that are ready or merely busy.
	serving int
	// ready counts those that are ready and hold their slot.
	ready int
	// replacing counts the copies that are missing because their successors are not ready yet. Copies that are missing
	// for another reason, such as a lack of capacity, are not among them, because waiting would not bring them back.
	replacing int
	// awaited is until when a successor that is starting is worth waiting for; zero if there is none.
	awaited time.Time

	releases map[api.ReleaseID]*release
}

// release counts the copies of one release of a service. A copy that moves can only be replaced by one of its own
// release, because the others may have no clients yet, as in a blue-green deployment.
type release struct {
	wanted int
	// inService and ready are as in service.
	inService, ready int
	// displaced counts the copies on nodes that answer which run without a slot.
	displaced int
	// standIns counts the displaced copies that have to stay.
	standIns int
}

// of returns the counts of a release.
func (s *service) of(id api.ReleaseID) *release {
	if s.releases[id] == nil {
		s.releases[id] = &release{}
	}
	return s.releases[id]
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
	s := &service{releases: map[api.ReleaseID]*release{}}
	g.services[key] = s
	if svc, ok := g.v.Service(key); ok {
		for _, w := range svc.Want {
			s.of(w.Release).wanted = w.Count
		}
	}
	if a, ok := g.v.App(key.App); ok {
		target := g.v.TargetRelease(a)
		s.active, s.target = g.wanted(key, a.Release), g.wanted(key, target)
		s.minimum = minimumOf(g.v, key, target, min(s.active, s.target))
	}
	g.count(s, key)
	return s
}

func (g *Gate) count(s *service, key api.ServiceKey) {
	vacant, served := map[slot]bool{}, map[slot]bool{}
	for q := range g.v.ProcessesOf(key) {
		at := slot{q.Release, q.Slot}
		switch {
		case q.Kind != api.KindService:
		case !q.Live():
			if q.Failed() {
				vacant[at] = true
			}
		case g.v.Silent(q):
			s.live++
		case q.InService() && !g.stopped[q.ID]:
			s.live++
			s.add(g.v, q, 1)
			served[at] = true
		case q.Desired != api.DesiredRun || g.stopped[q.ID]:
			s.live++
			vacant[at] = true
		default:
			s.live++
			if until := g.in.Past(q.Created).Add(SuccessorMax); g.in.Now.Before(until) {
				s.awaited = steps.Later(s.awaited, until)
				vacant[at] = true
			}
		}
	}
	maps.DeleteFunc(vacant, func(at slot, _ bool) bool { return served[at] })
	s.replacing = min(len(vacant), s.lacking())
}

// wanted returns how many copies of a service a release wants.
func (g *Gate) wanted(key api.ServiceKey, release api.ReleaseID) int {
	spec, ok := g.v.Spec(release, key.Service)
	if !ok {
		return 0
	}
	return steps.Wanted(g.v, key.App, spec).Count
}

// minimumOf returns how many of a service's n copies must stay in service. Fewer than n are enough only if successors
// cannot start first, because the manifest forbids that or no node has room.
func minimumOf(v *state.View, key api.ServiceKey, release api.ReleaseID, n int) int {
	svc, inForce := v.Service(key)
	spec, described := v.Spec(release, key.Service)
	if !inForce || !described {
		return 0
	}
	if a := AllowanceOf(svc.AsUsed(spec), n); a.Surge == 0 || svc.Waiting != "" {
		n -= a.Missing
	}
	planned := 0
	for _, w := range svc.Want {
		planned += w.Count
	}
	return min(n, planned)
}

// add counts a copy that is in service, or with n = -1 takes it out of the counts.
func (s *service) add(v *state.View, q *api.Process, n int) {
	r := s.of(q.Release)
	s.inService += n
	r.inService += n
	if q.Ready || steps.Busy(v, q) {
		s.serving += n
	}
	if !q.HoldsSlot() {
		r.displaced += n
	} else if q.Ready {
		s.ready += n
		r.ready += n
	}
}

// remove notes that a copy stops.
func (s *service) remove(v *state.View, q *api.Process) {
	if q.InService() && !v.Silent(q) {
		s.add(v, q, -1)
		s.replacing = min(s.replacing+1, s.lacking())
	}
}

// lacking returns how many more copies should be in service. During a deployment, the larger count applies.
func (s *service) lacking() int { return max(0, max(s.active, s.target)-s.inService) }
