package http1

import (
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// disconnectWatcher notices clients that leave while their request is served. The kernel tells it only about the end of
// a connection, so a request costs nothing.
type disconnectWatcher struct {
	file  *os.File // an epoll set: the goroutine can wait for it
	epoll int

	mu sync.Mutex

	last  uint64
	conns map[uint64]*conn
}

func newDisconnectWatcher() (*disconnectWatcher, error) {
	epoll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("epoll_create1", err)
	}
	_ = unix.SetNonblock(epoll, true) // tells os.NewFile that it can wait for it
	l := &disconnectWatcher{file: os.NewFile(uintptr(epoll), "epoll"), epoll: epoll, conns: make(map[uint64]*conn)}
	raw, err := l.file.SyscallConn()
	if err != nil {
		_ = l.file.Close()
		return nil, err
	}
	go l.run(raw)
	return l, nil
}

// close ends the goroutine.
func (l *disconnectWatcher) close() { _ = l.file.Close() }

func (l *disconnectWatcher) run(raw syscall.RawConn) {
	events := make([]unix.EpollEvent, 64)
	for {
		n := 0
		if raw.Read(func(uintptr) bool {
			n, _ = unix.EpollWait(l.epoll, events, 0)
			return n > 0
		}) != nil {
			return
		}
		for _, e := range events[:n] {
			l.mu.Lock()
			c := l.conns[uint64(uint32(e.Fd))|uint64(uint32(e.Pad))<<32]
			l.mu.Unlock()
			if c != nil {
				c.ends()
			}
		}
	}
}

// ends is called when the client has closed its side. That ends its request, unless there is another one to read.
func (c *conn) ends() {
	if c.template.TLS != nil || !c.socket.Unread() { // what TLS sends last is not a request
		c.client.leave()
	}
	c.client.ending.Store(true)
	_ = c.SetReadDeadline(time.Unix(1, 0)) // it may wait for what has come already, see sockets.Conn.Serve
}

// watch calls ends when the client of a connection closes its side. The caller must call stop.
func (l *disconnectWatcher) watch(c *conn) (stop func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last++
	id := l.last
	l.conns[id] = c
	event := unix.EpollEvent{Events: unix.EPOLLRDHUP | unix.EPOLLET, Fd: int32(uint32(id)), Pad: int32(uint32(id >> 32))}
	_ = c.socket.Control(func(fd uintptr) { // fails only if the connection has ended, which its reader sees
		if unix.EpollCtl(l.epoll, unix.EPOLL_CTL_ADD, int(fd), &event) == unix.EEXIST { // net/http had it meanwhile
			_ = unix.EpollCtl(l.epoll, unix.EPOLL_CTL_MOD, int(fd), &event)
		}
	})
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.conns, id)
	}
}
