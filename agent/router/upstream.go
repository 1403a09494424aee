package router

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httputil"
	"syscall"
	"time"

	"slipway/agent/router/clients"
	"slipway/agent/router/http1"
	"slipway/agent/router/sockets"
	"slipway/agent/router/targets"
	"slipway/agent/router/web"
)

// exchange sends one request to a target over HTTP/1.1 and copies its response to the client. The request's goroutine
// does all of it, except for a request body that is too large to buffer or of unknown length. A second goroutine
// copies that, so that a process may answer before it has read everything.
type exchange struct {
	*proxyRequest
	control *http.ResponseController
	upgrade string // protocol that the client wants to upgrade to, or ""
	// kept holds the whole body if it is small enough to buffer for a retry; streamed bodies are not kept. sent: a
	// process has sent an interim response, or may have received some of a streamed body.
	kept     []byte
	streamed bool
	sent     bool
	expects  bool            // the client sent Expect: 100-continue
	buf      *[]byte         // scratch buffer, for the head and then for copying
	stall    *time.Timer     // times out an HTTP/2 client that stops reading; nil until needed
	last     *writeDeadline  // the write deadline that stall sets
	coder    *web.Compressor // compresses the response; nil if it stays as it is
}

// exchange sends the request to the acquired target, and retries with others if that fails early.
func (f *proxyRequest) exchange(host string) {
	x := &exchange{proxyRequest: f, control: http.NewResponseController(f.w), upgrade: http1.Upgrade(f.r)}
	x.buf = sockets.GetBuffer()
	defer sockets.PutBuffer(x.buf)
	defer x.endStall()
	http1.DropListed(f.r.Header)
	f.web.Identify(f.r.Header)
	if fail := x.keepBody(); fail != nil {
		f.send(host, func(bool) *failure { return fail })
		return
	}
	// The client decides how long an upload takes, and an upgraded connection is no request for long.
	if x.streamed || x.upgrade != "" || f.awaitTurn(host) {
		f.send(host, x.try)
	}
}

// keepBody buffers a small body, unless the client waits for the process to accept it (100-continue).
func (x *exchange) keepBody() *failure {
	x.expects = http1.Expects(x.r)
	switch n := x.r.ContentLength; {
	case n == 0:
		return nil
	case n < 0 || n > replayBodyMax || x.expects:
		x.streamed = true
		return nil
	default:
		x.kept = make([]byte, n)
	}
	_ = x.control.SetReadDeadline(x.deadline())
	if _, err := io.ReadFull(x.r.Body, x.kept); err != nil {
		return &failure{err: err, client: true}
	}
	_ = x.control.SetReadDeadline(time.Time{})
	return nil
}

// try sends the request once.
func (x *exchange) try(fresh bool) *failure {
	to := http1.Request{Request: x.r, Client: x.client, Upgrade: x.upgrade, Expects: x.expects, Vouched: x.web.Vouched()}
	head := to.Append((*x.buf)[:0])
	*x.buf = head[:0]
	ctx := x.r.Context()
	for {
		// A streamed body cannot be sent again, and the process may close an idle connection at any moment.
		c, err := x.target.Get(ctx, fresh || x.streamed, !idempotent(x.r))
		if err != nil {
			x.gone = ctx.Err() != nil
			return &failure{err: err, dial: true, retryable: true}
		}
		if err = x.sendOver(c, head); err == nil {
			return nil
		}
		if !errors.Is(err, targets.ErrStale) || c.Abandoned() {
			return x.judge(c, err)
		}
	}
}

// sendOver sends the request over a connection, then returns the connection to the pool or closes it.
func (x *exchange) sendOver(c *targets.Conn, head []byte) (err error) {
	unwatch := x.closeWithClient(c)
	keep := false
	defer func() {
		if unwatch() && keep {
			x.target.Put(c)
			return
		}
		c.Close()
	}()
	if x.streamed {
		keep, err = x.stream(c, head)
	} else {
		keep, err = x.sendBuffered(c, head)
	}
	if c.Reused {
		x.target.RecordCheck(c)
	}
	return err
}

// closeWithClient closes the connection to the process if the client leaves, until the caller calls stop.
func (x *exchange) closeWithClient(c *targets.Conn) (stop func() bool) {
	if w, ok := x.w.(*http1.ResponseWriter); ok {
		return w.CloseWithClient(c)
	}
	return context.AfterFunc(x.r.Context(), func() { c.Close() })
}

// sendBuffered sends a request without a body, or with one that is buffered.
func (x *exchange) sendBuffered(c *targets.Conn, head []byte) (keep bool, err error) {
	head = append(head, x.kept...)
	*x.buf = head[:0]
	c.BeginWait(safe(x.r))
	werr := c.SendWhole(head, x.deadline())
	if early, ok := errors.AsType[targets.EarlyError](werr); werr != nil && (!ok || early.Unsent || isTimeout(werr)) {
		return false, werr
	}
	keep, err = x.respond(c, nil)
	if werr != nil {
		keep = false // it answered before it had read the whole request
	}
	x.gone = err != nil && x.r.Context().Err() != nil
	return keep, err
}

