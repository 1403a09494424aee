package dispatch

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/e2e/virtual"
	"slipway/raftstore"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// TestWorkIsPaced: work may start at once until aheadMax of it is unfinished. Further work has to wait.
func TestWorkIsPaced(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		k, one := &pacer{queue: nobody}, []*session{{wake: make(chan struct{}, 1)}}
		for i, want := range []time.Duration{0, 0, aheadMax, 2 * aheadMax} {
			if got := k.turn(time.Now(), 0); got != want {
				t.Errorf("work %d waits for %s, want %s", i, got, want)
			}
			k.poke(one, aheadMax)
		}
		time.Sleep(time.Hour) // virtual
		if got := k.turn(time.Now(), 0); got != 0 {
			t.Errorf("after a rest, work waits for %s", got)
		}
	})
}

// TestCrowdsBeginInTurn: no further sessions are woken while many goroutines wait for a processor. But they wait no
// longer than wakeMax, because the machine may be busy with something else.
func TestCrowdsBeginInTurn(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const cost = 100 * time.Microsecond
		queue := max(batch(cost), queueMin) + 1
		k := &pacer{queue: func() int { return queue }}
		k.poke(nil, 0)
		if got := k.turn(time.Now(), cost); got <= 0 {
			t.Error("more are woken while the queue is long")
		}
		queue--
		if got := k.turn(time.Now(), cost); got != 0 {
			t.Errorf("with a short queue, the next wait for %s", got)
		}
		queue++
		began := time.Now()
		if !k.awaitTurn(t.Context(), cost) || time.Since(began) != wakeMax {
			t.Errorf("they waited for %s", time.Since(began))
		}
	})
}

// TestBatchesAreShort: the more work each session causes, the fewer are woken at once.
func TestBatchesAreShort(t *testing.T) {
	for _, c := range []struct {
		cost time.Duration
		want int
	}{{0, batchMax}, {time.Microsecond, batchMax}, {batchWork / 100, 100}, {batchWork, batchMin}} {
		if got := batch(c.cost); got != c.want {
			t.Errorf("%d sessions that cost %s each, want %d", got, c.cost, c.want)
		}
	}
	if n := runnable(); n < 0 || n > 1e6 {
		t.Errorf("%d goroutines wait for a processor", n)
	}
}

// TestShortRoundsFollowAtOnce: in a small rack, several changes in a row are sent without a pause, until aheadMax of
// work is unfinished. In a large rack, each change waits until the last one is sent.
func TestShortRoundsFollowAtOnce(t *testing.T) {
	for _, c := range []struct{ sessions, atOnce int }{{1000, 4}, {10_000, 1}} {
		virtual.Test(t, func(t *testing.T) {
			s, st := New(Config{}), statetest.New(t)
			all := addSessions(s, c.sessions)
			d, updates := startPacer(t, s, st.View())
			synctest.Wait()
			n := 0
			d.servers = func() *pb.Servers { // a changed document
				n++
				return &pb.Servers{Server: []*pb.ServerAddress{{Addr: fmt.Sprint(n)}}}
			}
			written := n
			began := time.Now()
			for range 20 {
				updates <- raftstore.Update{View: st.View(), Changes: state.Changes{Endpoints: map[api.ServiceKey]bool{{App: "shop", Service: "web"}: true}}}
				time.Sleep(time.Microsecond) // virtual
				synctest.Wait()
				for _, c := range all {
					select {
					case <-c.wake:
					default:
					}
				}
			}
			if took := time.Since(began); n-written != c.atOnce {
				t.Errorf("%d sessions: documents were written %d times at once, want %d (%s)", c.sessions, n-written, c.atOnce, took)
			}
			close(updates)
		})
	}
}

