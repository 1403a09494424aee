package scheduler

import (
	"cmp"
	"slices"

	"slipway/api"
	"slipway/internal/room"
)

// If no node has room for a process in full, default sizes count by measured use: see package room.

// ledger knows by how much the processes of each node count for less than their sizes. It reads the processes of a
// node only when a search needs that, so it costs nearly nothing while the rack has room.
type ledger struct {
	slack map[int32]slack           // of the processes in the state, by node
	read  map[api.ServiceKey]sizing // what slack was computed from

	notes   []placement // of the current plan, not yet in planned
	planned map[int32]plannedOn
	// overcommits means that the current plan places something that does not fit in full.
	overcommits bool
}

// sizing is the part of a service that decides what its processes count for.
type sizing struct {
	measured api.MemoryUse
	defaults api.Defaults
}

type placement struct {
	node    int32
	process *api.Process
}

// plannedOn is what the current plan has reserved on a node.
type plannedOn struct {
	processes []*api.Process
	slack
}

// slack is by how much some processes count for less than their sizes.
type slack struct {
	amount api.Amount
	// guessed means that a copy among them has not been measured yet.
	guessed bool
}

func (k *slack) add(s State, p *api.Process) {
	k.amount = k.amount.Add(p.Ask.Sub(room.Counted(s, p)))
	if size := sizingOf(s, p.Key()); size.measured.Copy == 0 && size.defaults.Memory() && room.IsCopy(p) {
		k.guessed = k.guessed || room.DefaultsOf(s, p).Memory()
	}
}

func sizingOf(s State, k api.ServiceKey) sizing {
	if svc, ok := s.Service(k); ok {
		return sizing{svc.Measured, room.Overridden(api.DefaultsBoth, svc.Override)}
	}
	return sizing{}
}

// note records for whom the plan has just reserved room. If p is nil, the reservation counts in full.
func (l *ledger) note(i int32, p *api.Process) {
	if p != nil {
		l.notes = append(l.notes, placement{i, p})
	}
}

// dropPlan forgets the last plan.
func (l *ledger) dropPlan() {
	l.notes, l.planned, l.overcommits = l.notes[:0], nil, false
}

// plannedOn returns what the current plan has reserved on a node.
func (l *ledger) plannedOn(s State, i int32) plannedOn {
	if l.planned == nil {
		l.planned = map[int32]plannedOn{}
	}
	for _, n := range l.notes {
		on := l.planned[n.node]
		on.processes = append(on.processes, n.process)
		on.add(s, n.process)
		l.planned[n.node] = on
	}
	l.notes = l.notes[:0]
	return l.planned[i]
}

// remeasure makes the ledger forget the nodes of services whose measured use or overrides have changed.
func (c *Cluster) remeasure(s State, services []api.ServiceKey) {
	for _, k := range services {
		if was, read := c.ledger.read[k]; read && was != sizingOf(s, k) {
			delete(c.ledger.read, k)
			for p := range s.ProcessesOf(k) {
				delete(c.ledger.slack, c.index[p.Node])
			}
		}
	}
}

// freeByUse returns what is free on a node if default sizes count by measured use. It may be negative.
func (c *Cluster) freeByUse(s State, i int32) api.Amount {
	slack, known := c.ledger.slack[i]
	if !known {
		for p := range s.ProcessesOn(c.ids[i]) {
			slack.add(s, p)
			if _, read := c.ledger.read[p.Key()]; !read {
				c.ledger.read[p.Key()] = sizingOf(s, p.Key())
			}
		}
		c.ledger.slack[i] = slack
	}
	return c.table[i].free.Add(slack.amount).Add(c.ledger.plannedOn(s, i).amount)
}

// occupants returns the processes of a node, with those for which the plan has reserved room.
func (c *Cluster) occupants(s State, i int32) []*api.Process {
	return append(slices.Collect(s.ProcessesOn(c.ids[i])), c.ledger.plannedOn(s, i).processes...)
}

// byUse is what a search knows once it has found no node with room in full.
type byUse struct {
	allowed bool
	need    api.Amount
	heaps   [][]int32 // by bucket: the nodes that have room, best first; nil until they are needed
}

// countsByUse reports whether the search may overcommit a node. It does not while a new node could take the process.
func (s *search) countsByUse() bool {
	if s.use == nil {
		s.use = &byUse{}
		if q := s.q; q.process != nil && q.state.Overcommits() {
			s.use.allowed = q.volumeNode != "" || q.spec.Agent || q.bound || !q.state.CanGrow(s.sh.pool)
			s.use.need = room.Counted(q.state, q.process)
		}
	}
	return s.use.allowed
}

// needOn returns what the process needs on a node. Builds are not measured and give way to everything else, so they
// count in full only against each other.
func (s *search) needOn(i int32) api.Amount {
	if !s.q.compiles {
		return s.use.need
	}
	need := s.q.ask
	for _, p := range s.c.occupants(s.q.state, i) {
		if p.Kind == api.KindBuild {
			need = need.Add(p.Ask.Sub(room.Counted(s.q.state, p)))
		}
	}
	return need
}

