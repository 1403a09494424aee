package server

import (
	"net/http"
	"strings"

	"slipway/raftstore/state"
	"slipway/server/console"
	"slipway/server/git"
)

// consoleURL returns where people find the console: at the routers if it is published, and otherwise at this server.
func (s *Server) consoleURL(v *state.View) string {
	if host := v.Rack().ConsoleHost(); host != "" {
		return v.Rack().URL(host) + console.Path
	}
	return "https://" + s.cfg.HTTPAddr + console.Path
}

// onlyConsole lets requests for the published name of the console reach nothing else but the webhooks of git hosts.
// They come from anywhere.
func onlyConsole(rack func() state.Rack, all http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host, _, _ := strings.Cut(r.Host, ":")
		is := func(name string) bool { return name != "" && strings.EqualFold(strings.TrimSuffix(host, "."), name) }
		switch now := rack(); {
		case forwarded(r) && !strings.HasPrefix(r.RequestURI, "/"): // its host is not the one that a router has checked
			http.NotFound(w, r)
		case !is(now.ConsoleHost()) && !(is(now.FormerConsole) && forwarded(r)):
			all.ServeHTTP(w, r)
		case !is(now.ConsoleHost()):
			http.NotFound(w, r)
		case strings.HasPrefix(r.URL.Path, console.Path): // the mux redirects a path with dots, and does not follow it
			all.ServeHTTP(w, r)
		case strings.HasPrefix(r.URL.Path, git.HookPath) && r.Method == http.MethodPost:
			all.ServeHTTP(w, r)
		case r.URL.Path == "/" || r.URL.Path+"/" == console.Path:
			http.Redirect(w, r, console.Path, http.StatusFound)
		default:
			http.NotFound(w, r)
		}
	})
}

// forwarded reports whether a request has come through a router or another proxy.
func forwarded(r *http.Request) bool { return len(r.Header.Values("X-Forwarded-For")) > 0 }