// stream sends a request and copies its body while it waits for the response.
func (x *exchange) stream(c *targets.Conn, head []byte) (keep bool, err error) {
	c.Patient()
	if err := c.Send(head, x.deadline()); err != nil {
		return false, err
	}
	// Without full duplex, net/http would read the whole body before it sends a response.
	_ = x.control.EnableFullDuplex()
	up := &upload{x: x, c: c, done: make(chan struct{})}
	defer up.stop()
	if !x.expects || !c.AwaitResponse(expectMax, x.deadline()) {
		up.start()
	}
	keep, err = x.respond(c, up)
	// Check this before stop, which itself ends the client's side.
	if x.gone = err != nil && x.r.Context().Err() != nil; x.gone && up.started {
		<-up.done // the upload knows the cause
	}
	if x.r.ProtoMajor == 1 && !up.complete() {
		clients.Linger(x.r)
		if err != nil && !x.wroteHeader {
			// The rest of the body must not be parsed as the next request.
			x.w.Header()["Connection"] = []string{"close"}
		}
	}
	if cerr := up.clientError(); cerr != nil && !x.wroteHeader {
		return false, &clientError{cerr}
	}
	return keep && up.complete(), err
}

// clientError is an error on the client's side.
type clientError struct{ error }

// judge decides whether a failed attempt may be retried. A request that the process may have read is sent again only if
// something other than the request can explain the failure.
func (x *exchange) judge(c *targets.Conn, err error) *failure {
	if c.Abandoned() {
		return &failure{err: targets.ErrAbandoned, lost: true, retryable: true}
	}
	fail := &failure{err: err}
	if client, ok := errors.AsType[*clientError](err); ok {
		fail.err, fail.client = client.error, true
		return fail
	}
	if early, ok := errors.AsType[targets.EarlyError](err); ok {
		fail.err = early.Err
		if fail.lost = errors.Is(early.Err, syscall.ETIMEDOUT); fail.lost {
			x.target.SetSuspect()
		}
		fail.lost = fail.lost || x.target.IsRetired()
		if c.Reused && !isTimeout(fail.err) {
			x.target.Reuse.Record(0, false) // closed by the process just after the check
			fail.stale = !fail.lost && !early.Unsent
		}
		fail.retryable = early.Unsent || (fail.lost || fail.stale) && x.repeatable() && !isTimeout(fail.err)
	} else if _, bad := errors.AsType[http1.Malformed](err); bad && c.Reused {
		x.target.Reuse.Disable(time.Now()) // may be the rest of the previous response
		fail.stale = true
		fail.retryable = x.repeatable()
	}
	return fail
}

// repeatable reports whether a request that the process may have executed can be sent again.
func (x *exchange) repeatable() bool { return !x.wroteHeader && !x.sent && idempotent(x.r) }

// respond reads the response and copies it to the client. keep reports whether the connection can be reused.
func (x *exchange) respond(c *targets.Conn, up *upload) (keep bool, err error) {
	var h http1.Response
	for {
		if h, err = http1.ReadResponse(&c.Reader); err != nil {
			if _, bad := errors.AsType[http1.Malformed](err); bad {
				return false, err
			}
			return false, targets.EarlyError{Err: err}
		}
		if !c.EndWait() {
			return false, targets.ErrAbandoned
		}
		if h.Status >= 200 || h.Status == http.StatusSwitchingProtocols {
			break
		}
		if up != nil {
			up.start()
		}
		x.sent = true
		x.forwardInterim(h)
	}
	if h.Status == http.StatusSwitchingProtocols {
		return false, x.switchProtocols(c, h)
	}
	x.writeHead(h, up)
	if x.r.Method == http.MethodHead || h.Status == http.StatusNoContent || h.Status == http.StatusNotModified {
		return h.Keep, nil
	}
	switch {
	case h.Length >= 0:
		err = x.copyLength(c, h.Length)
	case isEventStream(h):
		err = x.copyEvents(c, h.Chunked)
		h.Keep = false
	default:
		err = x.copyStream(c, h.Chunked, x.route.Timeout)
		h.Keep = h.Keep && h.Chunked
	}
	if err == nil && x.coder != nil {
		err = x.finishWrite(x.coder.Close)
	}
	return err == nil && h.Keep, err
}

// forwardInterim forwards an interim (1xx) response, except a 100, which the start of the upload has already sent.
func (x *exchange) forwardInterim(h http1.Response) {
	if h.Status == http.StatusContinue || x.r.ProtoMajor == 1 && x.r.ProtoMinor == 0 {
		return
	}
	header := x.w.Header()
	maps.Copy(header, h.Fields.Header())
	x.w.WriteHeader(h.Status)
	clear(header)
}

