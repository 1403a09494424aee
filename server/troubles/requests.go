package troubles

import (
	"fmt"
	"slices"

	"slipway/api"
	"slipway/internal/requests"
)

// failingRequests finds the routes whose visitors get errors. Each has its own trouble, so that one never hides the
// next. It runs after the troubles that can be their cause.
func (s *search) failingRequests(a *api.App) {
	if r, ok := s.v.Release(a.Release); !ok || r.Stopped {
		return
	}
	for _, f := range s.Failing[a.Name] {
		if _, ok := s.v.Spec(a.Release, f.service); ok {
			s.add(s.requestsTrouble(a, f))
		}
	}
}

func (s *search) requestsTrouble(a *api.App, f FailingRoute) api.Trouble {
	service := string(f.service)
	t := api.Trouble{
		Kind: api.TroubleRequests, App: a.Name, Object: service, Route: f.route, State: "failing", Urgent: f.regressed,
		Since: f.since, Cause: s.causeOfFailing(a.Name, service),
		Next: []string{command(a.Name, "apps", "requests", service)},
		Evidence: []string{fmt.Sprintf(
			"%.0f of %.0f such requests to %s failed; errors from the app: %.0f, from the router: %.0f",
			f.count.failed(), f.count.total, service, f.count.byApp, f.count.byRouter)},
	}
	if n := f.count.unanswered; n > 0 {
		t.Evidence = append(t.Evidence, fmt.Sprintf("%.0f clients gave up waiting for a response", n))
	}
	if !f.regressed {
		t.Evidence = append(t.Evidence,
			"not urgent: these requests did no better in the last hour, or too few clients are affected")
	}
	subject, start := f.route+" requests", "at "+stamp(f.since)
	if f.route == "" {
		subject = "requests to " + service
	}
	if d, ok := s.v.Deployment(f.deployment); ok && t.Cause == "" {
		if release, ok := s.v.Release(d.Release); ok {
			start = fmt.Sprintf("with v%d (%s before)", release.Number, requests.Percent(f.baseline.share()))
			if 2*f.count.byApp >= f.count.failed() { // a network fault causes errors of the router too
				t.Undo, t.Advice = s.undo(a, d)
			}
		}
	}
	t.Summary = fmt.Sprintf("%s of %s are failing, starting %s", requests.Percent(f.count.share()), subject, start)
	return t
}

// causeOfFailing returns the key of an urgent trouble of the service or of one of its app's databases, or "".
func (s *search) causeOfFailing(app api.AppName, service string) string {
	i := slices.IndexFunc(s.found, func(t api.Trouble) bool {
		explains := t.Kind == api.TroubleService && t.Object == service || t.Kind == api.TroubleDatabase
		return t.App == app && t.Urgent && explains
	})
	if i < 0 {
		return ""
	}
	return s.found[i].Key
}
