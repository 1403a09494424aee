package sim

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"slipway/agent"
	"slipway/api"
	"slipway/internal/lease"
	"slipway/raftstore/state"
	"slipway/server/dispatch"
)

// heartbeat is the interval between heartbeats of simulated agents.
const heartbeat = 2 * time.Second

// node is one simulated machine with its agent and router.
type node struct {
	w           *World
	id          api.NodeID
	boot        int
	up          bool
	incarnation int // changes when the agent restarts or the machine goes away
	skew        time.Duration
	full        bool        // the disk is full: nothing can be pulled or created
	hung        bool        // the engine starts nothing
	renewed     time.Time   // when it last asked for a lease that it got
	view        *state.View // from which it has its names
	procs       map[api.ProcessID]*proc
	images      map[api.ReleaseID]bool
	table       map[api.ProcessID]bool // targets that the router serves
	acked       uint64
	drains      map[api.ProcessID]time.Time // when the requests in flight end

	// The stream to the leader. One message is in flight at a time; later ones are merged until it is answered.
	server     *Server
	session    int // changes with every connection
	sending    bool
	registered bool
	attachment *dispatch.Attachment // nil until the leader has accepted the stream
	outbox     map[api.ProcessID]api.ProcessStatus
	ackDue     bool
	seen       uint64 // index of the newest view that was pushed
	pushDue    bool
	missed     bool // a view has not arrived, and TCP sends it again
	beating    bool
}

// proc is a process on a node.
type proc struct {
	a      api.Assignment
	l      agent.Local
	acting agent.Action
	sent   api.ProcessStatus // the last status that was queued
	// generation is that of its volumes.
	generation int32
	leased     bool
}

// now is the node's clock.
func (n *node) now() time.Time { return n.w.Now.Add(n.skew) }

// later schedules an event, which is dropped if the agent restarts or the machine goes down before it.
func (n *node) later(d time.Duration, do func()) {
	epoch := n.incarnation
	n.w.after(d, func() {
		if n.up && n.incarnation == epoch {
			n.w.whenAwake(string(n.id), do)
		}
	})
}

// start boots the machine.
func (n *node) start() {
	n.up, n.incarnation = true, n.incarnation+1
	n.procs, n.images = map[api.ProcessID]*proc{}, map[api.ReleaseID]bool{}
	n.table, n.drains, n.acked = map[api.ProcessID]bool{}, map[api.ProcessID]time.Time{}, 0
	n.startAgent()
}

// startAgent starts the agent: it connects to the leader and begins its heartbeats.
func (n *node) startAgent() {
	n.beating = false
	n.connect(n.w.Leader())
	n.beat()
}

// kill cuts the power. After reboot nothing runs.
func (n *node) kill() {
	n.w.note("node %s loses power", n.id)
	n.up, n.incarnation = false, n.incarnation+1
}

func (n *node) reboot() {
	n.w.note("node %s boots", n.id)
	n.boot++
	n.start()
}

// restartAgent crashes only the agent: processes keep running, actions in progress are lost.
func (n *node) restartAgent() {
	n.w.note("agent of %s restarts", n.id)
	n.incarnation++
	for _, p := range n.procs {
		p.acting = agent.ActNone
	}
	n.startAgent()
	for _, id := range slices.Sorted(maps.Keys(n.procs)) {
		if p := n.procs[id]; p.l.Task && p.l.Exit == nil {
			n.scheduleBehaviour(p)
		}
	}
}

// connect opens a stream to a leader: the agent registers and reports all its processes again.
func (n *node) connect(s *Server) {
	if !n.up || s == nil {
		return
	}
	n.server, n.session, n.sending, n.registered, n.ackDue, n.seen = s, n.session+1, false, false, true, 0
	n.attachment, n.outbox = nil, map[api.ProcessID]api.ProcessStatus{}
	for id, p := range n.procs {
		p.sent = p.l.Status
		n.outbox[id] = p.l.Status
	}
	n.flush()
}

// beat sends a heartbeat, and looks for a leader if the stream has broken.
func (n *node) beat() {
	if n.beating {
		return
	}
	n.beating = true
	n.later(heartbeat, func() { n.beating = false; n.beat() })
	n.enforceLease()
	s, sent := n.server, n.w.Now
	if s == nil || !s.up || s.role != leader {
		n.connect(n.w.Leader())
		return
	}
	n.w.send(string(n.id), s.name, func() {
		if !s.up || s.role != leader {
			return
		}
		s.heartbeats[n.id] = s.now()
		if v, ok := s.state.View().Node(n.id); ok && v.Status != api.NodeReady {
			session := n.session
			n.w.send(s.name, string(n.id), func() {
				if n.up && n.session == session {
					n.connect(s)
				}
			})
		} else if n.w.linked(s.name, string(n.id)) {
			n.renewed = laterOf(n.renewed, sent)
		}
		if n.missed {
			n.pull(s)
		}
	})
}

