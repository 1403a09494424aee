package dispatch

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"slipway/api/pb"
	"slipway/e2e/virtual"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// slowStore is a store in which every proposal takes a while.
type slowStore struct {
	Store
	view     *state.View
	takes    time.Duration
	proposed atomic.Int64
	fails    error
}

func (s *slowStore) View() *state.View { return s.view }

func (s *slowStore) Propose(ctx context.Context, e state.Entry) (state.Result, error) {
	select {
	case <-time.After(s.takes):
	case <-ctx.Done():
		return state.Result{}, context.Cause(ctx)
	}
	s.proposed.Add(1)
	return state.Result{}, s.fails
}

// fakeStream is the stream of an agent that sends the messages from the channel says.
type fakeStream struct {
	pb.Agents_AttachServer
	says         chan *pb.AgentMessage
	acknowledged []uint64
}

func (s *fakeStream) Recv() (*pb.AgentMessage, error) {
	m, ok := <-s.says
	if !ok {
		return nil, io.EOF
	}
	return m, nil
}

func (s *fakeStream) Send(m *pb.ServerMessage) error {
	s.acknowledged = append(s.acknowledged, m.GetAcknowledged())
	return nil
}

var (
	beat    = &pb.AgentMessage{Kind: &pb.AgentMessage_Heartbeat{}}
	reports = func(seq uint64) *pb.AgentMessage {
		return &pb.AgentMessage{Kind: &pb.AgentMessage_Statuses{Statuses: &pb.Statuses{Seq: seq}}}
	}
)

// TestANodeIsHeardWhileItsReportIsStored: the server keeps receiving the heartbeats of a node while a slow log stores
// its reports. Otherwise the node would seem to be down.
func TestANodeIsHeardWhileItsReportIsStored(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := &slowStore{view: statetest.New(t).View(), takes: time.Minute}
		s := New(Config{Store: store, Now: time.Now, Log: slog.New(slog.DiscardHandler)})
		agent := &fakeStream{says: make(chan *pb.AgentMessage)}
		c := &session{node: "n1", stream: agent}
		ended := make(chan error)
		go func() { ended <- s.receive(t.Context(), c, func(err error) { t.Error(err) }) }()
		agent.says <- reports(1)
		synctest.Wait()                 // the first report is proposed alone
		for seq := range uint64(1000) { // these wait for the log, and are proposed together
			agent.says <- reports(2 + seq)
		}
		time.Sleep(30 * time.Second) // virtual
		agent.says <- beat
		synctest.Wait()
		if at := s.Heartbeats()["n1"]; !at.Equal(time.Now()) || store.proposed.Load() != 0 {
			t.Errorf("it was heard of %s ago, %d reports are stored", time.Since(at), store.proposed.Load())
		}
		time.Sleep(2 * time.Minute) // virtual
		synctest.Wait()
		if len(agent.acknowledged) != 2 || agent.acknowledged[0] != 1 || agent.acknowledged[1] != 1001 {
			t.Errorf("acknowledged are %d", agent.acknowledged)
		}
		close(agent.says)
		if err := <-ended; err != io.EOF {
			t.Error(err)
		}
	})
}

// TestAReportThatIsNotStoredEndsTheSession: the session ends, so that the agent repeats the report to the next leader.
func TestAReportThatIsNotStoredEndsTheSession(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := New(Config{Store: &slowStore{view: statetest.New(t).View(), fails: errors.New("not the leader")}, Now: time.Now, Log: slog.New(slog.DiscardHandler)})
		agent := &fakeStream{says: make(chan *pb.AgentMessage)}
		c := &session{node: "n1", stream: agent}
		ctx, cancel := context.WithCancelCause(t.Context())
		go s.receive(ctx, c, cancel)
		agent.says <- reports(1)
		<-ctx.Done()
		if err := context.Cause(ctx); err.Error() != "not the leader" || len(agent.acknowledged) > 0 {
			t.Errorf("it ends with %v, acknowledged are %d", err, agent.acknowledged)
		}
		close(agent.says)
	})
}
