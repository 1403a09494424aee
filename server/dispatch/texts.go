package dispatch

import "slipway/api"

// openTexts gives an assignment the real settings in place of sealed texts.
func openTexts(a *api.Assignment, open api.TextFunc) {
	sealed := a.Spec
	a.Spec = sealed.WithTexts(open)
	note := func(path string) {
		if api.HasSealed(path) {
			if a.Written == nil {
				a.Written = map[string]string{}
			}
			a.Written[open(path)] = api.AsWritten(path)
		}
	}
	note(sealed.Health.Path)
	for _, p := range []*api.Probe{sealed.Liveness, sealed.Startup} {
		if p != nil {
			note(p.Path)
		}
	}
	if sealed.Metrics != nil {
		note(sealed.Metrics.Path)
	}
	if a.Build != nil {
		a.Build.Services = api.ServicesWithTexts(a.Build.Services, open)
	}
}

// openRoutes is openTexts for a route table. It changes the list of routes, but nothing that they point to.
func openRoutes(routes []api.Route, open api.TextFunc) {
	for i := range routes {
		routes[i].HTTP = routes[i].HTTP.WithTexts(open)
	}
}
