package server

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/calls"
	"slipway/server/term"
)

// This file is all that a server knows about a rack whose format is below state.FormatFloor. The steps and the calls
// would misread such a state, which may for example have no records of its volumes. So the leader decides nothing and
// sends nothing to agents until it has raised the format. Processes and routers keep running in the meantime.

const (
	// oldNodeWait is how long a silent node with an old agent delays the raise. It may be gone for good.
	oldNodeWait = 30 * time.Second
	// floorWait is how long a call waits for the raise, which takes a moment if all machines are ready for it.
	floorWait = 5 * time.Second
)

func atFloor(v *state.View) bool { return v.Format() >= state.FormatFloor }

// raiseToFloor returns when the rack has at least the oldest format that this program serves. While it waits for
// machines, it only records which versions they run.
func (s *Server) raiseToFloor(ctx context.Context) error {
	if atFloor(s.store.View()) {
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
	if atFloor(s.store.View()) {
		return nil
	}
	return err
}

func (s *Server) raiseWhenReady(ctx context.Context) error {
	began := time.Now()
	var logged []string
	for ctx.Err() == nil {
		v, heard := s.store.View(), s.dispatch.Heartbeats()
		behind := behindFloor(v, func(id api.NodeID) bool {
			return time.Since(began) < oldNodeWait || time.Since(heard[id]) < oldNodeWait
		})
		if len(behind) == 0 {
			return term.Try(ctx, s.store, time.Now, state.RaiseFormat{To: state.FormatFloor})
		}
		if !slices.Equal(behind, logged) {
			s.cfg.Log.Warn("the rack accepts no changes until these machines are upgraded", "machines", behind)
			logged = behind
		}
		s.recordProcessed(v.Index()) // so that the store's watchdog does not take the wait for a hang
		term.AwaitFor(ctx, s.store, time.Second, func(next *state.View) bool { return next.Index() > v.Index() })
	}
	return context.Cause(ctx)
}

// behindFloor lists the machines that cannot read the floor: all such servers, and the nodes that may be running.
func behindFloor(v *state.View, mayRun func(api.NodeID) bool) (machines []string) {
	for _, name := range v.ServersBehind(state.FormatFloor) {
		machines = append(machines, "server "+name)
	}
	for n := range v.Nodes() {
		if n.Status == api.NodeReady && !n.Reads(state.FormatFloor) && mayRun(n.ID) {
			machines = append(machines, fmt.Sprintf("node %s (%s)", n.Name, cmp.Or(n.Version, "unknown version")))
		}
	}
	return machines
}

// awaitFloor delays a call that changes the rack until the format has been raised, and refuses it if that takes long.
// A server can always be removed, because a lost one would prevent the raise forever.
func (s *Server) awaitFloor(ctx context.Context, method string) error {
	if atFloor(s.store.View()) || !s.store.IsLeader() || method == calls.RemoveServer.Call.Path() {
		return nil
	}
	changes := func(c *calls.Call) bool { return c.Path() == method && !c.Effect.Reads() }
	if !slices.ContainsFunc(calls.All(), changes) || term.AwaitFor(ctx, s.store, floorWait, atFloor) {
		return nil
	}
	v := s.store.View()
	behind := behindFloor(v, func(api.NodeID) bool { return true })
	if len(behind) == 0 {
		return pb.Error(api.Errorf(api.CodeUnavailable, "the rack is still raising its data format; try again"))
	}
	return pb.Error(api.Errorf(api.CodeConflict,
		"the rack has data format %d, and accepts no changes until these machines are upgraded: %s; see: slipway rack upgrade",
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