// flush sends what is queued. A message without an answer is sent again, together with what was queued since.
func (n *node) flush() {
	if !n.up || n.sending || n.server == nil {
		return
	}
	commands := n.queuedCommands()
	if len(commands) == 0 {
		return
	}
	n.sending = true
	session, s, statuses, acks := n.session, n.server, n.outbox, n.ackDue
	n.outbox, n.ackDue = map[api.ProcessID]api.ProcessStatus{}, false
	answered, before := false, s.state.View()
	answer := func(ok bool, _ []state.Result) {
		if answered || !n.up || n.session != session {
			return
		}
		answered, n.sending = true, false
		if ok {
			if !n.registered {
				n.attach(s, before)
			}
			n.pull(s)
		} else {
			n.requeue(statuses, acks)
			n.later(200*time.Millisecond, n.reconnect)
			return
		}
		n.flush()
	}
	n.w.send(string(n.id), s.name, func() { s.request(string(n.id), "node/"+string(n.id), "", commands, answer) })
	n.later(retryAfter, func() {
		if !answered && n.session == session {
			answered, n.sending = true, false
			n.requeue(statuses, acks)
			n.reconnect()
		}
	})
}

// reconnect connects to the leader if it has changed, and sends what is queued in any case.
func (n *node) reconnect() {
	if s := n.w.Leader(); s != nil && s != n.server {
		n.connect(s)
		return
	}
	n.flush()
}

// requeue queues what was not delivered, unless there is something newer.
func (n *node) requeue(statuses map[api.ProcessID]api.ProcessStatus, acks bool) {
	for id, s := range statuses {
		if _, newer := n.outbox[id]; !newer {
			n.outbox[id] = s
		}
	}
	n.ackDue = n.ackDue || acks
}

// queuedCommands returns the commands for what is queued.
func (n *node) queuedCommands() []state.Command {
	var out []state.Command
	if !n.registered {
		out = append(out, state.RegisterNode{Node: api.Node{
			ID: n.id, Name: string(n.id), BootID: fmt.Sprint(n.boot), Router: true,
			Labels:     map[string]string{"zone": "z" + string(n.id[len(n.id)-1:])},
			Attributes: map[string]string{api.AttributeLevel: api.CurrentLevel.String()},
			Capacity:   api.Amount{CPU: 4000, Memory: 8 * api.GiB},
		}})
	}
	if len(n.outbox) > 0 {
		out = append(out, state.Reporting(n.id, n.outbox))
	}
	if n.ackDue {
		out = append(out, state.AckRoutes{Node: n.id, Version: n.acked, Draining: slices.Sorted(maps.Keys(n.drains))})
	}
	return out
}

// pushed makes the node pull the leader's newest view, after the delay of a message. Several pushes within that time
// are one.
func (n *node) pushed(s *Server) {
	if n.up && n.server == s && !n.pushDue {
		n.pushDue = true
		session := n.session
		n.w.after(time.Millisecond, func() {
			n.pushDue = false
			if n.session == session {
				n.pull(s)
			}
		})
	}
}

// attach begins the session of a node that has registered. The real leader sends from documents that lag behind its
// state. The simulator assumes the worst: they are still from before the registration, and only the leader's own rule
// keeps them from the node.
func (n *node) attach(s *Server, lagging *state.View) {
	n.registered = true
	a, err := dispatch.NewAttachment(s.state.View(), n.id)
	if err != nil {
		return // it registers again after its next heartbeat
	}
	n.attachment = &a
	if a.MaySend(lagging) {
		n.receive(lagging)
	}
}

// pull sends the leader's view to the node.
func (n *node) pull(s *Server) {
	session, a, v := n.session, n.attachment, s.state.View()
	if known, ok := v.Node(n.id); ok && known.Status != api.NodeReady {
		return // its session has ended
	}
	n.missed = true
	n.w.send(s.name, string(n.id), func() {
		if n.up && n.session == session && a != nil && a.MaySend(v) && v.Index() >= n.seen {
			n.receive(v)
		}
	})
}