// writeHead sends the client the status and headers of the response.
func (x *exchange) writeHead(h http1.Response, up *upload) {
	x.head = time.Since(x.begun)
	x.endTurn(true)
	header := x.w.Header()
	if w, ok := x.w.(*http1.ResponseWriter); ok && len(header) == 0 && x.cookies == nil {
		x.status, x.wroteHeader = h.Status, true
		w.Forward(h)
		return
	}
	maps.Copy(header, h.Fields.Header())
	delete(header, "Upgrade")
	if _, ok := header["Content-Type"]; !ok {
		header["Content-Type"] = nil // or net/http would guess one
	}
	x.setCookies(header)
	if h.Status == http.StatusNoContent {
		delete(header, "Content-Length")
	}
	if up != nil && x.r.ProtoMajor == 1 && !up.waitComplete() {
		// As in stream: the process answered before it had read the whole body.
		header["Connection"] = []string{"close"}
	}
	x.coder = x.web.Compress(h.Status, header)
	x.status, x.wroteHeader = h.Status, true
	if x.r.ProtoMajor == 1 {
		x.web.Finish(h.Status)
		h.Fields.Spell(header)
	}
	x.w.WriteHeader(h.Status)
}

// copyLength copies a body of known length.
func (x *exchange) copyLength(c *targets.Conn, n int64) error {
	for n > 0 {
		if c.Reader.Buffered() == 0 {
			_ = c.SetReadDeadline(x.deadline())
		}
		var p []byte
		var err error
		if buffered := c.Reader.Buffered(); buffered > 0 {
			p, _ = c.Reader.Peek(int(min(n, int64(buffered))))
			_, _ = c.Reader.Discard(len(p))
		} else {
			p = (*x.buf)[:min(n, int64(cap(*x.buf)))]
			var k int
			k, err = c.Reader.Read(p)
			p = p[:k]
		}
		if len(p) > 0 {
			if err := x.write(p); err != nil {
				return err
			}
		}
		n -= int64(len(p))
		switch {
		case err != nil && n > 0:
			return fmt.Errorf("%d bytes before the end of the body: %w", n, noEOF(err))
		case n > 0 && c.Reader.Buffered() == 0 && x.coder == nil: // a coder does better with more at once
			if err := x.flush(); err != nil {
				return err
			}
		}
	}
	return nil
}

// copyStream copies a body of unknown length. It flushes before it waits for more, so that server-sent events are not
// delayed. idle is how long the process may be silent.
func (x *exchange) copyStream(c *targets.Conn, chunked bool, idle time.Duration) error {
	var body io.Reader = c.Reader
	if chunked {
		body = httputil.NewChunkedReader(c.Reader)
	}
	if c.Reader.Buffered() == 0 {
		if err := x.flush(); err != nil {
			return err
		}
	}
	buf := (*x.buf)[:cap(*x.buf)]
	for {
		_ = c.SetReadDeadline(time.Now().Add(idle))
		n, err := body.Read(buf)
		if n > 0 {
			if werr := x.write(buf[:n]); werr != nil {
				return werr
			}
		}
		switch {
		case errors.Is(err, io.EOF) && chunked:
			return x.copyTrailer(c)
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("within the body: %w", err)
		case n < len(buf):
			if err := x.flush(); err != nil {
				return err
			}
		}
	}
}

func (x *exchange) copyTrailer(c *targets.Conn) error {
	trailer, err := http1.ReadTrailer(c.Reader)
	if err != nil {
		return fmt.Errorf("within the trailer: %w", noEOF(err))
	}
	if len(trailer) == 0 {
		return nil
	}
	if err := x.flush(); err != nil { // or net/http would set a Content-Length, which allows no trailer
		return err
	}
	for name, values := range trailer {
		x.w.Header()[http.TrailerPrefix+name] = values
	}
	return nil
}

func (x *exchange) write(p []byte) error {
	x.guard()
	defer x.unguard()
	var err error
	if x.coder != nil {
		_, err = x.coder.Write(p)
	} else {
		_, err = x.w.Write(p)
	}
	if err != nil {
		return &clientError{err}
	}
	return nil
}

func (x *exchange) flush() error {
	if x.coder != nil {
		if err := x.finishWrite(x.coder.Flush); err != nil {
			return err
		}
	}
	return x.finishWrite(x.control.Flush)
}

// finishWrite sends what a writer still holds.
func (x *exchange) finishWrite(flush func() error) error {
	x.guard()
	defer x.unguard()
	if err := flush(); err != nil {
		return &clientError{err}
	}
	return nil
}

// guard limits how long the client may stop reading, until unguard. Over HTTP/1 the write deadline of the connection
// does that. An HTTP/2 client can answer every ping and still not read a stream.
func (x *exchange) guard() {
	switch {
	case x.r.ProtoMajor < 2:
	case x.stall == nil:
		last := &writeDeadline{control: x.control}
		x.last = last
		x.stall = time.AfterFunc(x.router.cfg.bounds.stall, func() { last.set(time.Unix(1, 0)) })
	default:
		x.stall.Reset(x.router.cfg.bounds.stall)
	}
}

func (x *exchange) unguard() {
	if x.stall != nil {
		x.stall.Stop()
	}
}

// endStall must run before the handler returns: a timer that was stopped may still fire.
func (x *exchange) endStall() {
	if x.last != nil {
		x.last.end()
	}
	if x.coder != nil {
		x.coder.Free()
	}
}

// noEOF turns io.EOF into io.ErrUnexpectedEOF.
func noEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
