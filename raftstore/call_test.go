package raftstore

import (
	"context"
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
)

// TestACallThatWritesWaitsForNoConfirmation: its reads ask no other server, before the change and after it.
func TestACallThatWritesWaitsForNoConfirmation(t *testing.T) {
	s := readable(t)
	if _, err := s.Propose(t.Context(), createApp("web")); err != nil {
		t.Fatal(err)
	}
	for name, e := range map[string]state.Entry{"accepted": createApp("api"), "rejected": createApp("web")} {
		ctx, cancel := context.WithCancel(t.Context())
		read := func(ctx context.Context) {
			v, err := s.Linearizable(ctx)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if _, ok := v.App("web"); !ok {
				t.Errorf("%s: the app is missing", name)
			}
		}
		err := s.Call(ctx, func(ctx context.Context) {
			read(ctx)
			if callOf(ctx).Term() == 0 {
				t.Errorf("%s: the first read was confirmed", name)
			}
			if _, err := s.Propose(ctx, e); err != nil {
				t.Fatal(err)
			}
			cancel() // so it can wait for nobody
			read(ctx)
		})
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestACallOfAFormerTermIsRefused: what a call has read may be out of date if another server has led since. So its
// change and its answer are refused, in a way that lets the server that received it try again.
func TestACallOfAFormerTermIsRefused(t *testing.T) {
	s := readable(t)
	for _, changes := range []bool{false, true} {
		stale := s.Call(t.Context(), func(ctx context.Context) {
			if _, err := s.Linearizable(ctx); err != nil {
				t.Fatal(err)
			}
			elect(t, s)
			if !changes {
				return
			}
			if _, err := s.Propose(ctx, createApp("web")); api.CodeOf(err) != api.CodeNotLeader {
				t.Errorf("its change: %v", err)
			}
		})
		if api.CodeOf(stale) != api.CodeNotLeader {
			t.Errorf("its answer: %v", stale)
		}
	}
	if _, ok := s.View().App("web"); ok {
		t.Error("the change was made")
	}
}

// readable returns a store that knows that it has everything from before its term.
func readable(t *testing.T) *Store {
	t.Helper()
	s := open(t, t.TempDir(), true)
	if _, err := s.Linearizable(t.Context()); err != nil {
		t.Fatal(err)
	}
	return s
}

// elect has the leader elected again, in another term.
func elect(t *testing.T, s *Store) {
	t.Helper()
	former := s.raft.CurrentTerm()
	s.startElection()
	wait(t, "another term", func() bool { return s.raft.CurrentTerm() > former && s.IsLeader() })
}
