package router

import (
	"net/http"
	"net/netip"
	"time"

	"slipway/agent/router/clients"
	"slipway/agent/router/http1"
	"slipway/agent/router/routes"
	"slipway/agent/router/web"
	"slipway/api"
)

// ServeHTTP answers one request, or all that follow on its connection.
func (r *Router) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	if req.ProtoMajor == 2 && !r.cfg.StandardHTTP {
		clients.Batch(req)
	}
	if r.cfg.StandardHTTP || !r.persistent.Take(w, req, r.answer) {
		r.answer(w, req)
	}
}

// answer answers one request.
func (r *Router) answer(w http.ResponseWriter, req *http.Request) {
	r.counters.requests.Add(1)
	// Close the connection after a request with a transfer coding. A proxy in front of the router may have seen the
	// request end elsewhere if it came over HTTP/1.0, which has no transfer codings, or also had a Content-Length,
	// which net/http does not report. What follows could then be a smuggled request (RFC 9112 §6.1).
	t := r.table.Load()
	if r.replaced.Load() || t.Spec.Reconnect || !req.ProtoAtLeast(1, 1) || len(req.TransferEncoding) > 0 {
		w.Header()["Connection"] = []string{"close"}
	}
	if req.URL.Path == HealthPath {
		if why := r.unhealthy(t, req); why != "" {
			refuse(w, http.StatusServiceUnavailable, why)
			return
		}
	}
	host, ok := routes.NormalHost(req.Host)
	if req.Host == "" && req.URL.Path == HealthPath { // HTTP/1.0, which some load balancers still use
		r.unrouted(w, req, t, host)
		return
	}
	if !ok || !http1.WellFormed(req) {
		refuse(w, http.StatusBadRequest, "malformed request")
		return
	}
	if answer, ok := t.Challenges.HTTP(req, host); ok {
		w.Header()["Content-Type"] = []string{"text/plain"}
		_, _ = w.Write([]byte(answer))
		return
	}
	rt := t.Find(host)
	if rt == nil {
		r.unrouted(w, req, t, host)
		return
	}
	from := r.clients.Info(req)
	// A trusted proxy may use one connection for all hosts, with any server name.
	if req.TLS != nil && !from.Proxied && !r.sameRoute(t, req.TLS.ServerName, host, rt) &&
		!r.covers(req.TLS.ServerName, host) {
		refuse(w, http.StatusMisdirectedRequest, "the connection was made for another host")
		return
	}
	rt, prefix, ok := rt.At(http1.Target(req))
	if rt == nil {
		r.pathless(w, req, host, ok)
		return
	}
	if rt.Web.Strips() {
		from.Prefix = prefix
	}
	f := &proxyRequest{router: r, route: rt, prefix: prefix, begun: time.Now(), w: w, r: req, client: from}
	if rt.Web != nil {
		f.web = rt.Web.Begin(w, req, from)
		f.w = f.web
	}
	counted := rt.Metrics.ByRoute.Begin(req.Method, http1.Target(req))
	f.pattern = counted.Pattern
	load := rt.Metrics.InFlight
	load.Inc()
	defer func() {
		f.rateCopy()
		f.releaseTarget()
		load.Dec()
		r.record(f, f.begun)
		r.countByRoute(f, &counted)
	}()
	f.serve(host)
}

func (f *proxyRequest) serve(host string) {
	switch {
	case f.route.Moved != nil, f.route.Redirect && f.client.Proto == "http" && f.router.httpsPort != 0:
		f.redirect(host)
		return
	case !f.route.Admits(f.client.Addr):
		f.refuse(http.StatusForbidden, "your address is not allowed here")
		return
	case !f.mayCall(f.route):
		f.refuse(http.StatusForbidden, "your app may not call this service; see: slipway apps network")
		return
	case f.web != nil && !f.admit(host):
		return
	case f.route.Gate != nil && !f.wait(host):
		return
	}
	// Only what is meant for a copy scales the service, or keeps it awake.
	f.admitted = true
	f.route.Traffic.Begin()
	defer f.route.Traffic.End()
	if !f.acquireTarget(host) {
		f.refuseWithoutTarget()
		return
	}
	defer f.endTurn(false)
	if f.route.Scheme == api.SchemeGRPC {
		f.serveGRPC(host)
		return
	}
	f.exchange(host)
}

func (f *proxyRequest) refuseWithoutTarget() {
	if f.r.Context().Err() != nil {
		f.status = statusClientGone
		return
	}
	f.refuse(http.StatusServiceUnavailable, "no process of "+f.route.Key.String()+" is ready")
	f.router.failures.note(f.route.Key, f.status, errNoTarget)
}

