package troubles

import (
	"slipway/api"
)

// alerts finds the alerts of an app that fire, or whose query has no answer.
func (s *search) alerts(a *api.App) {
	r, ok := s.v.Release(a.Release)
	if !ok {
		return
	}
	for _, alert := range r.Alerts {
		f, fires := s.v.Firing(a.Name, alert.Name)
		if !fires {
			continue
		}
		t := api.Trouble{
			Kind: api.TroubleAlert, App: a.Name, Object: alert.Name, State: "firing", Summary: alert.Summary,
			Urgent: alert.Urgent, Since: f.Since, Next: []string{command(a.Name, "metrics", "--query", alert.Query)},
		}
		for _, series := range f.Series {
			t.Evidence = append(t.Evidence, "when the alert started firing, its query returned "+series)
		}
		if f.Problem != "" {
			t.State, t.Summary, t.Urgent = "failed", "the query for alert "+alert.Name+" is failing", false
			t.Object, t.Evidence = alert.Name+"/query", []string{f.Problem} // it is another trouble than the alert's
		} else if spec, ok := s.v.Spec(a.Release, alert.Service); ok {
			t.Next = []string{
				command(a.Name, "metrics", string(alert.Service)),
				command(a.Name, "logs", "--service", string(alert.Service), "--last", "50", "--no-follow"),
			}
			if cause, found := s.serviceTrouble(a, spec); found && cause.Urgent {
				t.Cause = api.TroubleKey(cause.Kind, cause.App, cause.Object)
			}
		}
		s.add(t)
	}
}
