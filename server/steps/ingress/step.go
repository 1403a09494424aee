package ingress

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// drainSlack is how much longer than the drain limit a process gets. At the limit, routers end the remaining requests
// cleanly and report it, but their time starts only when they get the new table.
const drainSlack = 3 * time.Second

// Step handles the apps that changed, or all apps if a router acknowledged something.
func Step(v *state.View, ch state.Changes, in steps.Input) (cmds []state.Command, wake time.Time) {
	if len(ch.Nodes) > 0 {
		ch.All = true
	}
	acks := acknowledged(v)
	var ready state.SetReady
	var moves state.SetDesired
	for _, a := range concerned(v, ch) {
		routes := routesOf(v, a.Name)
		wake = steps.Sooner(wake, hold(v, a, routes, in.Now))
		if !same(routes, v.Routes(a.Name)) {
			cmds = append(cmds, change(v, a.Name, routes))
		}
		p := &pass{v: v, in: in, acks: acks, since: sinceOf(v.Routes(a.Name))}
		for q := range v.ProcessesOfApp(a.Name) {
			if q.Live() {
				p.process(q)
			}
		}
		ready.Ready, ready.Unready = append(ready.Ready, p.ready...), append(ready.Unready, p.unready...)
		moves.Moves = append(moves.Moves, p.moves...)
		wake = steps.Sooner(wake, p.wake)
	}
	return append(cmds, portions(ready, moves)...), wake
}

// perCommand limits the entries of one command, so that it fits in an entry of the log.
const perCommand = 2000

// portions splits the decisions into commands.
func portions(ready state.SetReady, moves state.SetDesired) (cmds []state.Command) {
	for part := range slices.Chunk(ready.Ready, perCommand) {
		cmds = append(cmds, state.SetReady{Ready: part})
	}
	for part := range slices.Chunk(ready.Unready, perCommand) {
		cmds = append(cmds, state.SetReady{Unready: part})
	}
	for part := range slices.Chunk(moves.Moves, perCommand) {
		cmds = append(cmds, state.SetDesired{Moves: part})
	}
	return cmds
}

// routers is what the healthy routers of all ready nodes have acknowledged.
type routers struct {
	// stale is the oldest version among the routers that cannot acknowledge, but may still get requests.
	stale    uint64
	oldest   uint64 // all of them serve this version or a newer one
	draining map[api.ProcessID]bool
	any      bool
}

func acknowledged(v *state.View) routers {
	r := routers{oldest: ^uint64(0), stale: ^uint64(0), draining: map[api.ProcessID]bool{}}
	for n := range v.Nodes() {
		if !n.Router || n.Status == api.NodeDown {
			continue
		}
		if cannotAcknowledge(n) {
			r.stale = min(r.stale, n.RoutesAcked)
			continue
		}
		r.any = true
		r.oldest = min(r.oldest, n.RoutesAcked)
		for _, id := range n.RoutesDraining {
			r.draining[id] = true
		}
	}
	return r
}

// cannotAcknowledge reports whether a node's router gets no new tables, although it may still get requests.
func cannotAcknowledge(n *api.Node) bool {
	return n.Status == api.NodeUnreachable ||
		n.Status != api.NodeDown && (n.Conditions.Of(api.NodeRouter) != nil || n.Outdated())
}

// AwaitedRouter says which router with outdated routes keeps the old copies of a service running, or "" if none does.
func AwaitedRouter(v *state.View, app api.AppName, spec *api.ServiceSpec) string {
	draining := false
	for q := range v.ProcessesOf(api.ServiceKey{App: app, Service: spec.Name}) {
		draining = draining || q.Live() && q.Desired == api.DesiredDrain
	}
	if !draining || !spec.Reached() {
		return ""
	}
	for n := range v.Nodes() {
		if n.Router && cannotAcknowledge(n) && n.RoutesAcked < v.RoutesChanged(app) {
			return fmt.Sprintf("the router on node %s has outdated routes, so old copies keep running for up to %s; "+
				"check that the node's agent is running", cmp.Or(n.Name, string(n.ID)), spec.Drain)
		}
	}
	return ""
}

