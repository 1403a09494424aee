package sim

import (
	"maps"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
	"slipway/server/steps/standbys"
)

// directory is the data directory of a copy of Postgres. Its WAL is a list of different numbers.
type directory struct {
	wal     []int
	standby bool
	// astray means that its WAL has gone another way. It stays connected, and asks for the same part again and again.
	astray bool
	// The settings, which are those of a revision.
	revision         uint64
	sync             []int32
	source           api.ProcessID
	strict, refusing bool
	// timeline rises with each promotion.
	timeline uint64
}

// postgres is a server that runs.
type postgres struct {
	*directory
	id      api.ProcessID
	node    *node
	proc    *proc
	joining bool
	// senders has what each connected standby has flushed, and waiting the commits that are not acknowledged yet.
	senders map[int32]int
	waiting []int // their positions
	streams bool
	// stopped means that its postmaster takes no connections. crowded means that only the rack gets one.
	stopped, crowded bool
}

// diskFault is what is wrong with the disk of a node.
type diskFault string

const (
	frozen diskFault = "frozen"
	slow   diskFault = "slow"
	full   diskFault = "full"
)

// ledger is a model of a database with standbys, of its clients, and of the loops of the leaders. The step is the real one.
type ledger struct {
	w           *World
	tickEvery   time.Duration
	directories map[int32]*directory
	servers     map[api.ProcessID]*postgres
	leaders     map[*Server]*leaderLoop
	// clients has the server to which the client on each node is connected. slow has the nodes whose standbys lag.
	clients map[*node]api.ProcessID
	slow    map[*node]bool
	disks   map[*node]diskFault
	// strict means that no commit may be acknowledged without a standby.
	strict  bool
	records int
	// acked has the records that were acknowledged; the last of them was at position ackedAt.
	acked   []int
	ackedAt int
}

type leaderLoop struct {
	term     uint64
	watch    standbys.Watch
	proposed time.Time // when the command was proposed that has no result yet
}

var ledgerKey = api.ServiceKey{App: "ledger", Service: "resource-db"}

const ledgerTick = 50 * time.Millisecond

func (l *ledger) tick() {
	l.w.after(l.tickEvery, l.tick)
	l.boot()
	all := slices.Sorted(maps.Keys(l.servers))
	for _, id := range all {
		l.stream(l.servers[id])
	}
	for _, n := range l.w.nodes {
		l.write(n)
	}
	for _, id := range all {
		l.acknowledge(l.servers[id])
	}
	for _, s := range l.w.servers {
		l.decide(s)
	}
}

func recordOf(v *state.View) *api.VolumeRecord {
	for _, r := range v.RecordedVolumes(ledgerKey) {
		return r
	}
	return nil
}

// boot follows the processes of the nodes.
func (l *ledger) boot() {
	maps.DeleteFunc(l.servers, func(id api.ProcessID, s *postgres) bool {
		return !s.node.up || s.node.procs[id] != s.proc || s.proc.l.Exit != nil
	})
	for _, n := range l.w.nodes {
		for _, id := range slices.Sorted(maps.Keys(n.procs)) {
			if p := n.procs[id]; n.up && p != nil && p.a.Spec.Resource != "" && p.runs() && l.servers[id] == nil {
				l.start(n, p)
			}
		}
	}
}

func (l *ledger) start(n *node, p *proc) {
	if l.directories[p.generation] == nil {
		l.directories[p.generation] = &directory{timeline: 1}
		if r := recordOf(l.w.State.View()); r != nil && r.Move != nil && !r.Move.Switch && r.Move.Into.Number == p.generation {
			moved := *l.directories[r.Older[0].Number] // it had no standby, so its files were copied
			moved.wal = slices.Clone(moved.wal)
			l.directories[p.generation] = &moved
		}
	}
	s := &postgres{directory: l.directories[p.generation], id: p.a.Process, node: n, proc: p, senders: map[int32]int{}}
	l.servers[s.id] = s
	if p.a.Kind == api.KindStandby {
		known := recordOf(l.w.State.View()).Standby(p.generation)
		s.joining = known == nil || known.Joining()
		if !s.joining && !s.standby {
			l.w.fail("standby %d has the data of a primary", p.generation)
		}
	}
	if !s.joining {
		s.accept()
	}
}

func (s *postgres) accept() {
	s.joining, s.proc.l.Status.Health, s.proc.l.Status.Healthy = false, api.HealthHealthy, s.node.now()
	s.node.step(s.proc)
}

func (l *ledger) reaches(a, b *node) bool { return !l.w.net.cut[[2]string{string(a.id), string(b.id)}] }

func isPrefix(a, b []int) bool {
	return len(a) <= len(b) && (len(a) == 0 || a[len(a)-1] == b[len(a)-1])
}