// receive takes a view that has arrived from the leader.
func (n *node) receive(v *state.View) {
	n.seen, n.view, n.missed = v.Index(), v, false
	n.sync(v)
}

// sync applies the newest assignments and routes.
func (n *node) sync(v *state.View) {
	named := map[api.ProcessID]bool{}
	for p := range v.ProcessesOn(n.id) {
		named[p.ID] = true
		mine := n.procs[p.ID]
		if mine == nil {
			mine = &proc{generation: max(1, p.Generation)}
			n.procs[p.ID] = mine
		}
		mine.a = api.Assignment{Process: p.ID, App: p.App, Service: p.Service, Kind: p.Kind, Slot: p.Slot, Release: p.Release,
			Desired: p.Desired, Ask: p.Ask, Run: p.Run}
		mine.a.Exclusive, mine.leased = v.Exclusive(p), v.NeedsLease(p)
		if spec, ok := v.Spec(p.Release, p.Service); ok {
			mine.a.Spec = *spec
		} else if j, ok := v.Job(p.Job()); ok {
			mine.a.Spec = j.Runs
		}
	}
	n.route(v)
	for _, id := range slices.Sorted(maps.Keys(n.procs)) {
		if p := n.procs[id]; p != nil {
			p.l.Unwanted = !named[id]
			n.step(p)
		}
	}
}

// route replaces the route table and acknowledges it. Requests to removed targets last a while longer.
func (n *node) route(v *state.View) {
	if v.RoutesVersion() == n.acked {
		return
	}
	next := n.w.targets(v)
	for id := range n.table {
		if p, ok := v.Process(id); ok && !next[id] {
			if d := n.w.apps[p.Release].Drain; d > 0 {
				n.drains[id] = n.w.Now.Add(d)
				n.later(d, n.ack)
			}
		}
	}
	n.table, n.acked = next, v.RoutesVersion()
	n.ack()
}

func (n *node) ack() {
	for id, until := range n.drains {
		if !until.After(n.w.Now) {
			delete(n.drains, id)
		}
	}
	n.ackDue = true
	n.flush()
}

// step calls the real agent.Next for one process and begins the action that it returns.
func (n *node) step(p *proc) {
	n.noteAlone(p)
	act, next, wake := agent.Next(&p.a, p.l, n.now())
	p.l = next
	n.report(p)
	switch {
	case act == agent.ActForget:
		delete(n.procs, p.a.Process)
		return
	case act != agent.ActNone && p.acting == agent.ActNone:
		n.begin(p, act)
	}
	if !wake.IsZero() {
		id := p.a.Process
		n.later(max(time.Millisecond, wake.Sub(n.now())), func() { n.stepAgain(id) })
	}
}

// noteAlone records for a process that has ended whether the node can tell a leader.
func (n *node) noteAlone(p *proc) {
	s := n.server
	switch {
	case p.l.Exit == nil, n.w.passive, s != nil && s.up && s.role == leader && n.w.linked(string(n.id), s.name):
		p.l.Unanswered = time.Time{}
	case p.l.Unanswered.IsZero():
		p.l.Unanswered = n.now()
	}
}

// stepAgain calls step if the process still exists.
func (n *node) stepAgain(id api.ProcessID) {
	if p := n.procs[id]; p != nil {
		n.step(p)
	}
}

func (n *node) report(p *proc) {
	if !reflect.DeepEqual(&p.l.Status, &p.sent) {
		p.sent = p.l.Status
		n.outbox[p.a.Process] = p.l.Status
		n.flush()
	}
}

// begin executes an action. How long it takes depends on the behaviour of the release.
func (n *node) begin(p *proc, act agent.Action) {
	p.acting = act
	if act == agent.ActTerm {
		n.w.checkDrained(p)
	}
	b := n.w.behaviour(&p.a)
	unleased := p.leased && n.w.Now.Sub(n.renewed) >= lease.Duration
	if act == agent.ActCreate && (n.sharesData(p) || n.hung) || act == agent.ActStart && unleased {
		p.acting = agent.ActNone
		id := p.a.Process
		n.later(100*time.Millisecond, func() { n.stepAgain(id) }) // as the real engine does
		return
	}
	took := 20 * time.Millisecond
	if act == agent.ActPull && !n.images[p.a.Release] {
		took = b.Pull
	}
	id := p.a.Process
	n.later(max(took, time.Millisecond), func() {
		if p := n.procs[id]; p != nil && p.acting == act {
			p.acting = agent.ActNone
			n.done(p, act, b)
			n.step(p)
		}
	})
}

