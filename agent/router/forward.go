package router

import (
	"context"
	"errors"
	"net/http"
	"os"
	"time"

	"slipway/agent/router/clients"
	"slipway/agent/router/http1"
	"slipway/agent/router/peers"
	"slipway/agent/router/routes"
	"slipway/agent/router/targets"
	"slipway/agent/router/web"
	"slipway/api"
)

// proxyRequest is one request on its way to a target. Only the request's goroutine uses it.
type proxyRequest struct {
	router *Router
	route  *routes.Route
	prefix string // the path that has led to the route; "" for a whole host
	begun  time.Time
	client clients.Info
	w      http.ResponseWriter
	r      *http.Request
	// target is the acquired target; tried has those that failed before it.
	target  *targets.Target
	tried   []*targets.Target
	process api.ProcessID // of the last target that was released
	web     *web.Exchange // what the service asks for; nil for nothing
	// cookies are those to set.
	cookies []string
	// number is that of the client, and counter counts the request, while clients are divided between releases.
	number, numberCookie string
	counter              *routes.CanaryCounter
	// status is the status that the client got, or 0 before the response. For a gRPC call that has ended, it is the one
	// that means the same as the status of the call.
	status int
	// admitted: the request is meant for a process. The router has neither redirected nor refused it.
	admitted bool
	// pattern is the method and the path with its IDs folded, such as "GET /orders/:id". Never store or log it.
	pattern string
	// shed: the router has answered with 503, because the service is overloaded.
	shed bool
	turn turn
	// wroteHeader: the client has got a part of the process's response, so the router cannot send its own.
	wroteHeader bool
	// head is how long it took until the response of the process began; 0 before.
	head time.Duration
	// gone: the client had disconnected when the last attempt failed.
	gone bool
	// broken: the process ended its response too early.
	broken bool
	// rated: rateCopy has run.
	rated bool
}

// acquireTarget acquires the target in the session cookie if there is one, otherwise the least busy. If the target was
// retired meanwhile, it tries again with the newest table. If the service sleeps, it waits for a copy.
func (f *proxyRequest) acquireTarget(host string) bool {
	for {
		if tg := f.choose(); tg == nil {
			if f.route.Asleep == nil || !f.route.Asleep.Wait(f.r.Context(), f.begun) {
				return false
			}
		} else if tg.Acquire() {
			f.target = tg
			return true
		}
		if !f.reroute(host) {
			return false
		}
	}
}

// reroute switches the request to the newest table. It returns false if that has no route for the request, or
// one that wants another login or another path.
func (f *proxyRequest) reroute(host string) bool {
	rt := f.router.table.Load().Find(host)
	if rt == nil {
		return false
	}
	rt, prefix, _ := rt.At(http1.Target(f.r))
	if rt == nil || rt.Scheme != f.route.Scheme || !rt.Admits(f.client.Addr) || !rt.Web.Accepts(f.route.Web) {
		return false
	}
	if rt.Key != f.route.Key && !f.mayCall(rt) {
		return false
	}
	if strips := rt.Web.Strips(); strips && prefix != f.client.Prefix || !strips && f.client.Prefix != "" {
		return false
	}
	f.route, f.prefix = rt, prefix
	return true
}

// nextTarget replaces a target that refused a connection with an untried one of the newest table. It returns
// false, with no target acquired, if there is none.
func (f *proxyRequest) nextTarget(host string) bool {
	f.target.SetSuspect()
	f.tried = append(f.tried, f.target)
	return f.betterTarget(host)
}

// A request whose last target has just stopped answering tries again every cutRetry, for up to cutMax.
const cutRetry, cutMax = 200 * time.Millisecond, 6 * time.Second

// outwait acquires a target again after all were tried, so that a short network cut delays a request and does not fail
// it. It gives up on a node that has been away for longer.
func (f *proxyRequest) outwait(host string, begun time.Time) bool {
	if time.Since(begun) >= cutMax || f.tried[len(f.tried)-1].Standing() > peers.Unreached {
		return false
	}
	select {
	case <-f.r.Context().Done():
		return false
	case <-time.After(cutRetry):
	}
	f.tried = nil
	return f.betterTarget(host)
}

