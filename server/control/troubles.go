package control

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/steps/autoscale"
	"slipway/server/term"
	"slipway/server/troubles"
)

// troubleWatch has what the leader remembers to find troubles. A new leader begins without it.
type troubleWatch struct {
	mu     sync.Mutex
	leader time.Time // when this server became the leader; zero if it is not
	memo   troubles.Memo
	drains []troubles.Drain
	capped map[api.ServiceKey]autoscale.Capped
	// found has the troubles of the last search, by key. Records of processes are deleted, and some troubles have no
	// time in the state, so only this knows how long they have lasted.
	found map[string]api.Trouble
	// failing is what watchRequests found last.
	failing failingRoutes
}

// reset forgets everything. leader is when this server became the leader, or zero if it is not any more.
func (w *troubleWatch) reset(leader time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.leader, w.memo, w.drains, w.found = leader, troubles.Memo{}, nil, nil
	w.capped = nil
}

// NoteCapped stores which services need more copies than their maximum.
func (s *Server) NoteCapped(capped map[api.ServiceKey]autoscale.Capped) {
	s.troubleWatch.mu.Lock()
	defer s.troubleWatch.mu.Unlock()
	s.troubleWatch.capped = capped
}

// setDrains stores what the nodes have said about the drains.
func (w *troubleWatch) setDrains(drains []troubles.Drain) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.drains = drains
}

// Troubles returns what is wrong now with an app, or with everything if app is "". Only the leader knows that.
func (s *Server) Troubles(v *state.View, app api.AppName) ([]api.Trouble, error) {
	in := troubles.Input{Now: s.cfg.Now(), App: app, Login: troubles.LoginOutage(s.issuers.Outage())}
	if s.cfg.Members != nil && app == "" {
		var err error
		if in.Servers, err = s.cfg.Members.Servers(); err != nil {
			return nil, err
		}
	}
	if s.cfg.Panics != nil && app == "" {
		in.Panics = s.cfg.Panics()
	}
	if s.cfg.Disks != nil {
		in.Disks = s.cfg.Disks.Findings()
	}
	w := &s.troubleWatch
	w.mu.Lock()
	defer w.mu.Unlock()
	in.Failing, in.Seen = w.failing, s.cfg.Seen
	if in.Leader, in.Drains, in.Memo = w.leader, w.drains, &w.memo; in.Leader.IsZero() {
		in.Leader = in.Now // its term is just beginning
	}
	in.Capped = w.capped
	list := troubles.Find(v, in)
	w.date(list, app, in.Now)
	return list, nil
}

// date gives each trouble the earliest time that is known for it, and forgets the troubles that have ended.
func (w *troubleWatch) date(list []api.Trouble, app api.AppName, now time.Time) {
	for i := range list {
		t := &list[i]
		if t.Since.IsZero() || t.Since.After(now) { // the clock of a node may be ahead
			t.Since = now.UTC()
		}
		if before, ok := w.found[t.Key]; ok && before.Since.Before(t.Since) {
			t.Since = before.Since
		}
	}
	if app == "" || w.found == nil {
		w.found = map[string]api.Trouble{}
	}
	maps.DeleteFunc(w.found, func(_ string, t api.Trouble) bool { return t.App == app })
	for _, t := range list {
		w.found[t.Key] = api.Trouble{App: t.App, Since: t.Since}
	}
}

// visibleTroubles is Troubles for the caller. A token for some apps does not see the troubles of the rack. What the
// target of a drain or a channel answers may be secret, so only admins get it.
func (s *Server) visibleTroubles(ctx context.Context, v *state.View, app api.AppName) ([]api.Trouble, error) {
	list, err := s.Troubles(v, app)
	list = slices.DeleteFunc(list, func(t api.Trouble) bool {
		return !s.cfg.Callers.Visible(ctx, t.App) || t.Reason == troubles.ReasonTokenExpires && !s.cfg.Callers.IsAdmin(ctx)
	})
	for i := range list {
		switch t := &list[i]; {
		case s.cfg.Callers.IsAdmin(ctx):
		case t.Kind == api.TroubleDrain:
			t.Evidence, t.Next, t.Advice = nil, nil, "Ask an admin: only they can see the log drains."
		case t.Kind == api.TroubleChannel && t.App == "":
			t.Evidence, t.Next, t.Advice = nil, nil, "Ask an admin: only they can see the channels of the rack."
		}
	}
	return list, err
}

// drainsEvery is how often the leader asks the nodes about the drains, if there are any.
const drainsEvery = 20 * time.Second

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

// watchTroubles collects what troubles need beside the state, until ctx ends. Only the leader runs it.
func (s *Server) watchTroubles(ctx context.Context) error {
	began := s.cfg.Now()
	s.troubleWatch.reset(began)
	defer s.troubleWatch.reset(time.Time{})
	var drains []troubles.Drain
	for range term.Ticks(ctx, drainsEvery) {
		drains = troubles.NoteDrains(drains, s.drainReports(ctx), began, s.cfg.Now())
		s.troubleWatch.setDrains(drains)
	}
	return nil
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
