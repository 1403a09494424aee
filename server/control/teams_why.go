package control

import (
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/internal/history"
	"slipway/raftstore/state"
)

// quotaFor says why the team of an app would refuse a change; "" if it would not.
func quotaFor(v *state.View, app api.AppName, c api.Change) string {
	var err *api.Error
	if c.Deploy != nil {
		err = v.CheckQuota(planned(app, c.Deploy))
	} else if len(c.Scale) > 0 {
		var changed []api.Service
		for k, count := range c.Scale {
			s := api.Service{Key: k}
			if stored, ok := v.Service(k); ok {
				s = *stored
			}
			s.Override = (&api.ScaleOverride{Count: &count}).Over(s.Override)
			changed = append(changed, s)
		}
		err = v.CheckScale(app, changed...)
	}
	if err == nil {
		return ""
	}
	return err.Message
}

// planned returns what a quota needs of a release that does not exist yet. An NFS server with the name of a resource
// may be a file system that AWS holds, which only the release itself can tell.
func planned(app api.AppName, services []api.ServiceSpec) *api.Release {
	r := &api.Release{App: app, Services: services, Managed: map[api.ResourceName]map[string]string{}}
	for i := range services {
		for _, server := range state.ShareServers(&services[i]) {
			if api.CheckName("resource", server) == nil {
				r.Managed[api.ResourceName(server)] = map[string]string{"type": "efs"}
			}
		}
	}
	return r
}

// quota adds what the quota of its team keeps from an app.
func (w *whyBuilder) quota(a *api.App) {
	for _, over := range w.view.Room(a.Name).Over() {
		w.add(time.Time{}, string(a.Name), "cannot grow: %s; see: slipway teams info %s", over, a.Team)
	}
	for s := range w.view.Services(a.Name) {
		if auto := s.Auto; auto != nil && auto.Quota != "" && (s.Override == nil || s.Override.Count == nil) {
			w.add(auto.At, string(s.Key.Service), "stays at %d: %s", auto.Count, auto.Quota)
		}
	}
}

// warnDropped warns if a node has dropped series of an app in the time of a query. The caller holds f.mu.
func (f *collection) warnDropped(s history.Series) {
	spans := f.visible(s.Labels)
	points, _ := history.Decode(s.Chunk) // a damaged note warns of nothing
	if slices.ContainsFunc(points, func(p history.Point) bool {
		at := time.UnixMilli(p.At)
		return spans.Contain(at) && !at.Before(f.query.From) && !at.After(f.query.To)
	}) {
		f.warnings.Add(fmt.Errorf("series of app %s are missing: a node had no room for more in that hour, or its team "+
			"had none; use fewer values in labels, and see: slipway teams", label(s.Labels, "app")))
	}
}
