package dispatch

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"slipway/api"
	"slipway/api/pb"
	"slipway/e2e/virtual"
	"slipway/raftstore"
	"slipway/raftstore/state"
)

// laggingStore is a store whose follower gets an update only when the test sends one.
type laggingStore struct {
	batchRack
	updates chan raftstore.Update
}

func (s laggingStore) Follow(context.Context, func(state.Changes) state.Changes) (*state.View, <-chan raftstore.Update) {
	return s.View(), s.updates
}

// attachedAgent is the stream of the agent of node s0. It notes the first assignments that it gets.
type attachedAgent struct {
	pb.Agents_AttachServer
	ctx     context.Context
	greeted bool
	sets    chan *pb.AssignmentSet
}

func (a *attachedAgent) Context() context.Context { return a.ctx }

func (a *attachedAgent) Recv() (*pb.AgentMessage, error) {
	if !a.greeted {
		a.greeted = true
		return &pb.AgentMessage{Kind: &pb.AgentMessage_Node{Node: "s0"}, Changes: true}, nil
	}
	<-a.ctx.Done()
	return nil, a.ctx.Err()
}

func (a *attachedAgent) Send(m *pb.ServerMessage) error {
	if set := m.GetAssignments(); set != nil && !set.Change {
		a.sets <- proto.CloneOf(set) // the server reuses its buffer
	}
	return nil
}

// firstSet lets the agent of s0 register and attach while the leader's documents lag behind the state. It returns the
// processes in the agent's first set of assignments.
func firstSet(t *testing.T, r batchRack, boot string) (ids []api.ProcessID) {
	store := laggingStore{r, make(chan raftstore.Update)}
	s := New(Config{Store: store, Secrets: plain{}, Now: time.Now, Log: slog.New(slog.DiscardHandler),
		Servers:   func() *pb.Servers { return &pb.Servers{} },
		Authorize: func(context.Context, api.NodeID) error { return nil }})
	defer s.Lead()()
	registered := r.must(registration(boot))
	agent := &attachedAgent{ctx: t.Context(), sets: make(chan *pb.AssignmentSet, 1)}
	go s.Attach(agent)
	time.Sleep(time.Second) // virtual
	store.updates <- registered
	synctest.Wait()
	if len(agent.sets) == 0 {
		t.Fatal("the agent got no assignments")
	}
	for _, doc := range (<-agent.sets).Assignment {
		a, err := pb.Unmarshal[api.Assignment](doc)
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, a.Process)
	}
	return ids
}

func registration(boot string) state.RegisterNode {
	return state.RegisterNode{Node: api.Node{ID: "s0", Name: "s0", BootID: boot,
		Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}}
}

// TestTheFirstAssignmentsFollowTheRegistration checks both ways in which an older set does harm. The agent stops a
// task that is missing from the set, and it starts a task again that is still in the set after a reboot.
func TestTheFirstAssignmentsFollowTheRegistration(t *testing.T) {
	for name, c := range map[string]struct {
		givenUp bool
		boot    string
		want    []api.ProcessID
	}{
		"it only reconnects":                   {false, "first", []api.ProcessID{"ptask"}},
		"it returns after it was given up":     {true, "first", []api.ProcessID{"ptask"}},
		"it has rebooted":                      {false, "second", nil},
		"it was given up, and it has rebooted": {true, "second", nil},
	} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				r := newBatchRack(t, 0)
				r.must(registration("first"))
				r.must(state.StartTasks{Job: "JONE", On: []api.Assign{{Process: "ptask", Node: "s0"}}})
				r.must(state.Reporting("s0", map[api.ProcessID]api.ProcessStatus{
					"ptask": {State: api.StateRunning, Started: time.Now()}}))
				if c.givenUp {
					r.must(state.MarkSilent{Node: "s0", From: api.NodeReady, To: api.NodeDown})
					n, _ := r.View().Node("s0")
					r.must(state.LoseProcesses{Node: "s0", Since: n.Since, Processes: []api.ProcessID{"ptask"}})
				}
				if got := firstSet(t, r, c.boot); !slices.Equal(got, c.want) {
					t.Errorf("the first set has %v, want %v", got, c.want)
				}
			})
		})
	}
}