// lacksOnlyRoom reports whether a node could take the process if it were larger and its disk were not nearly full.
func (s *search) lacksOnlyRoom(i int32) bool {
	id, status := s.c.ids[i], s.c.table[i].status
	returns := s.q.returns && id == cmp.Or(s.q.volumeNode, s.q.home) && (status == draining || status == cordoned)
	if status != ready && !returns || s.q.volumeNode != "" && s.q.volumeNode != id {
		return false
	}
	s.q.byUse = true
	defer func() { s.q.byUse = false }()
	return s.sh.classResultOf(s.c, i).why == candidate && !s.sh.lacksAddress(s.c, i) && !s.shuns(i) &&
		s.sh.checkGrant(s.c, i) == (refusal{}) && s.serviceRefusal(i) == (refusal{})
}

// fitsByUse reports whether a node can take the process if default sizes count by measured use.
func (s *search) fitsByUse(i int32) bool {
	return s.countsByUse() && s.lacksOnlyRoom(i) && !s.minds(i) &&
		s.needOn(i).Fits(room.Positive(s.c.freeByUse(s.q.state, i)))
}

// fitsByUseWithout reports whether a node has room by measured use after some processes have ended.
func (s *search) fitsByUseWithout(i int32, gone []*api.Process) bool {
	if !s.countsByUse() {
		return false
	}
	free := s.c.freeByUse(s.q.state, i)
	for _, p := range gone {
		free = free.Add(room.Counted(s.q.state, p))
	}
	return s.needOn(i).Fits(room.Positive(free))
}

// roomier orders nodes that would be overcommitted. The usual preferences hold, but whatever the strategy of the pool
// is, the node with the most free memory comes first.
func (s *search) roomier(a, b int32) bool {
	if s.c.table[a].sick != s.c.table[b].sick {
		return s.c.table[b].sick
	}
	level := func(i int32) int64 {
		if s.level == nil {
			return 0
		}
		return s.level[s.sh.nodeResults[i].bucket]
	}
	points := func(i int32) int64 { return int64(s.sh.classResultOf(s.c, i).affinity) - s.c.penalty(i) }
	free := func(i int32) api.Bytes { return s.c.freeByUse(s.q.state, i).Memory }
	return cmp.Or(cmp.Compare(level(a), level(b)), cmp.Compare(points(b), points(a)), cmp.Compare(free(b), free(a)),
		cmp.Compare(s.c.ids[a], s.c.ids[b])) < 0
}

// nextByUse returns the best node that has room by measured use, and reserves that room.
func (s *search) nextByUse(salt int) (int32, *api.Grant, bool) {
	if !s.countsByUse() {
		return 0, nil, false
	}
	heaps, best := s.heapsByUse(), int32(-1)
	for b := range heaps {
		for len(heaps[b]) > 0 && !s.fitsByUse(heaps[b][0]) {
			heaps[b] = pop(heaps[b], s.roomier)
		}
		if len(heaps[b]) > 0 && (best < 0 || s.roomier(heaps[b][0], best)) {
			best = heaps[b][0]
		}
	}
	if best < 0 {
		return 0, nil, false
	}
	grant := s.overcommit(best, salt)
	sink(heaps[s.sh.nodeResults[best].bucket], 0, s.roomier)
	return best, grant, true
}

func (s *search) heapsByUse() [][]int32 {
	if s.use.heaps == nil {
		s.use.heaps = make([][]int32, len(s.sh.buckets))
		for _, i := range s.c.inOrder() {
			if b := s.sh.nodeResults[i].bucket; s.fitsByUse(i) {
				s.use.heaps[b] = push(s.use.heaps[b], i, s.roomier)
			}
		}
	}
	return s.use.heaps
}

// overcommit places the process on a node that has no room for it in full.
func (s *search) overcommit(i int32, salt int) *api.Grant {
	s.c.ledger.overcommits = true
	s.mark(i)
	s.sh.leave(s.c, i)
	grant := s.place(i, salt)
	for b := range s.level {
		s.level[b] = s.levelOf(b)
	}
	return grant
}

// amounts returns what the process needs on a node and what is free there, as a refusal should state them.
func (s *search) amounts(i int32) (need, free api.Amount) {
	if s.sh.ask.Fits(s.c.table[i].free) || !s.countsByUse() {
		return s.sh.ask, s.c.table[i].free
	}
	need, free = s.needOn(i), s.c.freeByUse(s.q.state, i)
	if s.q.compiles { // show what other builds count for as taken, not as needed
		need, free = s.q.ask, free.Sub(need.Sub(s.q.ask))
	}
	return need, room.Positive(free)
}

// isShort reports whether the shape excludes a node because the sizes do not fit in full.
func (sh *shape) isShort(i int32) bool {
	why := sh.nodeResults[i].why
	return why >= 0 && sh.causes[why].kind == notEnough
}

// shortage returns why a node without room in full does not take the process; zero if it does by measured use.
func (s *search) shortage(i int32) refusal {
	need, free := s.amounts(i)
	switch what := short(free, need); {
	case what != "":
		return refusal{notEnough, what}
	case s.fitsByUse(i):
		return refusal{}
	case s.sh.lacksAddress(s.c, i):
		return noAddress
	case s.minds(i):
		return diskFull
	case s.shuns(i):
		return refusal{lastChoice, s.c.sick[i]}
	}
	return cmp.Or(s.sh.checkGrant(s.c, i), s.serviceRefusal(i))
}

// refuseShort counts a node without room in full among the reasons.
func (s *search) refuseShort(r *reasons, i int32) {
	if no := s.shortage(i); no != (refusal{}) {
		need, free := s.amounts(i)
		r.ask = need
		s.guesses = s.guesses || s.countsByUse() && (s.c.ledger.slack[i].guessed || s.c.ledger.planned[i].guessed)
		r.refuse(no, free)
	}
}
