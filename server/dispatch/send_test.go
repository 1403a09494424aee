package dispatch

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/e2e/virtual"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// receiver is the stream of an agent. It notes when assignments and lists of servers arrive.
type receiver struct {
	pb.Agents_AttachServer
	began time.Time
	got   []string
}

func (r *receiver) Send(m *pb.ServerMessage) error {
	if n := len(m.GetAssignments().GetAssignment()); n > 0 {
		r.got = append(r.got, fmt.Sprint(time.Since(r.began), ": ", n))
	} else if len(m.GetServers().GetServer()) > 0 {
		r.got = append(r.got, fmt.Sprint(time.Since(r.began), ": servers"))
	}
	return nil
}

// oneNode returns a state with the node s0, and a function that places more copies there.
func oneNode(t *testing.T) (st *statetest.Rack, place func(copies int)) {
	st, key, slot := statetest.New(t), api.ServiceKey{App: "shop", Service: "web"}, 0
	st.Must(state.RegisterNode{Node: api.Node{ID: "s0", Name: "one", Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}})
	st.Must(state.CreateApp{App: api.App{Name: "shop"}})
	st.Must(state.CreateBuild{Build: api.Build{ID: "B1", App: "shop"}})
	st.Must(state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Build: "B1", Services: []api.ServiceSpec{{Name: "web"}}}})
	st.Must(state.SetWant{Key: key, Want: []api.Want{{Release: "R1", Count: 1000}}})
	return st, func(copies int) {
		g := api.Group{Key: key, Release: "R1"}
		for range copies {
			slot++
			g.Copies = append(g.Copies, api.Copy{ID: api.ProcessID(fmt.Sprint("p", slot)), Slot: slot, Node: "s0"})
		}
		st.Must(state.ApplyPlan{Place: []api.Group{g}})
	}
}

// TestAssignmentsWaitForThoseBefore: the more a node of a large rack has just got, the longer the next ones wait, and
// they come together. Documents do not wait, and neither does a node that has rested.
func TestAssignmentsWaitForThoseBefore(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := New(Config{Secrets: plain{}, Log: slog.New(slog.DiscardHandler)})
		st, place := oneNode(t)
		c, agent, servers := addSessions(s, 1000)[0], &receiver{began: time.Now()}, &pb.Servers{}
		c.stream = agent
		c.docs = &sharedDocs{servers: func() *pb.Servers { return servers }, sticky: s.cfg.StickyKeys}
		c.docs.setView(st.View(), state.Everything())
		go s.sendUpdates(t.Context(), c)
		at := func(ms time.Duration, copies int) {
			time.Sleep(time.Until(agent.began.Add(ms * time.Millisecond))) // virtual
			place(copies)
			c.docs.setView(st.View(), state.Everything())
			c.docs.write()
			c.stale.Store(copies > 0)
			c.poke()
			synctest.Wait()
		}
		at(0, 1)
		at(5, 4)
		at(10, 6)
		at(30, 200)
		servers = &pb.Servers{Server: []*pb.ServerAddress{{Addr: "192.0.2.1:1"}}}
		at(300, 0)
		at(400, 1)
		at(5000, 1)
		want := []string{"0s: 1", "20ms: 10", "220ms: 200", "300ms: servers", "1.22s: 1", "5s: 1"}
		if !slices.Equal(agent.got, want) {
			t.Errorf("the agent got %q, want %q", agent.got, want)
		}
	})
}
