package http1

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
)

// client is whom a connection belongs to. When it leaves, its request ends.
type client struct {
	cancel context.CancelFunc // of all requests of the connection
	stop   func() bool        // the method alone, made once so that a request allocates nothing for it
	// ending: the client has closed its side. There may still be a request to read.
	ending atomic.Bool

	mu sync.Mutex

	left  bool
	other io.Closer // the connection to a process; nil for none
}

// CloseWithClient closes c if the client leaves before stop is called, which then returns false. It does what
// context.AfterFunc does with the context of the request, in much less time.
func (w *ResponseWriter) CloseWithClient(c io.Closer) (stop func() bool) {
	l := &w.conn.client
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.left {
		_ = c.Close()
	}
	l.other = c
	return l.stop
}

func (l *client) alone() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.other = nil
	return !l.left
}

// leave ends the request.
func (l *client) leave() {
	l.cancel()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.left = true
	if c := l.other; c != nil {
		go func() { _ = c.Close() }() // with TLS, this may wait for the process
	}
}
