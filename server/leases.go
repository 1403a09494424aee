package server

import (
	"context"
	"slices"
	"time"

	"slipway/raftstore/state"
	"slipway/server/term"
)

// extendMax is how long a server that is about to stop waits for its log.
const extendMax = 5 * time.Second

// PrepareStop is called before the server stops on purpose, while Run is still serving. If this is the only voter,
// nobody will renew leases until it is back, so it hands out extended ones. That takes a few seconds.
func (s *Server) PrepareStop(ctx context.Context) {
	if !s.store.IsLeader() || !s.votesAlone() || len(s.store.View().Leased()) == 0 {
		return
	}
	recording, cancel := context.WithTimeout(ctx, extendMax)
	defer cancel()
	if err := term.Try(recording, s.store, time.Now, state.ExtendLeases{}); err != nil {
		s.cfg.Log.Warn("leases not extended, so singletons stop in a minute", "err", err)
		return
	}
	s.cfg.Log.Info("extending leases before the only server stops")
	s.dispatch.GrantExtendedLeases(ctx)
}

func (s *Server) votesAlone() bool {
	members, _ := s.store.Members() // there are none while the store closes
	voters := 0
	for _, m := range members {
		if m.Voter {
			voters++
		}
	}
	return voters == 1
}

// assumeExtendedLeases handles a rack that was restored from a backup of its only server. That server may have extended
// the leases after the backup was taken.
func (s *Server) assumeExtendedLeases(ctx context.Context) error {
	v := s.store.View()
	recorded := slices.Collect(v.Servers())
	if len(recorded) != 1 || recorded[0].ID == s.identity.Name().ID || len(v.Leased()) == 0 {
		return nil
	}
	return term.Try(ctx, s.store, time.Now, state.ExtendLeases{})
}
