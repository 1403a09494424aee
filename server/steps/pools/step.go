package pools

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/pools"
	"slipway/raftstore/state"
)

// How long things may take.
const (
	askAgain  = 2 * time.Minute  // until a machine that was asked for is listed, or one that was given back is not
	joinMax   = 15 * time.Minute // at least, for one phase until a machine is ready
	downMax   = 10 * time.Minute // until a machine whose node is down is given back
	unlisted  = time.Minute      // the same if its provider does not list it any more
	manyMax   = time.Hour        // the same if many nodes are down; they are then replaced one at a time
	growAfter = 10 * time.Second // a shorter lack of room passes by itself, such as in a deployment
	settle    = 10 * time.Second // from the last process to the end of a machine, for connections through its router
	retryMin  = 5 * time.Minute  // until another machine is asked for after one was given up; it doubles each time
	retryMax  = 30 * time.Minute
	// servesMax is how long a drained machine waits for a load balancer. AWS ends open connections after an hour at most.
	servesMax = 70 * time.Minute
)

// Input is what the step cannot read from the state.
type Input struct {
	Now time.Time
	IDs *api.IDs
	// Leader is when this server became the leader, or when its clock was changed. Waits start again then.
	Leader time.Time
	// List is what the provider listed last; nil if it is not known.
	List *List
	// Missing returns how many copies would have no place in the pool. The scheduler answers.
	Missing func(Trial) (int, error)
	// Tasks is the room that the admitted tasks of jobs lack in the pool.
	Tasks []Room
	// Serves reports whether a node may still have connections from a load balancer; nil if there is none.
	Serves func(api.NodeID) bool
}

// List is an answer of the provider.
type List struct {
	Began    time.Time          // when it was asked
	Machines map[api.NodeID]int // how often it names each
}

// Trial is a pool with other nodes than it has.
type Trial struct {
	Pool api.PoolName
	// Add nodes join that are like Like, and those in Without are drained.
	Add     int
	Like    *api.Node
	Without []api.NodeID
	// Rooms are needed in addition to what the services want.
	Rooms []Room
}

// Room is room for some processes.
type Room struct {
	Ask api.Amount
	// For is what the processes run as, if not every node can take them; otherwise nil.
	For   *api.ServiceSpec
	Count int
}

// Call is what to ask the provider for.
type Call string

// The calls about one machine.
const (
	Add    Call = "add"
	Remove Call = "remove"
)

// Act moves a machine to another phase. When that is applied, Call is to be made, if there is one.
type Act struct {
	Move state.MoveMachine
	Call Call
}

// Plan is what to do now.
type Plan struct {
	Acts []Act
	// Backups are to be begun, because the machines of their volumes are about to go.
	Backups []state.BeginVolumeBackup
	// Next says in a sentence what happens next, and why.
	Next string
}

// step is the state of one decision.
type step struct {
	Input
	v    *state.View
	f    *state.Fleet
	plan Plan
	// kept has the answers of keptData; nil until one is needed.
	kept map[api.NodeID]string
	// backingUp says which backup a drained machine waits for, as the end of a sentence.
	backingUp string
}

// Step decides about one pool. If it returns acts, it is to be called again when they are applied.
func Step(v *state.View, f *state.Fleet, in Input) Plan {
	s := &step{Input: in, v: v, f: f}
	if f.Manual {
		return Plan{Next: "nothing: operators add and remove its nodes"}
	}
	if in.List == nil || in.List.Began.Before(in.Leader) {
		return Plan{Next: "waits until its provider lists its machines" + cmp.Or(prefixed(": ", f.Problem), "")}
	}
	if id := s.contradicted(); id != "" {
		return Plan{Next: fmt.Sprintf("nothing: its provider does not list %s, which answers; check what its list returns",
			id)}
	}
	for i := range f.Machines {
		s.advance(&f.Machines[i].Machine)
	}
	s.adopt()
	if len(s.plan.Acts) > 0 {
		return s.plan
	}
	s.size()
	return s.plan
}

