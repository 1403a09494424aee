package sockets

import (
	"encoding/binary"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Turns shares the processors between work that computes for long, such as TLS handshakes, and open connections.
//
// Go looks for sockets that are ready only when it has nothing else to run, or after 10 ms. So when many clients
// connect at once, all their handshakes come before the next step of any request. With Turns, the sockets that are
// ready go first, and the long work then gets as much time as they took. Neither can starve the other.
//
// There is one lane for all processors. With two, each would count the long work of the other as its wait, and earn
// more and more. The work itself runs in parallel.
type Turns struct {
	lane chan *lane // holds it while nobody waits
}

// lane lets one goroutine at a time wait for Go's poller.
type lane struct {
	event *os.File // an eventfd
	raw   syscall.RawConn
	until time.Time // the end of the time that the long work has earned
}

// NewTurns returns turns. The caller must call Close.
func NewTurns() (*Turns, error) {
	fd, err := unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	if err != nil {
		return nil, os.NewSyscallError("eventfd", err)
	}
	l := &lane{event: os.NewFile(uintptr(fd), "eventfd")}
	l.raw, _ = l.event.SyscallConn() // fails only for a nil file
	t := &Turns{lane: make(chan *lane, 1)}
	t.lane <- l
	return t, nil
}

// Wait returns when it is the caller's turn to compute. If there is nothing else to do, that takes microseconds.
func (t *Turns) Wait() {
	l := <-t.lane
	defer func() { t.lane <- l }()
	if began := time.Now(); !began.Before(l.until) {
		l.awaitPoller()
		now := time.Now()
		l.until = now.Add(now.Sub(began))
	}
}

// awaitPoller makes the eventfd ready, and waits until the poller reports that, together with the sockets. Nobody has
// to read the eventfd: each write is reported anew, and its counter has 64 bits.
func (l *lane) awaitPoller() {
	written := false
	_ = l.raw.Read(func(fd uintptr) (done bool) { // fails only after Close
		if written {
			return true
		}
		written = true
		_, err := unix.Write(int(fd), binary.NativeEndian.AppendUint64(nil, 1))
		return err != nil
	})
}

// Close releases the file. After it, Wait does not wait.
func (t *Turns) Close() {
	l := <-t.lane
	_ = l.event.Close()
	t.lane <- l
}
