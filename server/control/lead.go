package control

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"
)

// workRest is the shortest time between two looks at the state for builds, proposals or clones.
const workRest = 2 * time.Millisecond

// appsRest is workRest for work that looks at every app.
const appsRest = 100 * time.Millisecond

// Lead does the work of the leader that needs what this package has, until ctx ends. It finishes what an earlier leader
// has left half done.
func (s *Server) Lead(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, run := range []func(context.Context) error{
		s.RunFinisher, s.RunProposals, s.runClones, s.endDevelopSessions, s.endMoves, s.watchTroubles,
		s.runRenames, s.runShared, s.watchRequests,
	} {
		group.Go(func() error { return run(ctx) })
	}
	return group.Wait()
}
