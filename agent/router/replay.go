package router

import (
	"context"
	"errors"
	"io"
	"sync"

	"slipway/agent/router/sockets"
)

// replayBuffer buffers a client's request body until a process responds, so that it can be sent again. A previous
// attempt may still be reading: what it reads is kept for the next one.
type replayBuffer struct {
	src io.Reader
	max int // bytes

	reading sync.Mutex // held while reading src

	mu sync.Mutex

	kept   []byte
	err    error // how src ended, or nil
	full   bool  // no longer buffered, so no further attempt is possible
	newest *body // body of the current attempt
}

// newReplay returns a buffer for up to max bytes of a body.
func newReplay(src io.Reader, max int) *replayBuffer { return &replayBuffer{src: src, max: max} }

var errNotKept = errors.New("more of the request was sent than is kept for another try")

// body returns the body from its start, for another attempt.
func (r *replayBuffer) body() (io.ReadCloser, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.full {
		return nil, errNotKept
	}
	r.newest = &body{replayBuffer: r}
	r.newest.attempt, r.newest.end = context.WithCancel(context.Background())
	return r.newest, nil
}

// stop stops the buffering, because no further attempt will follow.
func (r *replayBuffer) stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.full = true
}

// body is the body of one attempt.
type body struct {
	*replayBuffer
	at int // position in kept

	attempt context.Context // done when the body is closed
	end     context.CancelFunc
}

// Close interrupts Read: the transport does not report the end of a stream while it is reading the request, and a
// client may be silent for ever. The source stays open, because the next attempt may need it.
func (b *body) Close() error { b.end(); return nil }

// Read implements io.Reader. A read of the source cannot be interrupted, so it has its own goroutine and buffer. If it
// is left behind, it ends with the client's next data or with the request.
func (b *body) Read(p []byte) (int, error) {
	if b.attempt.Err() != nil {
		return 0, io.ErrClosedPipe
	}
	lent, done := sockets.GetBuffer(), make(chan struct{})
	buf := (*lent)[:min(len(p), cap(*lent))]
	var n int
	var err error
	go func() {
		defer close(done)
		n, err = b.read(buf)
	}()
	select {
	case <-done:
		defer sockets.PutBuffer(lent)
		return copy(p, buf[:n]), err
	case <-b.attempt.Done():
		return 0, io.ErrClosedPipe
	}
}

// read reads from the buffer, or else waits for the source.
func (b *body) read(p []byte) (int, error) {
	if n, err := b.replayed(p); n > 0 || err != nil {
		return n, err
	}
	b.reading.Lock()
	defer b.reading.Unlock()
	if n, err := b.replayed(p); n > 0 || err != nil { // read meanwhile by a previous attempt
		return n, err
	}
	n, err := b.src.Read(p)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.err = err
	if b != b.newest {
		b.kept = append(b.kept, p[:n]...)
		return n, err
	}
	if b.full = b.full || len(b.kept)+n > b.max; b.full {
		b.kept, b.at = nil, 0
		return n, err
	}
	b.kept = append(b.kept, p[:n]...)
	b.at = len(b.kept)
	return n, err
}

// replayed reads from the buffer.
func (b *body) replayed(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.attempt.Err() != nil { // a later attempt may have dropped kept
		return 0, io.ErrClosedPipe
	}
	if b.at == len(b.kept) {
		return 0, b.err
	}
	n := copy(p, b.kept[b.at:])
	b.at += n
	return n, nil
}
