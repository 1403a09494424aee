package control

import (
	"time"

	"slipway/api"
)

// quota adds what the quota of its team keeps from an app.
func (w *whyBuilder) quota(a *api.App) {
	for _, over := range w.view.Room(a.Name).Over() {
		w.add(time.Time{}, string(a.Name), "cannot grow: %s; see: slipway rack teams info %s", over, a.Team)
	}
	for s := range w.view.Services(a.Name) {
		if auto := s.Auto; auto != nil && auto.Quota != "" && (s.Override == nil || s.Override.Count == nil) {
			w.add(auto.At, string(s.Key.Service), "stays at %d: %s", auto.Count, auto.Quota)
		}
	}
}
