package dispatch

import (
	"context"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/pb"
)

// dyingStream is a session that ends when it has taken a message.
type dyingStream struct {
	pb.Agents_AttachServer
	ctx context.Context
	end context.CancelFunc
}

func (s dyingStream) Context() context.Context     { return s.ctx }
func (s dyingStream) Send(*pb.ServerMessage) error { s.end(); return nil }

// TestNobodyWaitsForANodeWhoseSessionHasEnded: a backup has no time limit, and would block all later ones.
func TestNobodyWaitsForANodeWhoseSessionHasEnded(t *testing.T) {
	s := New(Config{Now: time.Now})
	ctx, end := context.WithCancel(t.Context())
	s.sessions["n1"] = &session{node: "n1", stream: dyingStream{ctx: ctx, end: end}}
	if _, err := s.Open(t.Context(), "n1", &pb.Open{}); api.CodeOf(err) != api.CodeUnavailable {
		t.Errorf("the error is %v", err)
	}
}