// mayCall reports whether the client may use a route, if it is a process of the rack.
func (f *proxyRequest) mayCall(rt *routes.Route) bool {
	client, _ := netip.ParseAddr(f.client.Addr) // what is no address is no process
	ctx, gate, whitelist := f.r.Context(), f.router.gate, rt.Whitelist()
	if len(whitelist) > 0 {
		if peer := clients.Peer(f.r); peer != client && !gate.AdmitsProxy(ctx, peer, rt.Key, whitelist) {
			return false
		}
	}
	return gate.Admits(ctx, client, rt.Key, whitelist)
}

// admit refuses the request if it breaks a limit of its service, or lacks a login.
func (f *proxyRequest) admit(host string) bool {
	if f.r.URL.Path == HealthPath && f.route.Web.Private() { // a load balancer has no password, and must not see the app
		f.status = healthy(f.w)
		return false
	}
	open := f.route.Web.Opens(http1.Strip(web.PathOf(http1.Target(f.r)), f.client.Prefix)) ||
		f.route.Bucket && bucketChecks(f.r)
	status, text := f.web.Admit(f.client.Addr, f.route.Scheme != api.SchemeGRPC, open)
	if f.route.Bucket && !open {
		dropBasicAuth(f.r.Header)
	}
	if status == http.StatusRequestEntityTooLarge && f.r.ProtoMajor == 1 {
		clients.Linger(f.r)
	}
	switch status {
	case 0:
		return f.verify(host, open)
	case http.StatusNoContent:
		f.status = status
		f.w.WriteHeader(status)
	default:
		f.refuse(status, text)
	}
	return false
}

// ambiguousPath is why the router refuses a path that servers read in different ways.
const ambiguousPath = "the path is ambiguous; write it without dot segments, doubled slashes and needless encoding"

// pathless responds for a path without a route, at a host that has others. clear is false if the path is ambiguous.
func (r *Router) pathless(w http.ResponseWriter, req *http.Request, host string, clear bool) {
	switch {
	case !clear:
		refuse(w, http.StatusBadRequest, ambiguousPath)
	case req.URL.Path == HealthPath:
		healthy(w)
	default:
		refuse(w, http.StatusNotFound, "no service has this path at "+host)
	}
}

// errNoTarget is logged when no process of a service is ready.
var errNoTarget = api.Errorf(api.CodeUnavailable, "the route has no targets")

// redirect sends the client to the same URL over HTTPS, or on the host that the route leads to.
func (f *proxyRequest) redirect(host string) {
	to := redirectTarget{Secure: f.router.httpsPort != 0, Host: host, Port: f.router.httpsPort}
	if r := f.route.Moved; r != nil {
		to.Host, to.Status = r.To, r.Status
		to.Secure = f.client.Proto == "https" || to.Secure && f.route.Redirect
		to.Outside = f.router.table.Load().Find(r.To) == nil
	}
	f.status = to.Send(f.w, f.r)
}

// wait holds the request while its service is paused. It returns false if the client got the maintenance page.
func (f *proxyRequest) wait(host string) bool {
	if f.r.URL.Path == HealthPath { // or a load balancer would give up on the node, and on all other apps
		f.status = healthy(f.w)
		return false
	}
	for f.route.Gate != nil {
		if !f.route.Gate.Wait(f.r.Context(), f.begun) {
			f.status = f.route.Gate.Refuse(f.w, f.r)
			return false
		}
		if !f.reroute(host) { // the old route must not let it in
			f.refuse(http.StatusServiceUnavailable, "the route has changed; try again")
			return false
		}
	}
	return true
}

// HealthPath is the path for the health checks of load balancers. It works on hosts without a route, such as the
// address of a node.
const HealthPath = "/slipway/health"

// unrouted responds for a host without a route. Before the router has its first table, that is a 503, because the host
// may exist.
func (r *Router) unrouted(w http.ResponseWriter, req *http.Request, t *routes.Table, host string) {
	if t.Spec.Version == 0 && !r.hasTable.Load() {
		r.counters.errors.Add(1)
		refuse(w, http.StatusServiceUnavailable, "the router has no routes yet")
		return
	}
	if req.URL.Path == HealthPath {
		healthy(w)
		return
	}
	refuse(w, http.StatusNotFound, "no app at "+host)
}

// healthy answers the health check of a load balancer.
func healthy(w http.ResponseWriter) (status int) {
	w.Header()["Content-Type"] = []string{"text/plain; charset=utf-8"}
	_, _ = w.Write([]byte("ok\n"))
	return http.StatusOK
}

// sameRoute reports whether a request for host may use a TLS connection that was made for name. It may if both have
// the same route, or if the client sent no server name; an IP address does not count as one (RFC 6066 §3). Everything
// else gets a 421, unless the certificate of the connection covers the host.
func (r *Router) sameRoute(t *routes.Table, name, host string, rt *routes.Route) bool {
	if name == "" || name == host {
		return true
	}
	name, ok := routes.NormalHost(name)
	if !ok || name == host || t.Find(name) == rt {
		return ok
	}
	_, err := netip.ParseAddr(name)
	return err == nil
}
