package sockets

import (
	"io"
	"runtime"
	"sync"
)

// Batch joins small writes into one system call. Go's HTTP/2 server flushes after the headers of each response, and
// again after its body, and a system call costs far more than copying these bytes.
//
// There is no timer. What was written is sent as soon as the goroutines that are ready to run have had their turn, so
// an idle router sends it at once. A Batch holds at most one buffer, and none while it has nothing to send.
type Batch struct {
	to io.WriteCloser

	// mu is held while the buffer is sent, so a client that does not read holds up the next Write.
	mu sync.Mutex

	buf *[]byte // nil unless a goroutine is on its way to send it
	err error   // of the first write that failed
}

// NewBatch returns a Batch that writes to w. If a write fails, later calls return its error. It then also closes w,
// because its user may have nothing more to write, and would wait for an answer.
func NewBatch(w io.WriteCloser) *Batch { return &Batch{to: w} }

// Write implements io.Writer.
func (b *Batch) Write(p []byte) (n int, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.buf == nil && b.err == nil {
		b.buf = GetBuffer()
		*b.buf = (*b.buf)[:0]
		go b.sendSoon()
	}
	for b.err == nil && n < len(p) {
		buf := *b.buf
		copied := copy(buf[len(buf):cap(buf)], p[n:])
		*b.buf = buf[:len(buf)+copied]
		if n += copied; n < len(p) {
			b.send()
		}
	}
	return n, b.err
}

// Flush returns when everything that was written has been sent.
func (b *Batch) Flush() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.send()
	return b.err
}

func (b *Batch) sendSoon() {
	runtime.Gosched()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.send()
	PutBuffer(b.buf)
	b.buf = nil
}

func (b *Batch) send() {
	if b.buf == nil || len(*b.buf) == 0 {
		return
	}
	if _, b.err = b.to.Write(*b.buf); b.err != nil {
		_ = b.to.Close()
	}
	*b.buf = (*b.buf)[:0]
}
