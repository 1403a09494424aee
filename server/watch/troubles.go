package watch

import (
	"context"
	"maps"
	"sync"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps/autoscale"
	"slipway/server/term"
	"slipway/server/troubles"
)

// memory has what the leader remembers to find troubles. A new leader begins without it.
type memory struct {
	mu     sync.Mutex
	leader time.Time // when this server became the leader; zero if it is not
	memo   troubles.Memo
	drains []troubles.Drain
	capped map[api.ServiceKey]autoscale.Capped
	// refusals and unsurveyed are as in troubles.Input.
	refusals   map[api.AppName][]troubles.Refusal
	unsurveyed map[api.NodeID]string
	// found has the troubles of the last search, by key. Records of processes are deleted, and some troubles have no
	// time in the state, so only this knows how long they have lasted.
	found map[string]api.Trouble
	// failing is what RunRequests found last.
	failing failingRoutes
}

// reset forgets everything. leader is when this server became the leader, or zero if it is not any more.
func (w *memory) reset(leader time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.leader, w.memo, w.drains, w.found = leader, troubles.Memo{}, nil, nil
	w.capped, w.refusals, w.unsurveyed = nil, nil, nil
}

// NoteCapped stores which services need more copies than their maximum.
func (wt *Watcher) NoteCapped(capped map[api.ServiceKey]autoscale.Capped) {
	wt.memory.mu.Lock()
	defer wt.memory.mu.Unlock()
	wt.memory.capped = capped
}

// NoteRefusals stores which calls between apps are being refused.
func (wt *Watcher) NoteRefusals(all []troubles.Refusal) {
	byApp := map[api.AppName][]troubles.Refusal{}
	for _, r := range all {
		byApp[r.FromApp] = append(byApp[r.FromApp], r)
	}
	wt.memory.mu.Lock()
	defer wt.memory.mu.Unlock()
	wt.memory.refusals = byApp
}

// NoteClosing stores which nodes keep an upgraded rack from closing its apps, and why.
func (wt *Watcher) NoteClosing(unsurveyed map[api.NodeID]string) {
	wt.memory.mu.Lock()
	defer wt.memory.mu.Unlock()
	wt.memory.unsurveyed = unsurveyed
}

// setDrains stores what the nodes have said about the drains.
func (w *memory) setDrains(drains []troubles.Drain) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.drains = drains
}

// Files returns what the leader has learned about the files on the servers.
func (wt *Watcher) Files() troubles.Files {
	if wt.cfg.Files == nil {
		return troubles.Files{}
	}
	return wt.cfg.Files()
}

// Find returns what is wrong now with an app, or with everything if app is "". Only the leader knows that.
func (wt *Watcher) Find(v *state.View, app api.AppName) ([]api.Trouble, error) {
	return wt.FindFor(v, app, nil)
}

// FindFor is Find for a reader who can see only some apps; see troubles.Input.Visible.
func (wt *Watcher) FindFor(v *state.View, app api.AppName, visible func(api.AppName) bool) ([]api.Trouble, error) {
	in := troubles.Input{Now: wt.cfg.Now(), App: app, Login: troubles.LoginOutage(wt.cfg.Issuers.Outage())}
	in.Files, in.NeedsBucket, in.Unprotected = wt.Files(), wt.cfg.NeedsBucket, wt.cfg.Unprotected
	in.Secrets = wt.cfg.Secrets
	if wt.cfg.Members != nil && app == "" {
		var err error
		if in.Servers, err = wt.cfg.Members.Servers(); err != nil {
			return nil, err
		}
	}
	if wt.cfg.Panics != nil && app == "" {
		in.Panics = wt.cfg.Panics()
	}
	if wt.cfg.Disks != nil {
		in.Disks = wt.cfg.Disks.Findings()
	}
	w := &wt.memory
	w.mu.Lock()
	defer w.mu.Unlock()
	in.Failing, in.Seen = w.failing, wt.cfg.Seen
	if in.Leader, in.Drains, in.Memo = w.leader, w.drains, &w.memo; in.Leader.IsZero() {
		in.Leader = in.Now // its term is just beginning
	}
	in.Capped, in.Refusals, in.Unsurveyed, in.Visible = w.capped, w.refusals, w.unsurveyed, visible
	list := troubles.Find(v, in)
	w.date(list, app, in.Now)
	return list, nil
}

// date gives each trouble the earliest time that is known for it, and forgets the troubles that have ended.
func (w *memory) date(list []api.Trouble, app api.AppName, now time.Time) {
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

// drainsEvery is how often the leader asks the nodes about the drains, if there are any.
const drainsEvery = 20 * time.Second

// Run collects what troubles need beside the state, until ctx ends. Only the leader runs it.
func (wt *Watcher) Run(ctx context.Context) error {
	began := wt.cfg.Now()
	wt.memory.reset(began)
	defer wt.memory.reset(time.Time{})
	var drains []troubles.Drain
	for range term.Ticks(ctx, drainsEvery) {
		drains = troubles.NoteDrains(drains, wt.cfg.Drains(ctx), began, wt.cfg.Now())
		wt.memory.setDrains(drains)
	}
	return nil
}
