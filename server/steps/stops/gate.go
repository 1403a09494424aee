package stops

import (
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// Gate grants the stops of one pass. All steps of a pass see the same snapshot, so the gate remembers what it has
// granted: otherwise two steps could each stop a copy, and count on the one that the other stops.
type Gate struct {
	v        *state.View
	in       steps.Input
	services map[api.ServiceKey]*service
	// stopped has the processes whose stop was granted.
	stopped map[api.ProcessID]bool
	// Wake is when a stop that was held back is due although nothing has changed; zero for never.
	Wake time.Time
}

// NewGate returns the gate for a pass.
func NewGate(v *state.View, in steps.Input) *Gate {
	return &Gate{v: v, in: in, services: map[api.ServiceKey]*service{}, stopped: map[api.ProcessID]bool{}}
}

// Grant returns the commands of a step without the stops that have to wait. Earlier commands are considered first.
func (g *Gate) Grant(cmds []state.Command) (granted []state.Command) {
	for _, cmd := range cmds {
		switch c := cmd.(type) {
		case state.StopProcess:
			if !g.stop(c.Process, c.Cause) {
				continue
			}
		case state.DisplaceCopies:
			c.Processes = slices.DeleteFunc(c.Processes, func(id api.ProcessID) bool { return !g.move(id, c.Cause) })
			if len(c.Processes) == 0 {
				continue
			}
			cmd = c
		case state.ApplyPlan:
			c.Stop = slices.DeleteFunc(c.Stop, func(s api.Stop) bool { return !g.stop(s.Process, s.Cause) })
			if len(c.Stop)+len(c.Place)+len(c.Assign)+len(c.Waiting)+len(c.Pending) == 0 {
				continue
			}
			cmd = c
		}
		granted = append(granted, cmd)
	}
	return granted
}

// stop reports whether a process may stop now. If so, it no longer counts for its service.
func (g *Gate) stop(id api.ProcessID, cause api.StopCause) bool {
	q, ok := g.v.Process(id)
	if !ok || q.Kind != api.KindService || q.Desired != api.DesiredRun || g.stopped[id] {
		return true
	}
	if cause == api.StopDrain && !g.releaseSpares(q) {
		return false
	}
	if waits := rules[cause].Waits; waits != ForNothing && !g.spares(q, waits) {
		return false
	}
	g.stopped[id] = true
	if s := g.services[q.Key()]; s != nil {
		s.remove(g.v, q)
	}
	return true
}

// move reports whether a copy may give up its slot. It keeps serving, so only a move that can be put off has to wait.
func (g *Gate) move(id api.ProcessID, cause api.StopCause) bool {
	q, ok := g.v.Process(id)
	switch waits := rules[cause].Waits; {
	case !ok, waits == ForNothing:
		return true
	case waits == ForCalm:
		return g.spares(q, ForCalm)
	}
	r := g.service(q.Key()).of(q.Release)
	if r.displaced >= g.allowance(q).Surge {
		return false
	}
	r.displaced++
	return true
}

// allowance returns the allowance that the release of a copy gives its service.
func (g *Gate) allowance(q *api.Process) Allowance {
	spec, ok := g.v.Spec(q.Release, q.Service)
	if !ok {
		return Allowance{}
	}
	return AllowanceOf(g.v.AsUsed(q.App, spec), g.wanted(q.Key(), q.Release))
}

// releaseSpares reports whether the release of a copy keeps enough copies for its own clients without it.
func (g *Gate) releaseSpares(q *api.Process) bool {
	if !q.Ready && !steps.Busy(g.v, q) || !interchangeable(g.v, q) {
		return true
	}
	r := g.service(q.Key()).of(q.Release)
	return r.inService > r.wanted-g.allowance(q).Missing
}

// spares reports whether the service of a copy can do without it now.
func (g *Gate) spares(q *api.Process, waits Wait) bool {
	s := g.service(q.Key())
	switch waits {
	case ForMinimum:
		return g.keepsMinimum(s, q)
	case ForTurn:
		return g.hasTurn(s, q)
	case ForSuccessor:
		return g.yieldsSlot(q) || s.of(q.Release).hasSuccessor()
	}
	return s.ready == s.live && s.ready >= s.target
}

// keepsMinimum reports whether enough copies stay in service without one. The last copy that serves always stays,
// unless the manifest allows a gap. A copy that fails its check stays only while a successor is starting: it may
// recover sooner than that is ready, but it must not block its own repair.
func (g *Gate) keepsMinimum(s *service, q *api.Process) bool {
	switch {
	case s.minimum == 0, !q.InService(), g.v.Silent(q), !interchangeable(g.v, q):
		return true
	case q.Ready:
		return s.inService > s.minimum && s.serving > 1
	}
	return s.inService > s.minimum || g.reached(s.awaited)
}

// interchangeable reports whether other copies can stand in for one. If not, its successor needs its slot or its node,
// so holding it back would stall the rollout, which stops such copies in a fixed order.
func interchangeable(v *state.View, q *api.Process) bool {
	spec, ok := v.Spec(q.Release, q.Service)
	return ok && !spec.Singleton && !spec.Agent && !spec.Stateful()
}

// yieldsSlot reports whether a copy on a draining node has a ready successor in its own slot. It does not stand in for
// other copies that are missing, because the drain would then wait for them.
func (g *Gate) yieldsSlot(q *api.Process) bool {
	n, known := g.v.Node(q.Node)
	successor, placed := g.v.SlotHolder(q)
	return known && n.Draining && !g.v.Silent(q) &&
		placed && successor.ID != q.ID && successor.Ready && !g.v.Silent(successor) && !g.stopped[successor.ID]
}

// hasSuccessor reports whether a displaced copy is no longer needed. Displaced copies stand in for the ready copies
// that a release lacks, in the order in which they are asked about.
func (r *release) hasSuccessor() bool {
	if r.ready+r.standIns >= r.wanted {
		return true
	}
	r.standIns++
	return false
}

const (
	// Of the copies that fail their liveness check, one in so many is replaced at a time, and at least one. Overload or
	// a database that is down makes all copies fail together, and stopping them all would turn that into an outage.
	oneIn = 4
	// turnMax is how long a successor that does not become ready holds up the next turn. The wait must end, because a
	// copy that hangs may hold a lock that the successor needs.
	turnMax = 5 * time.Minute
)

// hasTurn reports whether a copy that fails its liveness check is the next to be replaced.
func (g *Gate) hasTurn(s *service, q *api.Process) bool {
	if !q.InService() { // it never served, so nothing is lost
		return true
	}
	ahead := s.replacing / max(1, (s.inService+s.replacing)/oneIn)
	due := g.in.Since(g.in.Past(q.Observed.Probe.At), q.ReadyAt).Add(time.Duration(ahead) * turnMax)
	return ahead == 0 || g.reached(due)
}

// reached reports whether a time has come. If not, the leader looks again then.
func (g *Gate) reached(at time.Time) bool {
	if g.in.Now.Before(at) {
		g.Wake = steps.Sooner(g.Wake, at)
		return false
	}
	return true
}