// sharesData reports whether another process still holds the data of this one.
func (n *node) sharesData(p *proc) bool {
	if p.data() == "" {
		return false
	}
	for _, q := range n.procs {
		if q != p && q.data() == p.data() && q.l.Container && !q.l.Clean {
			return true
		}
	}
	return false
}

// done records the result of an action.
func (n *node) done(p *proc, act agent.Action, b Behaviour) {
	switch act {
	case agent.ActPull, agent.ActCreate:
		if n.full {
			p.l.Failures, p.l.Failed, p.l.FailedAt, p.l.Error = p.l.Failures+1, act, n.now(), "no space left on device"
			return
		}
	}
	switch act {
	case agent.ActPull:
		if b.ImageMissing {
			p.l.Failures, p.l.Failed, p.l.FailedAt, p.l.Error, p.l.Fatal = 1, act, n.now(), "pull image: not found", true
			return
		}
		p.l.Image, n.images[p.a.Release] = true, true
	case agent.ActCreate:
		p.l.Container, p.l.Status.Addr = true, "10.88.0.9"
	case agent.ActStart:
		p.l.Task, p.l.Status.Started = true, n.now()
		n.w.checkData(n, p)
		n.w.checkExclusive(p)
		if p.a.Kind == api.KindTask {
			n.countStart(p.a.Run)
		}
		n.scheduleBehaviour(p)
	case agent.ActTerm:
		p.l.TermAt = n.now()
		if p.a.Kind == api.KindTask {
			n.exit(p, time.Second, 0)
		} else {
			n.exit(p, b.ExitDelay, 143)
		}
	case agent.ActKill:
		p.l.KillAt = n.now()
		n.exit(p, time.Millisecond, 137)
	case agent.ActRestart:
		p.l = agent.Restarted(p.l, n.now())
	case agent.ActClean:
		p.l.Clean = true
	}
}

// scheduleBehaviour lets a started process become healthy, or crash.
func (n *node) scheduleBehaviour(p *proc) {
	if p.a.Spec.Copies > 1 {
		return // the model of Postgres does that, see postgres_test.go
	}
	b := n.w.behaviour(&p.a)
	if p.a.Kind == api.KindTask {
		n.runTask(p)
		return
	}
	if p.a.Run != nil && p.a.Run.Hook != "" {
		n.exit(p, hookDuration, 0)
		return
	}
	if p.a.Kind == api.KindTimer {
		n.exit(p, timerDuration(p.a.Run.Timer), 0)
		return
	}
	id := p.a.Process
	set := func(after time.Duration, f func(*proc)) {
		n.later(after, func() {
			if p := n.procs[id]; p != nil && p.runs() {
				f(p)
				n.step(p)
			}
		})
	}
	if !b.NeverHealthy && (p.l.Status.Healthy.IsZero() || p.l.Restarting) {
		set(b.Boot, func(p *proc) { p.l.Status.Health, p.l.Status.Healthy = api.HealthHealthy, n.now() })
	}
	if b.NeverHealthy {
		set(b.Boot+p.a.Spec.Health.Grace+15*time.Second, func(p *proc) { p.l.Status.Health = api.HealthUnhealthy })
	}
	if b.UnhealthyAfter > 0 {
		set(b.UnhealthyAfter, func(p *proc) { p.l.Status.Health = api.HealthUnhealthy })
	}
	if b.Flap > 0 {
		n.flap(p, b.Flap)
	}
	if b.Crash > 0 {
		set(b.Crash, func(p *proc) { p.l.Exit = &agent.Exit{Code: 1, At: n.now()} })
	}
}

// flap keeps changing the health of a process.
func (n *node) flap(p *proc, every time.Duration) {
	id := p.a.Process
	n.later(every, func() {
		p := n.procs[id]
		if p == nil || p.l.Exit != nil {
			return
		}
		if p.l.Status.Health == api.HealthHealthy {
			p.l.Status.Health = api.HealthUnhealthy
		} else {
			p.l.Status.Health = api.HealthHealthy
		}
		n.step(p)
		n.flap(p, every)
	})
}

func (n *node) exit(p *proc, after time.Duration, code int) {
	id := p.a.Process
	n.later(max(after, time.Millisecond), func() {
		if p := n.procs[id]; p != nil && p.l.Exit == nil {
			p.l.Exit = &agent.Exit{Code: code, At: n.now()}
			n.step(p)
		}
	})
}
