package raftstore

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"slipway/raftstore/state"
)

// Linearizable returns a view that contains every write acknowledged before the call. Only the leader can return one.
func (s *Store) Linearizable(ctx context.Context) (*state.View, error) {
	if !callOf(ctx).reads(s.provenTerm()) {
		if err := s.confirmations.wait(ctx, s.confirm); err != nil {
			return nil, err
		}
	}
	if err := s.fsm.failed.get(); err != nil {
		return nil, stopped(err)
	}
	return s.View(), nil
}

// Call runs one call of a client (runCall). An error means that what it has read may be out of date, so its answer
// must not be used.
func (s *Store) Call(ctx context.Context, run func(context.Context)) error {
	return runCall(ctx, run, func(ctx context.Context, term uint64) error {
		err := s.confirmations.wait(ctx, s.confirm)
		if err == nil && s.raft.CurrentTerm() != term {
			err = s.explain(raft.ErrNotLeader) // another server may have led since the call has read
		}
		return err
	})
}

// provenTerm returns the current term if this server leads in it and has applied everything from before it; else 0.
func (s *Store) provenTerm() uint64 {
	if term := s.raft.CurrentTerm(); s.IsLeader() && s.barrier.Load() == term {
		return term
	}
	return 0
}

// confirm confirms that this server leads, and returns when it has applied everything that was committed before the
// call. Reads share it, so it has no context: Raft answers everything, at the latest when it stops.
func (s *Store) confirm() error {
	term := s.raft.CurrentTerm() // read first: answers of another term do not count
	if s.barrier.Load() != term {
		// A new leader only knows all earlier commits when an entry of its own term is committed.
		if err := s.Barrier(context.Background()); err != nil {
			return err
		}
		s.barrier.Store(term)
	}
	committed, asked := s.raft.CommitIndex(), s.heartbeats.Now()
	if err := s.awaitHeartbeats(term, asked); err != nil {
		return s.explain(err)
	}
	for s.raft.AppliedIndex() < committed {
		if err := s.Barrier(context.Background()); err != nil {
			return err
		}
	}
	return nil
}

// verifyAgain is how long to wait for heartbeats before asking Raft for others.
const verifyAgain = 100 * time.Millisecond

// awaitHeartbeats waits until a majority has confirmed heartbeats of the term that were sent after a logical time.
func (s *Store) awaitHeartbeats(term, asked uint64) error {
	// VerifyLeader makes Raft send heartbeats. Nobody waits for its result: it may be about an older heartbeat, and Raft
	// never tells it if it stops just then.
	s.raft.VerifyLeader()
	again := time.NewTicker(verifyAgain)
	defer again.Stop()
	for {
		confirmed := s.heartbeats.Next()
		f := s.raft.GetConfiguration()
		if err := f.Error(); err != nil {
			return err
		}
		enough := s.heartbeats.Confirmed(raft.ServerID(s.cfg.ID), f.Configuration().Servers, term, asked)
		switch {
		case !s.IsLeader():
			return raft.ErrNotLeader
		case s.raft.CurrentTerm() != term:
			return raft.ErrLeadershipLost
		case enough:
			return nil
		}
		select {
		case <-confirmed:
		case <-again.C:
			s.raft.VerifyLeader()
		case <-s.closed:
			return raft.ErrRaftShutdown
		}
	}
}