// stream lets a standby receive WAL.
func (l *ledger) stream(s *postgres) {
	for _, other := range l.servers {
		delete(other.senders, s.proc.generation)
	}
	from := l.servers[s.source]
	s.streams = s.standby && !s.joining && from != nil && !from.joining && l.reaches(s.node, from.node) &&
		isPrefix(s.wal, from.wal)
	if !s.streams {
		return
	}
	if s.astray {
		from.senders[s.proc.generation] = l.w.pick(2)
		return
	}
	more := from.wal[len(s.wal):]
	s.timeline = from.timeline
	if disk := l.disks[s.node]; disk == frozen || disk == full {
		more = nil
	} else if l.slow[s.node] || disk == slow {
		more = more[:min(len(more), l.w.pick(8)/7)]
	} else if l.w.pick(3) == 0 {
		more = nil
	}
	s.wal = append(s.wal, more...)
	from.senders[s.proc.generation] = len(s.wal)
}

// write lets the client on a node commit. It keeps its connection as long as that works, whatever the name says.
func (l *ledger) write(n *node) {
	s := l.servers[l.clients[n]]
	if s == nil && n.up && n.server != nil && n.server.up && l.reachesServer(n) {
		for p := range n.server.state.View().LiveOf(ledgerKey) {
			if found := l.servers[p.ID]; state.Endpoint(p) != "" && found != nil && !found.stopped && !found.crowded {
				l.clients[n] = p.ID
			}
		}
	}
	if s == nil || !n.up || s.standby || !l.reaches(n, s.node) || len(s.waiting) > 8 || l.w.pick(2) == 0 {
		return
	}
	if disk := l.disks[s.node]; s.refusing || disk == frozen || disk == full || disk == slow && l.w.pick(100) > 0 {
		return
	}
	l.append(s)
	s.waiting = append(s.waiting, len(s.wal))
}

func (l *ledger) reachesServer(n *node) bool {
	return !l.w.net.cut[[2]string{n.server.name, string(n.id)}]
}

func (l *ledger) append(s *postgres) {
	l.records++
	s.wal = append(s.wal, l.records)
}

// acknowledge answers the commits that a standby has. A primary that does so must have every commit that was ever
// acknowledged. That covers both invariants: none is lost, and of two primaries, one lacks a commit of the other.
func (l *ledger) acknowledge(s *postgres) {
	for len(s.waiting) > 0 {
		at := s.waiting[0]
		confirmed := slices.ContainsFunc(s.sync, func(number int32) bool { return s.senders[number] >= at })
		if !confirmed && (len(s.sync) > 0 || s.strict) {
			return
		}
		if !confirmed && l.strict {
			l.w.fail("%s on %s is strict, and acknowledges a commit alone", s.id, s.node.id)
		}
		if !l.hasAll(s.directory) {
			l.w.fail("%s on %s acknowledges a commit, and lacks one that was acknowledged before", s.id, s.node.id)
		}
		if s.waiting = s.waiting[1:]; at > l.ackedAt {
			l.acked, l.ackedAt = append(l.acked, s.wal[at-1]), at
		}
	}
}

func (l *ledger) hasAll(d *directory) bool {
	return l.ackedAt == 0 || len(d.wal) >= l.ackedAt && d.wal[l.ackedAt-1] == l.acked[len(l.acked)-1]
}

// checkSafe: what the rack calls safe is safe.
func (l *ledger) checkSafe() {
	r := recordOf(l.w.State.View())
	if r != nil && r.Replication != nil && r.Replication.Safe && !slices.ContainsFunc(r.Standbys, func(s api.Standby) bool {
		return s.Counts() && l.hasAll(l.directories[s.Number])
	}) {
		l.w.fail("the database is called safe, and no standby that counts has every acknowledged commit")
	}
}

// decide takes a step for a server that believes that it leads.
func (l *ledger) decide(s *Server) {
	l.checkSafe()
	if !s.up || s.role != leader || s.since.IsZero() {
		delete(l.leaders, s)
		return
	}
	if l.leaders[s] == nil || l.leaders[s].term != s.term {
		l.leaders[s] = &leaderLoop{term: s.term}
	}
	loop, v := l.leaders[s], s.state.View()
	r := recordOf(v)
	if r == nil || l.w.Now.Sub(loop.proposed) < retryAfter {
		return
	}
	next := loop.watch.Step(v, r, steps.Input{Now: s.now(), IDs: api.NewIDs(l.w.rand.Uint64()), Leader: s.since})
	for _, o := range next.Orders {
		l.send(s, loop, o)
	}
	if next.Command != nil {
		loop.proposed = l.w.Now
		s.propose(steps.Entries([]state.Command{next.Command}, s.now()), func([]state.Result) { loop.proposed = time.Time{} })
	}
}

