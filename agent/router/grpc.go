package router

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/http/httputil"
	"strings"
	"sync"
	"syscall"
	"time"

	"slipway/agent/router/http1"
	"slipway/agent/router/targets"
)

// newGRPCTransport returns the transport for cleartext HTTP/2 to processes.
func newGRPCTransport() *http.Transport {
	protocols := new(http.Protocols)
	protocols.SetUnencryptedHTTP2(true)
	dialer := &net.Dialer{
		Timeout:         targets.ConnectMax,
		KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: grpcProbe, Interval: grpcProbe},
		Control:         func(_, _ string, c syscall.RawConn) error { return targets.GiveUpAfter(c, grpcLost) },
	}
	return &http.Transport{
		Protocols: protocols,
		DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			c, err := dialer.DialContext(ctx, network, addr)
			if err != nil {
				return nil, dialError{err}
			}
			return newGRPCConn(c.(*net.TCPConn))
		},
		IdleConnTimeout:    targets.IdleMax,
		DisableCompression: true,
		// No HTTP/2 pings: gRPC servers close a connection with more than one in five minutes.
	}
}

// TCP keep-alive and TCP_USER_TIMEOUT detect dead connections.
const (
	grpcProbe = 10 * time.Second // time between two probes on an idle connection
	grpcLost  = 25 * time.Second // without an acknowledgement of a probe or of data
)

// grpcErrorTimeout is the time for sending the error response of a call that timed out.
const grpcErrorTimeout = time.Second

// dialError is a failure to connect.
type dialError struct{ error }

func (e dialError) Unwrap() error { return e.error }

// serveGRPC forwards a call over HTTP/2, with trailers and in both directions at once.
func (f *proxyRequest) serveGRPC(host string) {
	if !f.awaitTurn(host) {
		return
	}
	ctx, cancel := context.WithCancelCause(f.r.Context())
	defer cancel(nil)
	call := &grpcCall{proxyRequest: f, host: host}
	last := &writeDeadline{control: http.NewResponseController(f.w)}
	call.idle = time.AfterFunc(f.route.Timeout, func() {
		cancel(context.DeadlineExceeded)
		// A client that does not read never notices the cancellation, so limit the write as well. One that reads still
		// gets an error response.
		last.set(time.Now().Add(grpcErrorTimeout))
	})
	defer last.end()
	defer call.updateIdle(func() { call.over = true })
	// No FlushInterval: ReverseProxy flushes a response of unknown length at once anyway. A response that has only
	// trailers must not be flushed, because its headers have to end the stream.
	proxy := &httputil.ReverseProxy{
		Rewrite:        call.rewrite,
		Transport:      call,
		BufferPool:     grpcBuffers{},
		ModifyResponse: call.answered,
		ErrorHandler:   func(_ http.ResponseWriter, r *http.Request, err error) { call.failed(r, err) },
		ErrorLog:       log.New(io.Discard, "", 0),
	}
	proxy.ServeHTTP(f.w, f.r.WithContext(ctx))
}

// The directions of a call.
const (
	toClient = iota
	toTarget
)

// grpcCall is one gRPC call.
type grpcCall struct {
	*proxyRequest
	host string
	sent *replayBuffer // the request body; nil if there is none
	// response is nil until it begins.
	response *http.Response

	// idle cancels the call when a side takes too long; see updateIdle.
	idle *time.Timer

	mu sync.Mutex

	requestDone, replied bool    // the request is complete, the response has begun
	undelivered          [2]bool // by direction: data was read and is still to be delivered
	over                 bool    // the handler has returned, but a read of the request may still end
}

// updateIdle records a change and restarts the idle timer. The route's timeout applies to a side that has data to read,
// and to the response to a complete request that is no call of gRPC. Otherwise the stream may be idle for as long as a
// WebSocket: a call that waits for its answer looks like a stream that waits for its first message, and the client
// has its own deadline.
func (g *grpcCall) updateIdle(change func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change()
	if g.over {
		g.idle.Stop()
		return
	}
	limit := g.route.IdleTimeout
	if g.requestDone && !g.replied && !isCall(g.r) || g.undelivered[toClient] || g.undelivered[toTarget] {
		limit = g.route.Timeout
	}
	g.idle.Reset(limit)
}

func (g *grpcCall) rewrite(p *httputil.ProxyRequest) {
	p.Out.URL.Scheme = "http"
	p.Out.Host = p.In.Host
	http1.SetForwarded(p.Out.Header, g.client)
	g.web.Identify(p.Out.Header)
	maps.Copy(p.Out.Header, g.web.Vouched())
	if prefix := g.client.Prefix; prefix != "" {
		p.Out.URL.RawPath = http1.Strip(p.Out.URL.EscapedPath(), prefix)
		p.Out.URL.Path = http1.Strip(p.Out.URL.Path, prefix)
	}
}