// TestPeersWaitForOneAnother: when many machines join, the agents are told of several together. They are told after a
// pause, or together with the next urgent change.
func TestPeersWaitForOneAnother(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const sessions = 500 // few enough to be woken without a pause
		s, st := New(Config{}), statetest.NewWith(t, statetest.Options{Clock: time.Now})
		addSessions(s, sessions)
		apply := func(c state.Command) raftstore.Update {
			r := st.Must(c)
			return raftstore.Update{View: st.View(), Changes: r.Changes}
		}
		apply(state.ConfigureRack{Rack: state.Rack{Name: "shop", Domain: "shop.test", Network: "10.0.0.0/8"}})
		d, updates := startPacer(t, s, st.View())
		told := func() bool {
			synctest.Wait()
			select {
			case <-s.sessions["s0"].wake:
				return true
			default:
				return false
			}
		}
		join := func(id api.NodeID) {
			updates <- apply(state.RegisterNode{Node: api.Node{ID: id, Name: string(id), Addr: "192.0.2.1", Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}})
		}
		told()
		join("n1")
		if !told() {
			t.Error("nobody is told of the first machine")
		}
		join("n2")
		time.Sleep(sessions*peersCost - 1) // virtual
		if told() {
			t.Error("a second machine is told of at once")
		}
		time.Sleep(time.Nanosecond) // virtual
		if !told() || d.peers.all["n2"] == nil {
			t.Errorf("nobody is told of the second machine; known are %v", d.peers.all)
		}
		join("n3")
		updates <- raftstore.Update{View: st.View(), Changes: state.Changes{Endpoints: map[api.ServiceKey]bool{{App: "shop", Service: "web"}: true}}}
		time.Sleep(sessions * documentCost) // virtual
		if !told() || d.peers.all["n3"] == nil {
			t.Errorf("a name did not take the third machine along; known are %v", d.peers.all)
		}
		close(updates)
	})
}

// TestAssignmentsComeFirst: a session with new assignments is woken before the many that wait only for a changed
// document. These still get the document.
func TestAssignmentsComeFirst(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const sessions = 20 * batchMax
		s, st := New(Config{}), statetest.New(t)
		all := addSessions(s, sessions)
		d, updates := startPacer(t, s, st.View())
		woken := func() (n int) {
			synctest.Wait()
			for _, c := range all {
				n += len(c.wake)
			}
			return n
		}
		synctest.Wait()
		d.servers = func() *pb.Servers { return &pb.Servers{Server: []*pb.ServerAddress{{Addr: "192.0.2.1:1"}}} } // a changed document
		updates <- raftstore.Update{View: st.View()}
		for woken() == 0 {
			time.Sleep(time.Millisecond) // virtual
		}
		if n := woken(); n > sessions/2 {
			t.Fatalf("%d sessions are woken at once", n)
		}
		var late *session
		for _, c := range all {
			if len(c.wake) == 0 {
				late = c
			}
		}
		updates <- raftstore.Update{View: st.View(), Changes: state.Changes{Assigned: map[api.NodeID]api.ProcessID{late.node: "p"}}}
		before := woken()
		time.Sleep(wakeMax) // virtual; nothing empties the wake channels, so woken counts every session once
		synctest.Wait()
		if len(late.wake) == 0 || before > sessions/2 {
			t.Errorf("the assigned session waits, while %d of %d are woken", woken(), sessions)
		}
		time.Sleep(sessions*(documentCost+peerCost) + 20*wakeMax) // virtual
		if n := woken(); n != sessions {
			t.Errorf("%d of %d sessions were told", n, sessions)
		}
		close(updates)
	})
}

// startPacer runs a pacer for the sessions of s. It starts with v, and ends when the updates are closed.
func startPacer(t *testing.T, s *Server, v *state.View) (*sharedDocs, chan raftstore.Update) {
	d := &sharedDocs{servers: func() *pb.Servers { return nil }, sticky: func() [][]byte { return nil }}
	d.setView(v, state.Everything())
	d.write()
	updates := make(chan raftstore.Update)
	go (&pacer{server: s, docs: d, queue: nobody}).run(t.Context(), updates)
	return d, updates
}

// nobody is the length of an empty queue.
func nobody() int { return 0 }

// addSessions attaches n sessions.
func addSessions(s *Server, n int) (all []*session) {
	for i := range n {
		c := &session{node: api.NodeID(fmt.Sprint("s", i)), wake: make(chan struct{}, 1)}
		s.sessions[c.node] = c
		all = append(all, c)
	}
	return all
}

// TestSessionsAreWokenInTheOrderOfThePlan: it does not depend on the names of the nodes.
func TestSessionsAreWokenInTheOrderOfThePlan(t *testing.T) {
	s := New(Config{})
	c := addSessions(s, 5)
	placed := map[api.NodeID]api.ProcessID{"s3": "pa", "s0": "pb", "gone": "pc", "s4": "pd", "s1": "pe"}
	assigned, others := s.affected(state.Changes{Assigned: placed}, true)
	if !slices.Equal(assigned, []*session{c[3], c[0], c[4], c[1]}) || !slices.Equal(others, c[2:3]) {
		t.Errorf("of %v, %v are first, then %v", c, assigned, others)
	}
}
