package dispatch

import (
	"testing"
	"time"

	"slipway/api"
)

func TestTheLeaderNoticesItsOwnPause(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	s := New(Config{Now: func() time.Time { return now }})
	for range 100 {
		if now = now.Add(probeEvery); !s.Resumed().IsZero() {
			t.Fatal("a leader that runs takes itself for paused")
		}
	}
	woke := now.Add(40 * time.Second)
	for now = woke; now.Sub(woke) < time.Minute; now = now.Add(probeEvery) {
		if got := s.Resumed(); !got.Equal(woke) {
			t.Fatalf("it has resumed at %s, want %s", got, woke)
		}
	}
}

func TestAWitnessCountsOnlyWhileItHasASession(t *testing.T) {
	s := New(Config{Now: time.Now})
	c := &session{node: "n1"}
	s.sessions[c.node] = c
	s.recordReaches(c, &[]api.NodeID{"n2"})
	if !s.Reached()["n2"] || len(s.Doubts()) != 1 {
		t.Errorf("reached: %v, with %d wake-ups", s.Reached(), len(s.Doubts()))
	}
	if s.detach(c); s.Reached()["n2"] {
		t.Error("a node without a session still vouches")
	}
}