func prefixed(prefix, text string) string {
	if text == "" {
		return ""
	}
	return prefix + text
}

// move adds an act.
func (s *step) move(m *pools.Machine, to pools.Phase, call Call, format string, args ...any) {
	s.plan.Acts = append(s.plan.Acts, Act{Call: call, Move: state.MoveMachine{
		Pool: s.f.Pool, Machine: m.ID, From: m.Phase, To: to, Reason: fmt.Sprintf(format, args...),
	}})
}

// since returns how long ago something was, at most as long as this server has been the leader.
func (s *step) since(t time.Time) time.Duration {
	if t.Before(s.Leader) {
		t = s.Leader
	}
	return s.Now.Sub(t)
}

// contradicted returns a machine that works although the provider does not list it. Its list is then as good as none.
func (s *step) contradicted() api.NodeID {
	for _, m := range s.f.Machines {
		n, ok := s.v.Node(m.ID)
		serves := m.Phase == pools.Ready || m.Phase == pools.Unneeded || m.Phase == pools.Cordoned
		if serves && ok && n.Status == api.NodeReady && s.List.Machines[m.ID] == 0 && s.List.Began.Sub(m.Since) > askAgain {
			return m.ID
		}
	}
	return ""
}

// many reports whether so many nodes fail at once that the fault is probably not theirs. Then the pool does not
// shrink, and is slow to replace them. Machines that have vanished are not in doubt, and do not count.
func (s *step) many() bool {
	down, all := 0, 0
	for n := range s.v.Nodes() {
		if n.Pool != s.f.Pool || s.vanished(n) {
			continue
		}
		all++
		if n.Status != api.NodeReady || unusable(n) != nil {
			down++
		}
	}
	return down >= 2 && 3*down > all
}

// adopt makes records of machines that only the provider knows: the record is older than a backup that was restored, or
// the provider has made more than it was asked for. The latter cannot join, and are given back like others that do not.
func (s *step) adopt() {
	names := map[string]bool{}
	for n := range s.v.Nodes() {
		names[n.Name], names[n.Attributes[api.AttributeInstance]] = true, true
	}
	asked := s.nameless()
	for _, id := range slices.Sorted(maps.Keys(s.List.Machines)) {
		m := &pools.Machine{ID: id}
		before := len(s.plan.Acts)
		switch _, joined := s.v.Node(id); {
		case s.recorded(id), s.f.Names() && !joined && names[string(id)]: // its node has joined with another ID
		case len(asked) > 0 && !s.v.Removed(id):
			s.move(asked[0], pools.Listed, "", "%s", asked[0].Reason)
			asked = asked[1:]
		case joined:
			s.move(m, pools.Ready, "", "its provider lists it")
		case s.v.Removed(id):
			s.move(m, pools.Removing, Remove, "it was given back, and its provider lists it again")
		case !names[string(id)]: // otherwise it joined with a token that was not made for it
			s.move(m, pools.Listed, "", "its provider lists it, and the rack has not asked for it")
		}
		if len(s.plan.Acts) > before && s.f.Names() {
			s.plan.Acts[before].Move.As = id
		}
	}
}

// nameless returns the records that wait for an ID, because their provider gives machines IDs of its own.
func (s *step) nameless() (asked []*pools.Machine) {
	for i := range s.f.Machines {
		m := &s.f.Machines[i].Machine
		moves := slices.ContainsFunc(s.plan.Acts, func(a Act) bool { return a.Move.Machine == m.ID })
		if s.f.Names() && m.Phase == pools.Asked && !moves {
			asked = append(asked, m)
		}
	}
	return asked
}

// recorded reports whether any pool has a record of a machine.
func (s *step) recorded(id api.NodeID) bool {
	for f := range s.v.Fleets() {
		if _, known := f.Machine(id); known {
			return true
		}
	}
	return false
}
