package core

import (
	"context"

	"slipway/api"
	"slipway/raftstore/state"
)

// LimitedToken returns the token of the caller if it is for some apps only. Callers.Visible says whether it reaches
// the app that has a name now. Deleted apps, and what carries only a name, need the token itself.
func (s *Server) LimitedToken(ctx context.Context, v *state.View) (*state.Token, bool) {
	id, _, _ := s.Cfg.Callers.Pass(ctx)
	t, ok := v.Token(id)
	return t, ok && len(t.Apps) > 0
}

// Reaches reports whether the caller may know about an app, which may be a deleted one.
func (s *Server) Reaches(ctx context.Context, v *state.View, a *api.App) bool {
	if t, limited := s.LimitedToken(ctx, v); limited {
		return v.Reaches(t, a)
	}
	return s.Cfg.Callers.Visible(ctx, a.Name)
}

// Spans returns the times of which the caller may see the events and metrics that carry the name of an app.
func (s *Server) Spans(ctx context.Context, v *state.View, name api.AppName) state.Spans {
	if t, limited := s.LimitedToken(ctx, v); limited {
		return v.SpansOf(t, name)
	}
	if s.Cfg.Callers.Visible(ctx, name) {
		return state.Spans{{}}
	}
	return nil
}
