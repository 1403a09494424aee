package ingress

import (
	"cmp"
	"net"
	"net/url"
	"slices"
	"strconv"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// verify gives a route its forward auth, and the addresses of the service that this names.
func verify(v *state.View, a *api.App, s *api.Service, r *api.Route) {
	r.HTTP = guarding(r.HTTP, newestHTTP(v, s))
	if v.BehindLogin(a.Name) && (!r.Bucket || v.HoldsCopiedData(a)) { // other previews may have public objects
		guardPreview(v, r)
		return
	}
	if v.BehindPassword(a) {
		requirePassword(r, a.VisitorPassword)
	}
	auth := forwardAuth(r.HTTP)
	if auth == nil {
		return
	}
	key, inside := auth.Service(v.Rack().Name, s.Key.App)
	if !inside {
		return
	}
	at, _ := url.Parse(auth.URL) // Service has parsed it
	r.Verifier = &api.Verifier{Key: key}
	for q := range v.LiveOf(key) {
		if spec, ok := v.Spec(q.Release, q.Service); ok && q.Kind == api.KindService && serves(q) {
			port := cmp.Or(at.Port(), strconv.Itoa(spec.Port.Number))
			r.Verifier.Addrs = append(r.Verifier.Addrs, net.JoinHostPort(q.Observed.Addr, port))
		}
	}
}

// guardTimeout limits the answer of a server about a request for a preview.
const guardTimeout = 10 * time.Second

// guardPreview makes the servers the forward auth of a route. A pull request can open no path, and clients cannot set
// the headers that its own forward auth would.
func guardPreview(v *state.View, r *api.Route) {
	settings := *cmp.Or(r.HTTP, &api.HTTP{})
	settings.Open, settings.ForwardAuth = nil, &api.ForwardAuth{
		URL:     "https://servers" + state.PreviewGuardPath + "?app=" + string(r.Key.App),
		Headers: cmp.Or(settings.ForwardAuth, &api.ForwardAuth{}).Headers, Timeout: guardTimeout,
	}
	r.HTTP, r.Verifier = &settings, &api.Verifier{Key: api.ConsoleKey}
	console, _ := v.ConsoleRoute()
	for _, server := range console.Targets {
		r.Verifier.Addrs = append(r.Verifier.Addrs, server.Addr)
	}
}

// requirePassword makes the generated password the only one of a route. The manifest can open no path.
func requirePassword(r *api.Route, password *api.VisitorPassword) {
	settings := *cmp.Or(r.HTTP, &api.HTTP{})
	settings.Open, settings.Logins = nil, []api.Login{{User: api.VisitorUser, Hash: password.Hash}}
	r.HTTP = &settings
}

// newestHTTP returns the settings that the newest copies of a service expect.
func newestHTTP(v *state.View, s *api.Service) *api.HTTP {
	a, ok := v.App(s.Key.App)
	if !ok || len(s.Want) == 0 {
		return nil
	}
	release := s.Want[0].Release
	if to := v.TargetRelease(a); v.SameProcesses(release, to, s.Key.Service) { // the copies were kept
		release = to
	}
	if spec, ok := v.Spec(release, s.Key.Service); ok {
		return spec.HTTP
	}
	return nil
}

// guarding returns the settings of a route. While a canary runs, they are those of the old release. But new copies
// believe the headers of their forward auth. So if only they have one, it applies at once, and so do further headers.
func guarding(old, newest *api.HTTP) *api.HTTP {
	switch {
	case forwardAuth(newest) == nil:
		return old
	case forwardAuth(old) == nil:
		return newest
	}
	both, auth := *old, *old.ForwardAuth
	for _, name := range newest.ForwardAuth.Headers {
		if !slices.Contains(auth.Headers, name) {
			auth.Headers = append(slices.Clip(auth.Headers), name)
		}
	}
	both.ForwardAuth = &auth
	return &both
}

func forwardAuth(h *api.HTTP) *api.ForwardAuth {
	if h == nil {
		return nil
	}
	return h.ForwardAuth
}

// concerned returns the apps that have changed, and those whose forward auth is a service of another app: that may have
// changed, or be gone.
func concerned(v *state.View, ch state.Changes) []*api.App {
	apps := steps.Apps(v, ch)
	if ch.All {
		return apps
	}
	for r := range v.Verified() {
		a, ok := v.App(r.Key.App)
		if ok && r.Verifier != nil && r.Verifier.Key.App != a.Name && !slices.Contains(apps, a) {
			apps = append(apps, a)
		}
	}
	return apps
}