// send sends an order. Now and then it takes so long that the leader has given up, and given others.
func (l *ledger) send(s *Server, loop *leaderLoop, o standbys.Order) {
	answered, node := false, string(o.Process.Node)
	answer := func(a standbys.Answer) {
		if !answered {
			answered = true
			loop.watch.Answered(o, a, s.now())
		}
	}
	took, patience := time.Duration(l.w.pick(100))*time.Millisecond, 3*time.Second
	if o.Kind == standbys.Write || o.Kind == standbys.Examine {
		took, patience = took+l.writeTime(o), time.Minute
	}
	s.later(patience, func() { answer(standbys.Answer{Problem: "no answer"}) })
	if l.w.faulty && l.w.pick(30) == 0 {
		took = time.Duration(l.w.pick(20_000)) * time.Millisecond
	}
	l.w.send(s.name, node, func() {
		l.w.after(took, func() {
			a := l.carryOut(o)
			l.w.send(node, s.name, func() { answer(a) })
		})
	})
}

// writeTime returns how long a Write or an Examine takes.
func (l *ledger) writeTime(o standbys.Order) time.Duration {
	switch disk := l.disks[l.w.byID[o.Process.Node]]; {
	case disk == frozen:
		return time.Minute
	case disk == slow:
		return 8 * time.Second
	case o.Kind == standbys.Examine && l.faultOf(o.Primary.ID, l.w.byID[o.Process.Node]) == standbys.Silent:
		return standbys.WriteMax
	}
	return 0
}

// faultOf returns what a standby on a node finds when it examines a primary.
func (l *ledger) faultOf(id api.ProcessID, from *node) standbys.Fault {
	switch s := l.servers[id]; {
	case s == nil || s.stopped || !l.reaches(from, s.node) || l.disks[s.node] == frozen || l.disks[s.node] == slow:
		return standbys.Silent
	case l.disks[s.node] == full:
		return standbys.Unwritable
	}
	return standbys.NoFault
}

// carryOut does what the scripts do.
func (l *ledger) carryOut(o standbys.Order) (a standbys.Answer) {
	l.boot()
	s := l.servers[o.Process.ID]
	switch {
	case s == nil || s.joining != (o.Kind == standbys.Join):
		a.Problem = "the server does not run"
	case o.Kind == standbys.Join:
		l.join(s, o)
	case o.Kind == standbys.Listen:
		a.Streams = s.streams
	case o.Kind == standbys.Poll:
		for _, number := range slices.Sorted(maps.Keys(s.senders)) {
			a.Senders = append(a.Senders,
				standbys.Sender{Standby: number, Flushed: standbys.Position(s.senders[number]),
					Replayed: standbys.Position(s.senders[number]), Sync: slices.Contains(s.sync, number)})
		}
		a.Obeys, a.Position = slices.Equal(s.sync, o.Sync), standbys.Position(len(s.wal))
	case o.Kind == standbys.Write:
		if l.disks[s.node] == full {
			a.Fault = standbys.Unwritable
		}
	case s.stopped, l.disks[s.node] == frozen, l.disks[s.node] == full, l.disks[s.node] == slow && o.Kind == standbys.Examine:
		a.Problem = "the script has failed"
	case o.Kind == standbys.Checkpoint, o.Kind == standbys.Inherit:
	case o.Kind == standbys.Examine:
		a.Fault = l.faultOf(o.Primary.ID, s.node)
	case o.Kind == standbys.Reach:
		if from := l.servers[o.Primary.ID]; from == nil || !l.reaches(s.node, from.node) {
			a.Problem = "no answer"
		}
	default:
		return l.changeRole(s, o)
	}
	return a
}

// changeRole carries out Lead, Follow and Fence.
func (l *ledger) changeRole(s *postgres, o standbys.Order) (a standbys.Answer) {
	switch leads := o.Kind == standbys.Lead; {
	case leads && s.standby && (o.Revision < s.revision || o.Safe):
		a.Problem, a.WasStandby = api.ProblemForgotten, true
	case !leads && !s.standby:
		a.Problem, a.WasPrimary = "these data are those of a primary", true
	case o.Revision < s.revision:
		a.Problem, a.Newer = "it has newer roles", s.revision
	default:
		if s.take(o); leads && s.standby {
			s.standby, s.timeline = false, s.timeline+1
			l.append(s) // the end of the recovery
		}
		l.stream(s)
		a.Position = standbys.Position(len(s.wal))
	}
	a.Timeline = s.timeline
	return a
}

func (s *postgres) take(o standbys.Order) {
	s.revision, s.sync, s.source, s.strict, s.refusing = o.Revision, o.Sync, "", o.Strict, o.Refusing
	if o.Primary != nil {
		s.source = o.Primary.ID
	}
}

// join clones the primary, or fails.
func (l *ledger) join(s *postgres, o standbys.Order) {
	l.w.after(time.Duration(l.w.pick(3000))*time.Millisecond, func() {
		l.boot()
		switch from := l.servers[o.Primary.ID]; {
		case l.servers[s.id] != s || !s.joining:
		case from == nil || !l.reaches(s.node, from.node) || l.disks[s.node] != "":
			s.node.exit(s.proc, 0, 1)
		default:
			*s.directory = directory{wal: slices.Clone(from.wal), standby: true, timeline: from.timeline}
			s.take(o)
			s.accept()
		}
	})
}