// RoundTrip sends the call to the acquired target, and to others if it cannot connect. The transport itself retries
// streams that the server refused, for example because it closes connections after a while (GOAWAY, RFC 9113 §6.8).
func (g *grpcCall) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Body != nil {
		g.sent = newReplay(&watchedBody{req.Body, g, toTarget}, replayBodyMax)
	}
	g.updateIdle(func() { g.requestDone = req.Body == nil })
	for {
		out := *req
		u := *req.URL
		u.Host = g.target.ID.Addr
		out.URL = &u
		if g.sent != nil {
			var err error
			if out.Body, err = g.sent.body(); err != nil {
				return nil, err
			}
			out.GetBody = g.sent.body
		}
		resp, err := g.router.grpc.RoundTrip(&out)
		if err == nil {
			return resp, nil
		}
		if _, dial := errors.AsType[dialError](err); !dial || req.Context().Err() != nil {
			return nil, err
		}
		g.route.Metrics.Failed(reasonConnect)
		if !g.nextTarget(g.host) {
			return nil, err
		}
		g.countRetry()
	}
}

// answered runs before the head of the response is sent to the client.
func (g *grpcCall) answered(resp *http.Response) error {
	g.status, g.wroteHeader, g.response = resp.StatusCode, true, resp
	if g.sent != nil {
		g.sent.stop()
	}
	g.updateIdle(func() { g.replied = true })
	resp.Body = &watchedBody{resp.Body, g, toClient}
	g.head = time.Since(g.begun)
	g.endTurn(true)
	g.setCookies(resp.Header)
	return nil
}

// ended records what became of the call, when its response has ended with an error or io.EOF, and returns how it ends
// for the client. The status of HTTP is 200 whatever that is. The status of the call is in the trailers, or in the head
// of a response without a message.
func (g *grpcCall) ended(err error) error {
	head := g.response.Header
	call := g.response.StatusCode == http.StatusOK && isGRPC(head)
	switch {
	case errors.Is(err, io.EOF):
		if call {
			g.status = g.route.Metrics.Called(cmp.Or(g.response.Trailer.Get("Grpc-Status"), head.Get("Grpc-Status")))
		}
	case g.r.Context().Err() == nil: // else the client has left
		g.route.Metrics.Cut.Inc()
		g.broken = true
		if call && isCall(g.r) { // a reset would be INTERNAL, after which clients do not try again
			g.response.Trailer = http.Header{}
			setStatus(g.response.Trailer, codeUnavailable, "the process has ended, or the stream was idle for too long")
			return io.EOF
		}
	}
	return err
}

// Statuses of gRPC that the router itself sends.
const (
	codeFailedPrecondition = "9"
	codeUnavailable        = "14"
)

func setStatus(h http.Header, code, message string) {
	h["Grpc-Status"], h["Grpc-Message"] = []string{code}, []string{strings.ReplaceAll(message, "%", "%25")}
}

// isCall reports whether a request is a call of gRPC.
func isCall(r *http.Request) bool { return r.ProtoMajor == 2 && isGRPC(r.Header) }

func isGRPC(h http.Header) bool {
	kind := h.Get("Content-Type")
	return kind == "application/grpc" || strings.HasPrefix(kind, "application/grpc+")
}

// redirectCall tells a client of gRPC where to go, because it cannot follow a redirect. It returns the status of HTTP
// that means the same.
func redirectCall(w http.ResponseWriter, location string) int {
	scheme, rest, _ := strings.Cut(location, "://")
	host, _, _ := strings.Cut(rest, "/")
	how := "with TLS"
	if scheme == "http" {
		how = "without TLS"
	}
	w.Header()["Content-Type"] = []string{"application/grpc"}
	setStatus(w.Header(), codeFailedPrecondition, "this address only redirects; connect to "+host+" "+how)
	w.WriteHeader(http.StatusOK)
	return http.StatusBadRequest
}

func (g *grpcCall) failed(req *http.Request, err error) {
	if g.r.Context().Err() != nil {
		g.status = statusClientGone
		panic(http.ErrAbortHandler)
	}
	if cause := context.Cause(req.Context()); cause != nil {
		err = cause
	}
	_, dial := errors.AsType[dialError](err)
	fail := &failure{err: err, dial: dial}
	if !dial { // RoundTrip has counted failed connections
		g.route.Metrics.Failed(fail.reason())
	}
	g.fail(fail)
}

// watchedBody updates the idle timer of its call. A new Read means that the data of the last one was delivered.
type watchedBody struct {
	io.ReadCloser
	call      *grpcCall
	direction int
}

// Read reads from the body.
func (b *watchedBody) Read(p []byte) (int, error) {
	b.call.updateIdle(func() { b.call.undelivered[b.direction] = false })
	n, err := b.ReadCloser.Read(p)
	b.call.updateIdle(func() {
		b.call.undelivered[b.direction] = n > 0
		b.call.requestDone = b.call.requestDone || b.direction == toTarget && err != nil
	})
	if err != nil && b.direction == toClient {
		err = b.call.ended(err)
	}
	return n, err
}
