package server

import (
	"context"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/calls"
	"slipway/server/migrate"
	"slipway/server/term"
)

// A rack that an older version stored may have a format below state.FormatFloor, and records of an old shape. The steps
// and the calls would misread such a state. So a new leader first raises the format and runs the migrations. Until then
// it decides nothing, sends nothing to agents and accepts no changes. Processes and routers keep running meanwhile.

// floorWait is how long a call waits for the raise and the migrations. They take a moment if all servers are ready.
const floorWait = 5 * time.Second

// raiseToFloor returns when the rack has at least the oldest format that this program serves. While it waits for
// servers, it only records which versions the machines run.
func (s *Server) raiseToFloor(ctx context.Context) error {
	if s.store.View().AtFloor() {
		return nil
	}
	defer s.dispatch.RegisterOnly()()
	waiting, stop := context.WithCancel(ctx)
	defer stop()
	group, waiting := errgroup.WithContext(waiting)
	group.Go(func() error { return s.keepMembers(waiting) })
	group.Go(func() error {
		defer stop()
		return s.raiseWhenReady(waiting)
	})
	err := group.Wait()
	if s.store.View().AtFloor() {
		return nil
	}
	return err
}

func (s *Server) raiseWhenReady(ctx context.Context) error {
	var logged []string
	for ctx.Err() == nil {
		v := s.store.View()
		behind := v.ServersBehind(state.FormatFloor)
		if len(behind) == 0 {
			return term.Try(ctx, s.store, time.Now, state.RaiseFormat{To: state.FormatFloor})
		}
		if !slices.Equal(behind, logged) {
			s.cfg.Log.Warn("the rack accepts no changes until these servers are upgraded", "servers", behind)
			logged = behind
		}
		s.recordProcessed(v.Index()) // so that the store's watchdog does not take the wait for a hang
		term.AwaitFor(ctx, s.store, time.Second, func(next *state.View) bool { return next.Index() > v.Index() })
	}
	return context.Cause(ctx)
}

// migrate converts the records of older versions, and then lets calls change the rack.
func (s *Server) migrate(ctx context.Context) error {
	if err := migrate.Run(ctx, s.parts.Migrations); err != nil {
		return err
	}
	select {
	case <-s.migrated: // in an earlier term
	default:
		close(s.migrated)
	}
	return nil
}

// awaitFloor delays a call that changes the rack until the leader has migrated it, and refuses the call if that takes
// long. A server can always be removed, because a lost one would prevent the raise forever.
func (s *Server) awaitFloor(ctx context.Context, method string) error {
	if s.store.View().Format() == state.FormatNewest || !s.store.IsLeader() || method == calls.RemoveServer.Call.Path() {
		return nil
	}
	changes := func(c *calls.Call) bool { return c.Path() == method && !c.Effect.Reads() }
	if !slices.ContainsFunc(calls.All(), changes) {
		return nil
	}
	select {
	case <-s.migrated:
		return nil
	case <-ctx.Done():
	case <-time.After(floorWait):
	}
	v := s.store.View()
	behind := v.ServersBehind(state.FormatFloor)
	if len(behind) == 0 {
		return pb.Error(api.Errorf(api.CodeUnavailable, "the rack is still converting its stored data; try again"))
	}
	return pb.Error(api.Errorf(api.CodeConflict,
		"the rack has data format %d, and accepts no changes until these servers are upgraded: %s; see: slipway rack upgrade",
		v.Format(), strings.Join(behind, ", ")))
}

func (s *Server) unaryAtFloor(
	ctx context.Context, request any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler,
) (any, error) {
	if err := s.awaitFloor(ctx, info.FullMethod); err != nil {
		return nil, err
	}
	return next(ctx, request)
}

func (s *Server) streamAtFloor(
	server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, next grpc.StreamHandler,
) error {
	if err := s.awaitFloor(stream.Context(), info.FullMethod); err != nil {
		return err
	}
	return next(server, stream)
}