// betterTarget replaces a suspect target. It gets the same one again if there is no other, for its machine may be back.
func (f *proxyRequest) betterTarget(host string) bool {
	f.releaseTarget()
	return f.reroute(host) && f.acquireTarget(host)
}

// countRetry counts a retry.
func (f *proxyRequest) countRetry() {
	f.router.counters.retries.Add(1)
	f.route.Metrics.Retries.Inc()
}

func (f *proxyRequest) choose() *targets.Target {
	tg, cookie := f.side().Choose(f.r, f.tried, f.client)
	if cookie != "" {
		f.cookies = append(f.cookies, routes.CookieBelow(cookie, f.prefix))
	}
	if f.route.Split != nil && tg != nil {
		f.counter = f.route.Split.Counter(tg.ID.Process)
		f.counter.Begin()
	}
	return tg
}

// side returns the part of the route that the client gets: all of it, if clients are not divided.
func (f *proxyRequest) side() *routes.Route {
	f.counter.Withdraw()
	f.cookies, f.counter = nil, nil
	if f.route.Split == nil {
		return f.route
	}
	if f.number == "" {
		f.number, f.numberCookie = routes.CanaryClient(f.r, f.client.Proto == "https")
	}
	if f.numberCookie != "" {
		f.cookies = []string{f.numberCookie}
	}
	return f.route.Side(f.number, f.tried)
}

// releaseTarget releases the target.
func (f *proxyRequest) releaseTarget() {
	if f.target != nil {
		f.process = f.target.ID.Process
		f.target.Release()
		f.target = nil
	}
}

// failure is why an attempt got no complete response.
type failure struct {
	err error
	// dial: no connection could be made, so another target may work.
	dial bool
	// lost: the target's machine does not answer any more, or the rack has stopped the target, so another one is better.
	lost bool
	// stale: the process has closed a reused connection. The request may have crashed it, so no other target gets it.
	stale bool
	// retryable: the request may be sent again.
	retryable bool
	// client: the client caused the error or has disconnected; it is not logged.
	client bool
}

// send sends the request to targets until one responds or no retry is possible. Targets that refuse a connection are
// each tried once, within the route's timeout.
func (f *proxyRequest) send(host string, try func(fresh bool) *failure) {
	begun, fresh, sends := f.timeAt(f.turn.passed), false, 0
	last := false
	for {
		fail := try(fresh)
		if fail != nil && !fail.dial && !errors.Is(fail.err, targets.ErrAbandoned) {
			sends++
		}
		if fail != nil && !fail.client && !f.gone {
			f.route.Metrics.Failed(fail.reason())
		}
		switch {
		case fail == nil:
			return
		case f.wroteHeader:
			f.abort(fail)
		case fail.client || f.gone:
			f.status = statusClientGone
			if !fail.client {
				panic(http.ErrAbortHandler) // a plain return would send a 200
			}
			if isTimeout(fail.err) {
				f.refuse(http.StatusRequestTimeout, "the request body did not arrive")
				return
			}
			if large, ok := errors.AsType[*http.MaxBytesError](fail.err); ok {
				f.refuse(web.TooLarge(large.Limit))
				return
			}
			f.refuse(http.StatusBadRequest, "the request body could not be read")
			return
		case !fail.retryable || last || sends == sendsMax || time.Since(begun) >= f.route.Timeout:
			f.fail(fail)
			return
		}
		last = fail.stale
		// If one idle connection was closed, others probably were too. A failed dial says nothing against them, and
		// they may be the only way to a busy process that accepts no new connections.
		fresh = fresh || !fail.dial
		cut := fail.dial && (isTimeout(fail.err) || f.target.Standing() == peers.Unreached)
		if fail.dial && !f.nextTarget(host) && (!cut || !f.outwait(host, begun)) || fail.lost && !f.betterTarget(host) {
			f.fail(fail)
			return
		}
		f.countRetry()
	}
}

