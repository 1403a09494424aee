package core

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/troubles"
)

// Watch has what the leader remembers to find troubles. A new leader begins without it.
type Watch struct {
	mu     sync.Mutex
	leader time.Time // when this server became the leader; zero if it is not
	memo   troubles.Memo
	drains []troubles.Drain
	// found has the troubles of the last search, by key. Records of processes are deleted, and some troubles have no
	// time in the state, so only this knows how long they have lasted.
	found map[string]api.Trouble
}

// Reset forgets everything. leader is when this server became the leader, or zero if it is not any more.
func (w *Watch) Reset(leader time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.leader, w.memo, w.drains, w.found = leader, troubles.Memo{}, nil, nil
}

// SetDrains stores what the nodes have said about the drains.
func (w *Watch) SetDrains(drains []troubles.Drain) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.drains = drains
}

// Troubles returns what is wrong now with an app, or with everything if app is "". Only the leader knows that.
func (s *Server) Troubles(v *state.View, app api.AppName) ([]api.Trouble, error) {
	in := troubles.Input{Now: s.Cfg.Now(), App: app}
	if s.Cfg.Members != nil && app == "" {
		var err error
		if in.Servers, err = s.Cfg.Members.Servers(); err != nil {
			return nil, err
		}
	}
	w := &s.Watch
	w.mu.Lock()
	defer w.mu.Unlock()
	if in.Leader, in.Drains, in.Memo = w.leader, w.drains, &w.memo; in.Leader.IsZero() {
		in.Leader = in.Now // its term is just beginning
	}
	list := troubles.Find(v, in)
	w.date(list, app, in.Now)
	return list, nil
}

// date gives each trouble the earliest time that is known for it, and forgets the troubles that have ended.
func (w *Watch) date(list []api.Trouble, app api.AppName, now time.Time) {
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

// VisibleTroubles is Troubles for the caller. A token for some apps does not see the troubles of the rack. What the
// target of a drain answers may be secret, so only admins get it.
func (s *Server) VisibleTroubles(ctx context.Context, v *state.View, app api.AppName) ([]api.Trouble, error) {
	list, err := s.Troubles(v, app)
	list = slices.DeleteFunc(list, func(t api.Trouble) bool { return !s.Cfg.Callers.Visible(ctx, t.App) })
	for i := range list {
		if t := &list[i]; t.Kind == api.TroubleDrain && !s.Cfg.Callers.IsAdmin(ctx) {
			t.Evidence, t.Next, t.Advice = nil, nil, "Ask an admin: only they can see the drains."
		}
	}
	return list, err
}