// pass handles the processes of one app.
type pass struct {
	v              *state.View
	in             steps.Input
	acks           routers
	since          map[api.ProcessID]uint64 // first table version with each target
	ready, unready []api.ProcessID
	moves          []state.DesiredMove
	wake           time.Time
	// lastSpec is from lastRelease. Most processes have the same as the one before them.
	lastRelease api.ReleaseID
	lastSpec    *api.ServiceSpec
	// watches has the results of steps.Watched, which are the same for all copies with one spec.
	watches map[*api.ServiceSpec]time.Duration
}

func (p *pass) watched(q *api.Process, spec *api.ServiceSpec) time.Duration {
	if _, known := p.watches[spec]; !known {
		if p.watches == nil {
			p.watches = map[*api.ServiceSpec]time.Duration{}
		}
		p.watches[spec] = steps.Watched(p.v, q, spec)
	}
	return p.watches[spec]
}

// spec returns the service of a process, as its release describes it.
func (p *pass) spec(q *api.Process) (spec *api.ServiceSpec, ok bool) {
	if p.lastSpec == nil || p.lastRelease != q.Release || p.lastSpec.Name != q.Service {
		p.lastRelease = q.Release
		p.lastSpec, _ = p.v.Spec(q.Release, q.Service)
	}
	return p.lastSpec, p.lastSpec != nil
}

func (p *pass) process(q *api.Process) {
	switch q.Desired {
	case api.DesiredRun:
		is := p.isReady(q)
		if is && !q.Ready {
			p.ready = append(p.ready, q.ID)
		} else if !is && q.Ready {
			p.unready = append(p.unready, q.ID)
		}
	case api.DesiredDrain:
		p.drain(q)
	}
}

// isReady reports whether a process is healthy and, if routers reach it, in a table that every router serves. A ready
// process stays ready while it is healthy and in the table: a new router loads the whole table before its first
// request.
func (p *pass) isReady(q *api.Process) bool {
	if q.Observed.State != api.StateRunning || q.Observed.Health != api.HealthHealthy || q.Held || q.Stranded() ||
		q.Kind == api.KindTask { // nobody asks, and it would be one more command for each
		return false
	}
	if !q.Ready && p.v.Silent(q) { // it may have ended since its last report
		return false
	}
	if q.Kind != api.KindService {
		return true
	}
	spec, ok := p.spec(q)
	if ok && q.ReadyAt.IsZero() && spec.Watched() > 0 && p.watched(q, spec) > 0 {
		// Without a check, the only proof that it works is that it keeps running. The node's clock may be behind, and a new
		// leader may not have heard of its end yet.
		if at := p.in.Since(q.Observed.Started, q.Created).Add(spec.Watched()); p.in.Now.Before(at) {
			p.wake = steps.Sooner(p.wake, at)
			return false
		}
	}
	if ok && !spec.Reached() {
		return true
	}
	since, named := p.since[q.ID]
	return named && (q.Ready || p.acks.any && p.acks.oldest >= since)
}

// drain lets a process stop when no router sends it requests any more.
func (p *pass) drain(q *api.Process) {
	move := state.DesiredMove{Process: q.ID, Desired: api.DesiredStop, Cause: q.Observed.StopCause, Reason: q.Reason}
	if _, named := p.since[q.ID]; named {
		return // the table without it comes next
	}
	spec, ok := p.spec(q)
	if q.Kind != api.KindService || !ok || !spec.Reached() || q.Observed.Healthy.IsZero() {
		p.moves = append(p.moves, move)
		return
	}
	limit := q.DrainSince.Add(spec.Drain)
	drained := !p.acks.any || p.acks.oldest >= p.v.RoutesChanged(q.App) && !p.acks.draining[q.ID]
	// The requests of a copy that hangs would never end.
	drained = drained || q.FailsLiveness() && p.acks.oldest >= p.v.RoutesChanged(q.App)
	// Load balancers need time to notice a router that is left behind. Until then, its table must stay usable.
	drained = drained && p.acks.stale >= p.v.RoutesChanged(q.App)
	if last := limit.Add(drainSlack); !drained && p.in.Now.Before(last) {
		p.wake = steps.Sooner(p.wake, last)
		return
	}
	move.Forced = p.acks.any && !p.in.Now.Before(limit)
	p.moves = append(p.moves, move)
}

func sinceOf(routes []api.Route) map[api.ProcessID]uint64 {
	m := map[api.ProcessID]uint64{}
	for _, r := range routes {
		for _, t := range r.Targets {
			m[t.Process] = t.Since
		}
	}
	return m
}
