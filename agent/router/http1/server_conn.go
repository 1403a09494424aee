package http1

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"slipway/agent/router/sockets"
)

// conn is a connection that was taken over from net/http. One goroutine uses it.
type conn struct {
	net.Conn
	socket  *sockets.Conn // below it
	server  *Server
	handler http.HandlerFunc
	http    *http.Server
	buffers *buffers    // nil while it waits
	idle    atomic.Bool // it waits for a request
	until   time.Time   // the read deadline
	out     ResponseWriter
	client  client

	ended    bool // the client has closed its side, and the rest is read as it comes
	returned bool // net/http gets the connection
	// template has what all requests have in common.
	template *http.Request
	// The requests use the same memory, because the router keeps nothing of them.
	request http.Request
	url     url.URL
	fields  fields
}

// buffers are those of a connection that has something to do. Idle connections need none, and busy ones get those that
// were used last, which the processor still has in its cache.
type buffers struct {
	in  *bufio.Reader
	out *bufio.Writer
}

// bufferSize is also the limit for a simple request.
const bufferSize = 16 << 10

var pool = sync.Pool{New: func() any {
	return &buffers{bufio.NewReaderSize(nil, bufferSize), bufio.NewWriterSize(nil, bufferSize)}
}}

func (c *conn) borrow() {
	if c.buffers == nil {
		c.buffers = pool.Get().(*buffers)
		c.buffers.in.Reset(c.Conn)
		c.buffers.out.Reset(c.Conn)
		c.out.w = c.buffers.out
	}
}

func (c *conn) release() {
	if c.buffers != nil {
		c.buffers.in.Reset(nil)
		c.buffers.out.Reset(nil)
		pool.Put(c.buffers)
		c.buffers, c.out.w = nil, nil
	}
}

// serve answers a request and those that follow, until the connection ends or goes back to net/http.
func (c *conn) serve(first *http.Request) {
	c.borrow()
	defer func() { // also after a panic, which is how a handler aborts a response
		defer c.release()
		if c.returned {
			c.giveBack()
			return
		}
		c.out.abort()
		_ = c.Close()
	}()
	if !c.answer(first) {
		return
	}
	if c.socket.Serve(c.turn) != nil && c.client.ending.Load() {
		c.ended, c.until = true, time.Time{}
		_ = c.rest() || c.turn()
	}
}

// answer reports whether another request may follow.
func (c *conn) answer(r *http.Request) bool {
	c.out.begin(r)
	c.handler(&c.out, r)
	more := c.out.end()
	// An idle connection should not keep the memory of its last request.
	c.request, c.url = http.Request{}, url.URL{}
	c.fields.forget()
	return more
}

// turn answers the requests that there are. It returns false when it has to wait for more.
func (c *conn) turn() (done bool) {
	c.idle.Store(false)
	c.borrow()
	for {
		next, err := c.buffers.in.Peek(1)
		if errors.Is(err, sockets.ErrEmpty) {
			c.release()
			return c.rest()
		}
		if err != nil {
			return true
		}
		if next[0] == '\r' || next[0] == '\n' { // an empty line before a request has no meaning (RFC 9112 §2.2)
			_, _ = c.buffers.in.Discard(1)
			continue
		}
		r := c.read()
		if r == nil || !c.answer(r) {
			return true
		}
	}
}

// rest prepares for waiting. It reports whether the server ends.
func (c *conn) rest() (closing bool) {
	// The deadline moves so seldom that this costs nothing. So the connection stays open for up to a quarter longer than
	// it has to.
	if now := time.Now(); c.until.Sub(now) < c.server.idle {
		c.until = now.Add(c.server.idle + c.server.idle/4)
		_ = c.SetReadDeadline(c.until)
		if c.client.ending.Load() && !c.ended { // ends may have set another deadline just before
			_ = c.SetReadDeadline(time.Unix(1, 0))
		}
	}
	c.idle.Store(true)
	return c.server.closing.Load()
}

// read reads a request that has begun to arrive. If it is not simple, the connection goes back to net/http.
func (c *conn) read() *http.Request {
	in := c.buffers.in
	b, _ := in.Peek(in.Buffered())
	if n := min(len(b), len(preface)); string(b[:n]) == preface[:n] {
		return nil
	}
	r := &c.request
	*r = *c.template
	r.URL = &c.url
	head := c.fields.parse(b, r)
	n := int(r.ContentLength)
	if head == 0 || len(b)-head < n {
		c.returned = true
		return nil
	}
	r.Body = http.NoBody
	if n > 0 {
		r.Body = io.NopCloser(bytes.NewReader(bytes.Clone(b[head : head+n])))
	}
	_, _ = in.Discard(head + n)
	return r
}

// preface is how HTTP/2 begins, which is only allowed at the start of a connection. net/http would not know that.
const preface = "PRI * HTTP/2.0"
