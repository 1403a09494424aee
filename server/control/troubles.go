package control

import (
	"context"
	"slices"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/troubles"
)

// visibleTroubles is Troubles for the caller. A token for some apps does not see the troubles of the rack. What the
// target of a drain or a channel answers may be secret, so only admins get it.
func (s *Server) visibleTroubles(ctx context.Context, v *state.View, app api.AppName) ([]api.Trouble, error) {
	list, err := s.troubles.FindFor(v, app, func(other api.AppName) bool { return s.cfg.Callers.Visible(ctx, other) })
	list = slices.DeleteFunc(list, func(t api.Trouble) bool {
		return !s.cfg.Callers.Visible(ctx, t.App) || t.Reason == troubles.ReasonTokenExpires && !s.cfg.Callers.IsAdmin(ctx)
	})
	for i := range list {
		switch t := &list[i]; {
		case s.cfg.Callers.IsAdmin(ctx):
		case t.Kind == api.TroubleDrain:
			t.Evidence, t.Next, t.Advice = nil, nil, "Ask an admin: only they can see the log drains."
		case t.Kind == api.TroubleChannel && t.App == "":
			t.Evidence, t.Next, t.Advice = nil, nil, "Ask an admin: only they can see the rack's channels."
		}
	}
	return list, err
}

// ListTroubles lists what is wrong now.
func (s *Server) ListTroubles(ctx context.Context, r *pb.AppRequest) ([]api.Trouble, error) {
	v, err := s.read(ctx)
	if err == nil && r.GetApp() != "" {
		_, err = s.findApp(ctx, v, r.GetApp())
	}
	if err != nil {
		return nil, err
	}
	return s.visibleTroubles(ctx, v, api.AppName(r.GetApp()))
}

// drainReports returns the drains, with the counts of the machines that answer. The others have troubles of their own.
func (s *Server) drainReports(ctx context.Context) []api.Drain {
	v := s.cfg.Store.View()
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
