package router

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"syscall"
	"time"

	"slipway/agent/router/clients"
	"slipway/api"
)

// listeners are the router's sockets.
type listeners struct {
	http, https net.Listener // nil if not served
	control     *net.UnixListener
}

func (l listeners) close() {
	for _, c := range [...]net.Listener{l.http, l.https} {
		if c != nil {
			_ = c.Close()
		}
	}
	if l.control != nil {
		_ = l.control.Close()
	}
}

// listen opens the configured sockets, or takes them over from another router.
func (r *Router) listen() (err error) {
	var sockets map[string]net.Listener
	var p *predecessor
	if r.cfg.Takeover {
		r.balancers.TakeOver(r.cfg.ControlSocket)
		if p, sockets, err = takeOver(r.cfg.ControlSocket); err != nil {
			return err
		}
	}
	defer func() {
		for _, l := range sockets { // those that are not needed
			_ = l.Close()
		}
		if err != nil {
			r.listeners.close()
			if p != nil {
				_ = p.waiting.Close()
			}
		}
	}()
	if p != nil {
		r.predecessor.Store(p)
	}
	if r.listeners.control, err = listenControl(r.cfg.ControlSocket); err != nil {
		return err
	}
	path := r.cfg.ControlSocket
	r.socket.Store(&path)
	if r.listeners.http, err = r.inherit(sockets, "http", r.cfg.HTTPAddr); err != nil {
		return err
	}
	r.listeners.https, err = r.inherit(sockets, "https", r.cfg.HTTPSAddr)
	return err
}

// inherit returns a listener that a predecessor passed on, or opens a new one.
func (r *Router) inherit(sockets map[string]net.Listener, name, addr string) (net.Listener, error) {
	l := sockets[name]
	if l == nil || addr == "" {
		return listenTCP(addr)
	}
	if !listensAt(l, addr) {
		other, err := listenTCP(addr)
		if !errors.Is(err, syscall.EADDRINUSE) {
			return other, err
		}
		// The predecessor still listens on the same port of an address that overlaps.
		r.logger.Warn("router goes on at the address that it had; end it, and the next one listens at the new one",
			"pid", os.Getpid(), "address", l.Addr(), "new", addr)
	}
	delete(sockets, name)
	return l, nil
}

// listensAt reports whether a listener has the address addr, "host:port"; port 0 matches any port.
func listensAt(l net.Listener, addr string) bool {
	have, ok := l.Addr().(*net.TCPAddr)
	want, err := net.ResolveTCPAddr("tcp", addr)
	if !ok || err != nil || want.Port != 0 && want.Port != have.Port {
		return false
	}
	everywhere := want.IP == nil || want.IP.IsUnspecified()
	return have.IP.Equal(want.IP) || everywhere && have.IP.IsUnspecified()
}

func listenTCP(addr string) (net.Listener, error) {
	if addr == "" {
		return nil, nil
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", addr, err)
	}
	return l, nil
}

// listenControl opens the control socket. It binds a temporary name and renames it, so that the socket never has the
// wrong mode and replaces the one that a crashed router left.
func listenControl(path string) (*net.UnixListener, error) {
	if c, err := net.DialTimeout("unix", path, time.Second); err == nil {
		_ = c.Close()
		return nil, api.Errorf(api.CodeConflict,
			"control socket %s is served by another router; stop it, or take over from it", path)
	}
	tmp := fmt.Sprintf("%s.%d", path, os.Getpid())
	_ = os.Remove(tmp)
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: tmp, Net: "unix"})
	if err != nil {
		return nil, fmt.Errorf("listen on control socket %s: %w", path, err)
	}
	l.SetUnlinkOnClose(false)
	if err = os.Chmod(tmp, 0o600); err == nil {
		err = os.Rename(tmp, path)
	}
	if err != nil {
		_ = l.Close()
		_ = os.Remove(tmp)
		return nil, fmt.Errorf("listen on control socket %s: %w", path, err)
	}
	return l, nil
}

// server is an http.Server with its listener.
type server struct {
	http     *http.Server
	listener net.Listener
	tls      bool
}

func (s *server) serve() error {
	err := error(nil)
	if s.tls {
		err = s.http.ServeTLS(s.listener, "", "")
	} else {
		err = s.http.Serve(s.listener)
	}
	if errors.Is(err, http.ErrServerClosed) || errors.Is(err, net.ErrClosed) {
		return nil
	}
	return fmt.Errorf("serve %s: %w", s.listener.Addr(), err)
}

// servers returns the servers of the public listeners.
func (r *Router) servers() []*server {
	var list []*server
	if l := r.listeners.http; l != nil {
		s := r.publicServer()
		s.Protocols = new(http.Protocols)
		s.Protocols.SetHTTP1(true)
		s.Protocols.SetUnencryptedHTTP2(true) // with prior knowledge only, for gRPC without TLS
		list = append(list, &server{http: s, listener: r.clients.Listener(l)})
	}
	if l := r.listeners.https; l != nil {
		s := r.publicServer()
		s.TLSConfig = r.tlsConfig()
		list = append(list, &server{http: s, listener: r.clients.TLSListener(l, r.handshakes), tls: true})
	}
	return list
}

func (r *Router) publicServer() *http.Server {
	return &http.Server{
		Handler:           r,
		ReadHeaderTimeout: r.cfg.bounds.headerRead,
		IdleTimeout:       r.cfg.KeepAlive,
		MaxHeaderBytes:    headerBytesMax,
		HTTP2: &http.HTTP2Config{
			MaxConcurrentStreams: streamsMax,
			SendPingTimeout:      30 * time.Second,
			PingTimeout:          15 * time.Second,
		},
		// Do not log client errors: anyone can cause them.
		ErrorLog:                     log.New(io.Discard, "", 0),
		DisableGeneralOptionsHandler: true,
		BaseContext:                  func(net.Listener) context.Context { return context.Background() },
		ConnContext:                  clients.Context,
	}
}
