package machines

import (
	"context"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/server/control/core"
	"slipway/server/troubles"
)

// drainsEvery is how often the leader asks the nodes about the drains, if there are any.
const drainsEvery = 20 * time.Second

// ListTroubles lists what is wrong now.
func (s Machines) ListTroubles(ctx context.Context, r *pb.AppRequest) (*pb.Documents, error) {
	v, err := s.Read(ctx)
	if err == nil && r.GetApp() != "" {
		_, err = s.FindApp(ctx, v, r.GetApp())
	}
	if err != nil {
		return nil, pb.Error(err)
	}
	return core.Docs(s.VisibleTroubles(ctx, v, api.AppName(r.GetApp())))
}

// WatchTroubles collects what troubles need beside the state, until ctx ends. Only the leader runs it.
func (s Machines) WatchTroubles(ctx context.Context) error {
	began := s.Cfg.Now()
	s.Watch.Reset(began)
	defer s.Watch.Reset(time.Time{})
	tick := time.NewTicker(drainsEvery)
	defer tick.Stop()
	var drains []troubles.Drain
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-tick.C:
		}
		drains = troubles.NoteDrains(drains, s.drainReports(ctx), began, s.Cfg.Now())
		s.Watch.SetDrains(drains)
	}
}

// drainReports returns the drains, with the counts of the machines that answer. The others have troubles of their own.
func (s Machines) drainReports(ctx context.Context) []api.Drain {
	v := s.Cfg.Store.View()
	list := allDrains(v)
	if len(list) == 0 {
		return nil
	}
	for _, a := range s.askAboutDrains(ctx, v, "", drainAnswerMax) {
		for i := range list {
			if counts, runs := a.drains[list[i].Name]; runs {
				list[i].Nodes = append(list[i].Nodes, api.DrainStatus{Node: a.node.ID, Name: a.node.Name, DrainCounts: counts})
			}
		}
	}
	return list
}