// Reasons why an attempt got no complete response.
const (
	reasonConnect = "connect" // no connection could be made
	reasonTimeout = "timeout" // no data within the route's timeout
	reasonBroken  = "broken"  // the connection was closed, or the response was invalid
)

// reason returns the reason for the metrics.
func (f *failure) reason() string {
	switch {
	case f.dial:
		return reasonConnect
	case isTimeout(f.err):
		return reasonTimeout
	}
	return reasonBroken
}

// statusClientGone is recorded, but never sent, for a client that disconnected before its response.
const statusClientGone = 499

// abort cuts off a response that cannot be completed, so that the client sees that it is incomplete.
func (f *proxyRequest) abort(fail *failure) {
	if !fail.client && !f.gone {
		f.route.Metrics.Cut.Inc()
		f.router.failures.note(f.route.Key, f.status, fail.err)
		f.broken = true
	}
	panic(http.ErrAbortHandler)
}

// fail sends an error response because the process did not respond.
func (f *proxyRequest) fail(fail *failure) {
	status, text := http.StatusBadGateway, "the app did not answer"
	if isTimeout(fail.err) && !fail.dial {
		status, text = http.StatusGatewayTimeout, "the app did not answer in time"
	}
	if bad, ok := errors.AsType[http1.Malformed](fail.err); ok {
		text = "the app sent a " + bad.Error()
	}
	f.router.failures.note(f.route.Key, status, fail.err)
	f.refuse(status, text)
}

func isTimeout(err error) bool {
	return errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded)
}

// refuse sends an error response of the router itself, with one line of text.
func (f *proxyRequest) refuse(status int, text string) {
	f.status = status
	if status >= http.StatusBadGateway {
		f.router.counters.errors.Add(1)
		f.route.Metrics.Errors.Inc()
	}
	if page := f.web.Page(status); page != nil {
		reset(f.w.Header(), status)
		page.Send(f.w, f.r, status, 0)
		return
	}
	refuse(f.w, status, text)
}

func refuse(w http.ResponseWriter, status int, text string) {
	reset(w.Header(), status)
	w.Header()["Content-Type"] = []string{"text/plain; charset=utf-8"}
	w.Header()["X-Content-Type-Options"] = []string{"nosniff"}
	w.WriteHeader(status)
	_, _ = w.Write([]byte(http.StatusText(status) + ": " + text + "\n"))
}

// reset leaves only those headers that the connection needs for an answer of the router.
func reset(h http.Header, status int) {
	connection := h["Connection"]
	clear(h)
	if connection != nil {
		h["Connection"] = connection
	}
	if status == http.StatusBadRequest || status == http.StatusRequestTimeout ||
		status == http.StatusRequestEntityTooLarge {
		h["Connection"] = []string{"close"} // the rest of the stream is the missing body, or malformed too
	}
	if status == http.StatusServiceUnavailable {
		h["Retry-After"] = []string{"1"}
	}
}

// idempotent reports whether a request can safely be executed twice, by its method (RFC 9110 §9.2.2). An
// Idempotency-Key header does not count: the process may ignore it.
func idempotent(r *http.Request) bool {
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace, http.MethodPut, http.MethodDelete:
		return true
	}
	return false
}

// safe reports whether a request changes nothing (RFC 9110 §9.2.1), so that two processes may work on it at once.
func safe(r *http.Request) bool {
	return r.Method == http.MethodGet || r.Method == http.MethodHead || r.Method == http.MethodOptions
}

// timeAt returns the time at which the request had an age that was just measured. For 0, it reads the clock.
func (f *proxyRequest) timeAt(age time.Duration) time.Time {
	if age == 0 {
		return time.Now()
	}
	return f.begun.Add(age)
}

// deadline returns the time at which the route's timeout ends, from now.
func (f *proxyRequest) deadline() time.Time { return time.Now().Add(f.route.Timeout) }
