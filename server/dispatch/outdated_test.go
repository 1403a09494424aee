package dispatch

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore"
)

// leading returns the dispatcher of a leader whose rack has the node s0.
func leading(t *testing.T) (*Server, batchRack) {
	r := newBatchRack(t, 0)
	r.must(registration("first"))
	s := New(Config{Store: laggingStore{r, make(chan raftstore.Update)}, Secrets: plain{}, Now: time.Now,
		Log: slog.New(slog.DiscardHandler), Servers: func() *pb.Servers { return &pb.Servers{} },
		Authorize: func(context.Context, api.NodeID) error { return nil }})
	t.Cleanup(s.Lead())
	return s, r
}

// registerAs registers a node whose agent states a level; "" states none.
func registerAs(t *testing.T, s *Server, id api.NodeID, level string) error {
	node := registration("first").Node
	node.ID, node.Version = id, "0.5.0"
	if level != "" {
		node.Attributes = map[string]string{api.AttributeLevel: level}
	}
	_, err := s.Register(t.Context(), &pb.RegisterRequest{Node: pb.Marshal(node)})
	return pb.FromError(err)
}

func TestAnOutdatedAgentIsRefusedButHeard(t *testing.T) {
	for _, level := range []string{"", "12", "14"} {
		s, r := leading(t)
		err := registerAs(t, s, "s0", level)
		if api.CodeOf(err) != api.CodeDenied || !strings.Contains(err.Error(), "node s0 runs slipway 0.5.0") ||
			!strings.HasSuffix(err.Error(), api.UpgradeNodeCommand) {
			t.Fatalf("level %q: %v", level, err)
		}
		if n, _ := r.View().Node("s0"); n.Status != api.NodeReady || n.Eligible() || s.Heartbeats()["s0"].IsZero() {
			t.Errorf("level %q: the node is %+v, last heard at %s", level, n, s.Heartbeats()["s0"])
		}
		if err := s.Attach(&attachedAgent{ctx: t.Context()}); api.CodeOf(pb.FromError(err)) != api.CodeDenied {
			t.Errorf("level %q attaches: %v", level, err)
		}
		if _, err := leasesOf(r.View(), "s0"); err != nil {
			t.Errorf("level %q gets no leases: %v", level, err)
		}
	}
}

func TestANewOutdatedNodeIsNotStored(t *testing.T) {
	s, r := leading(t)
	err := registerAs(t, s, "new", "14")
	if _, stored := r.View().Node("new"); stored || api.CodeOf(err) != api.CodeDenied {
		t.Errorf("stored: %t, error: %v", stored, err)
	}
}

func TestAnUpgradedAgentIsAccepted(t *testing.T) {
	for _, level := range []api.Level{api.OldestLevel, api.CurrentLevel, api.CurrentLevel + 1} {
		s, r := leading(t)
		_ = registerAs(t, s, "s0", "14") // refused
		err := registerAs(t, s, "s0", level.String())
		if n, _ := r.View().Node("s0"); err != nil || !n.Eligible() {
			t.Errorf("level %s: %v, the node is %+v", level, err, n)
		}
	}
}
