package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/steps"
	"slipway/server/steps/liveness"
)

// The simulated hour has no failures, but lost packets and short pauses of the machines.
const (
	linesLose  = 10 // lost packets, per thousand
	pauseFor   = 200 * time.Millisecond
	pauseEvery = 10 * time.Second // on average, for each machine
)

// idleRack is a rack in which the leader's machine only asks the others whether they are there.
type idleRack struct {
	rand  *api.IDs
	view  *state.View
	ids   []api.NodeID
	heard map[api.NodeID]time.Time // the last answer of each
}

func newIdleRack(t *testing.T, nodes int, began time.Time) *idleRack {
	q := &idleRack{rand: api.NewIDs(1), heard: map[api.NodeID]time.Time{}}
	s := statetest.NewWith(t, statetest.Options{Now: began})
	for i := range nodes {
		id := api.NodeID(fmt.Sprintf("n%d", i))
		q.ids = append(q.ids, id)
		node := api.Node{ID: id, Name: string(id), Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}
		s.Must(state.RegisterNode{Node: node})
	}
	q.view = s.View()
	return q
}

func (q *idleRack) upto(d time.Duration) time.Duration {
	return time.Duration(q.rand.Uint64() % uint64(d))
}

// pauses returns the times at which a machine pauses, for pauseFor each.
func (q *idleRack) pauses(began, end time.Time) (out []time.Time) {
	for at := began.Add(q.upto(2 * pauseEvery)); at.Before(end); at = at.Add(pauseFor + q.upto(2*pauseEvery)) {
		out = append(out, at)
	}
	return out
}

// afterPause returns the end of the pause in which at lies, or at itself. It drops the pauses that have ended.
func afterPause(at time.Time, pauses *[]time.Time) time.Time {
	for len(*pauses) > 0 && !at.Before((*pauses)[0].Add(pauseFor)) {
		*pauses = (*pauses)[1:]
	}
	if len(*pauses) > 0 && at.After((*pauses)[0]) {
		return (*pauses)[0].Add(pauseFor)
	}
	return at
}

// arrival is the arrival of an answer.
type arrival struct {
	at   time.Time
	node api.NodeID
}

// asks are the times, after the last answer, at which a machine is asked: by probes of the kernel, and by a message that
// is repeated, see server/dispatch.
var asks = []time.Duration{
	time.Second, 2 * time.Second, 2500 * time.Millisecond, 2700 * time.Millisecond, 3100 * time.Millisecond,
	3900 * time.Millisecond, 5500 * time.Millisecond,
}

// answers returns the answers of all nodes in the order of their arrival.
func (q *idleRack) answers(began, end time.Time) (out []arrival) {
	for _, id := range q.ids {
		pauses := q.pauses(began, end)
		for last := began.Add(q.upto(time.Second)); last.Before(end); {
			i := 0
			for i < len(asks)-1 && q.lost() {
				i++
			}
			last = afterPause(last.Add(asks[i]), &pauses).Add(time.Millisecond + q.upto(2*time.Millisecond))
			out = append(out, arrival{last, id})
		}
	}
	slices.SortFunc(out, func(a, b arrival) int { return a.at.Compare(b.at) })
	return out
}

// lost reports whether a question or its answer is lost.
func (q *idleRack) lost() bool { return q.rand.Uint64()%1000 < 2*linesLose }

// watch runs liveness.Step as a leader does, and returns which nodes it marked as unreachable, and when. The leader pauses as
// well, and decides right after a pause, before it sees the answers that arrived meanwhile.
func (q *idleRack) watch(began, end time.Time, signs []arrival) map[api.NodeID]time.Time {
	down := map[api.NodeID]time.Time{}
	pauses := q.pauses(began, end)
	for now := began; now.Before(end); {
		in := steps.Input{Now: now, Leader: began, Heartbeats: q.heard, Unanswered: q.heard}
		cmds, wake := liveness.Step(q.view, in)
		for _, c := range cmds {
			if id := c.(state.MarkSilent).Node; down[id].IsZero() {
				down[id] = now
			}
		}
		if now = afterPause(wake, &pauses); wake.IsZero() || !now.After(in.Now) {
			now = in.Now.Add(10 * time.Millisecond)
		}
		// After a pause, the leader only knows the answers that arrived before it.
		heard := now
		if wake.Before(now) {
			heard = now.Add(-pauseFor)
		}
		for len(signs) > 0 && !signs[0].at.After(heard) {
			q.heard[signs[0].node] = signs[0].at
			signs = signs[1:]
		}
	}
	return down
}

// falsePositives returns how many nodes are marked as unreachable in an hour although they run. It also checks that a node
// which stops is marked as unreachable within 5 seconds.
func falsePositives(t *testing.T, nodes int) int {
	t.Helper()
	began := time.Unix(1_000_000, 0)
	end, died := began.Add(time.Hour), began.Add(59*time.Minute)
	q := newIdleRack(t, nodes, began)
	signs := slices.DeleteFunc(q.answers(began, end), func(s arrival) bool { return s.node == "n0" && s.at.After(died) })
	down := q.watch(began, end, signs)
	if took := down["n0"].Sub(died); took <= 0 || took > 5*time.Second {
		t.Errorf("a node that died was noticed after %s, want within 5 s", took)
	}
	delete(down, "n0")
	return len(down)
}

func TestNodesThatLiveAreNotGivenUp(t *testing.T) {
	if n := falsePositives(t, 100); n > 0 {
		t.Errorf("%d nodes that live were given up within an hour", n)
	}
}
