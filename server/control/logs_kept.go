package control

import (
	"context"
	"slices"
	"sync"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/panics"
)

// keptMax limits the wait for nodes that are asked what they keep.
const keptMax = 3 * time.Second

// logsKept asks all nodes what they have of the logs of an app.
func (s *Server) logsKept(ctx context.Context, v *state.View, a *api.App) api.LogsKept {
	ctx, cancel := context.WithTimeout(ctx, keptMax)
	defer cancel()
	var sum api.LogsKept
	if r, ok := v.Release(v.TargetRelease(a)); ok {
		sum.Policy = r.Logs
	}
	var mu sync.Mutex
	var asking sync.WaitGroup
	for n := range v.Nodes() {
		asking.Go(func() {
			defer panics.Recover(ctx)
			kept, ok := s.keptOn(ctx, n.ID, a.Name)
			mu.Lock()
			defer mu.Unlock()
			if !ok {
				sum.Missing = append(sum.Missing, n.ID)
				return
			}
			sum.Size += kept.Size
			if sum.Since.IsZero() || !kept.Since.IsZero() && kept.Since.Before(sum.Since) {
				sum.Since = kept.Since
			}
		})
	}
	asking.Wait()
	slices.Sort(sum.Missing)
	return sum
}

func (s *Server) keptOn(ctx context.Context, node api.NodeID, app api.AppName) (kept api.LogsKept, ok bool) {
	stream, err := s.cfg.Agents.OpenStream(ctx, node, &pb.Open{
		Kind: kindLogs, App: string(app), Query: pb.Marshal(api.LogQuery{App: app, Kept: true}),
	})
	if err != nil {
		return kept, false
	}
	f, err := stream.Recv()
	if err != nil || f.GetAnswer() == nil {
		return kept, false
	}
	kept, err = pb.Unmarshal[api.LogsKept](f.GetAnswer())
	return kept, err == nil
}
