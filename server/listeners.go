package server

import (
	"errors"
	"log/slog"
	"net"
	"time"
)

// twoListeners accepts the connections of two addresses, and has that of the first.
type twoListeners struct {
	*memoryListener
	first, second net.Listener
}

// alsoAt returns a listener that also has its port on another host. A server whose machine has lost that address still
// serves its rack.
func alsoAt(first net.Listener, host string, log *slog.Logger) net.Listener {
	_, port, _ := net.SplitHostPort(first.Addr().String()) // it listens on TCP
	second, err := net.Listen("tcp", net.JoinHostPort(host, port))
	if err != nil {
		log.Error("clients do not reach this server at its second address", "err", err)
		return first
	}
	l := &twoListeners{newMemoryListener(), first, second}
	go l.pass(first)
	go l.pass(second)
	return l
}

func (l *twoListeners) pass(from net.Listener) {
	for {
		conn, err := from.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil: // for example, out of file descriptors
			time.Sleep(100 * time.Millisecond)
			continue
		}
		select {
		case l.conns <- conn:
		case <-l.closed:
			conn.Close()
		}
	}
}

// Addr implements net.Listener.
func (l *twoListeners) Addr() net.Addr { return l.first.Addr() }

// Close implements net.Listener.
func (l *twoListeners) Close() error {
	_ = l.second.Close() // fails only when it is repeated, as does the first
	return errors.Join(l.memoryListener.Close(), l.first.Close())
}
