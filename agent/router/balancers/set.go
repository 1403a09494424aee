package balancers

import (
	"cmp"
	"context"
	"crypto/tls"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"slipway/api"
	"slipway/internal/isolation"
)

// Limits of each port, and times. Nobody needs to set them, so they are not in the manifest.
const (
	// connectionsMax are the open TCP connections of a port. More clients wait in the accept queue of the kernel. A
	// connection needs up to six open files.
	connectionsMax = 16 << 10
	// sessionsMax are the UDP sessions of a port, sourceMax those of one client address: enough for a resolver with 70
	// questions a second, each from another port. A new session ends the one that was silent for longest.
	sessionsMax = 16 << 10
	sourceMax   = 4 << 10
	// headMax is how long a client may take for its TLS handshake, and a balancer for the PROXY protocol.
	headMax = 10 * time.Second
	// connectTries are repeated attempts to connect to one process. The kernel gives up after 3 seconds. waitMax is how
	// long a connection waits for a process, because some services have none for a moment while they are deployed.
	// retryEvery is the pause between two rounds.
	connectTries = 1
	waitMax      = 5 * time.Second
	retryEvery   = 100 * time.Millisecond
	// suspectFor is how long a process is the last choice after a failed connection.
	suspectFor = time.Second
	// sweepEvery is how often idle sessions are looked for, tellEvery how often new numbers of connections are reported
	// and ports tried again.
	sweepEvery = time.Second
	// lastingAfter is when a connection gets keep-alive packets.
	lastingAfter = 15 * time.Second
	tellEvery    = 5 * time.Second
	// lateAnswers is how long processes can still answer after the next router has taken over the UDP ports.
	lateAnswers = 2 * time.Second
)

// Config configures a Set.
type Config struct {
	// Beside is a "host:port" of the router. Balancers listen on the same host.
	Beside string
	// Proxies are the networks from which the PROXY protocol is accepted.
	Proxies []netip.Prefix
	// Certificate returns the certificate for a handshake.
	Certificate func(*tls.ClientHelloInfo) (*tls.Certificate, error)
	// Changed is called by Run after a change of the status that others should see soon.
	Changed func()
	// Gate keeps other nodes from closed services; may be nil.
	Gate   *isolation.Gate
	Logger *slog.Logger
}

// portID identifies a port of the node.
type portID struct {
	protocol api.Protocol
	number   int
}

// Set is all balancers of a node.
type Set struct {
	cfg     Config
	host    string
	metrics *metrics

	mu sync.Mutex

	ports map[portID]*port
	// retired are the targets that are no longer in the table and still have connections or sessions.
	retired map[*target]bool
	// inherited are the sockets of the router before this one.
	inherited map[portID][]socket
	// listens: ports are open. It is false before Run, and after another router has taken over.
	listens bool
	serving sync.WaitGroup // everything that listens, and every connection
	// drained wakes Run when a retired target has nothing open any more.
	drained chan struct{}
}

// New returns a Set that does not listen yet. The caller must call Run, and before that Apply if it takes over from
// another Set.
func New(cfg Config) *Set {
	host, _, _ := net.SplitHostPort(cfg.Beside) // the router does not start if it is none
	return &Set{
		cfg: cfg, host: host, metrics: newMetrics(), ports: map[portID]*port{}, retired: map[*target]bool{},
		inherited: map[portID][]socket{}, drained: make(chan struct{}, 1),
	}
}

// Apply makes a table the current one. New connections use it when Apply returns.
func (s *Set) Apply(t api.RouteTable) {
	s.mu.Lock()
	defer s.mu.Unlock()
	named := map[portID]bool{}
	for i := range t.Routes {
		r := &t.Routes[i]
		for j := range r.Balancers {
			b := &r.Balancers[j]
			id := portID{b.Protocol, b.Port}
			if named[id] {
				s.cfg.Logger.Warn("balancer was left out, its port has another one", "service", r.Key.String(), "port", b.Port)
				continue
			}
			named[id] = true
			p := s.ports[id]
			if p == nil {
				p = &port{id: id, set: s}
				s.ports[id] = p
			}
			s.installLocked(p, r, b)
		}
	}
	for id, p := range s.ports {
		if !named[id] {
			delete(s.ports, id)
			was := p.now.Load()
			s.installLocked(p, &api.Route{Key: was.key, Drain: was.drain}, &api.RouteBalancer{Balancer: was.Balancer})
			p.closeLocked()
		}
	}
	s.metrics.keep(s.ports)
	s.openLocked()
}

// installLocked gives a port its settings and targets, and retires those that it no longer has.
func (s *Set) installLocked(p *port, r *api.Route, b *api.RouteBalancer) {
	next := &settings{Balancer: b.Balancer, key: r.Key, gate: s.cfg.Gate, drain: cmp.Or(r.Drain, drainDefault),
		metrics: s.metrics.port(p.id, r.Key), allow: parseNetworks(b.Whitelist), deny: parseNetworks(r.Denylist)}
	old := map[targetID]*target{}
	if was := p.now.Load(); was != nil {
		for _, t := range was.targets {
			old[t.id] = t
		}
	}
	for t := range s.retired {
		if t.port == p {
			old[t.id] = t
		}
	}
	for _, of := range r.Targets {
		at, err := netip.ParseAddrPort(of.Addr)
		number := b.PortOf(of.Process)
		if err != nil || number <= 0 || number > 65535 {
			continue
		}
		id := targetID{of.Process, netip.AddrPortFrom(at.Addr(), uint16(number))}
		t := old[id]
		if t == nil {
			t = &target{id: id, sockaddr: sockaddr(id.addr), port: p, open: map[member]struct{}{}}
		}
		delete(old, id)
		delete(s.retired, t)
		t.revive()
		next.targets = append(next.targets, t)
	}
	p.now.Store(next)
	for _, t := range old {
		keeps := p.id.protocol == api.TCP || slices.Contains(r.Draining, t.id.process)
		if t.retire(next.drain, keeps) {
			s.retired[t] = true
		}
	}
}

// drainDefault is for routes without a drain limit.
const drainDefault = 30 * time.Second

// openLocked opens the ports that are not open yet. Those that fail are tried again later.
func (s *Set) openLocked() {
	if !s.listens {
		return
	}
	for id, p := range s.ports {
		if len(p.sockets) > 0 {
			continue
		}
		sockets, err := s.inherited[id], error(nil)
		delete(s.inherited, id)
		if len(sockets) == 0 {
			sockets, err = listen(s.host, id)
		}
		if err == nil {
			err = p.serveLocked(sockets)
		}
		if err != nil {
			if p.problem != err.Error() {
				s.cfg.Logger.Error("port of a balancer not opened", "port", id.number, "protocol", id.protocol, "err", err)
			}
			p.problem = err.Error()
			continue
		}
		p.problem = ""
	}
}

// Run opens the ports, and serves until ctx ends. Connections may go on after that; see Shutdown.
func (s *Set) Run(ctx context.Context) {
	s.mu.Lock()
	s.listens = true
	s.openLocked()
	for id, sockets := range s.inherited { // of balancers that are gone
		closeAll(sockets)
		delete(s.inherited, id)
	}
	s.mu.Unlock()
	sweep, tell := time.NewTicker(sweepEvery), time.NewTicker(tellEvery)
	defer sweep.Stop()
	defer tell.Stop()
	var told []api.BalancerStatus
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.drained:
			s.cfg.Changed()
		case now := <-sweep.C:
			s.sweep(now)
		case <-tell.C:
			s.mu.Lock()
			s.openLocked()
			s.mu.Unlock()
			if now := s.Status(); !slices.Equal(now, told) {
				told = now
				s.cfg.Changed()
			}
		}
	}
}

// sweep ends idle sessions, and forgets retired targets that have nothing open.
func (s *Set) sweep(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.ports {
		if u := p.udp; u != nil {
			u.sweep(now, p.now.Load().IdleLimit())
		}
	}
	for t := range s.retired {
		if t.count() == 0 {
			delete(s.retired, t)
		}
	}
}

// Status describes all ports, sorted.
func (s *Set) Status() []api.BalancerStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []api.BalancerStatus
	for id, p := range s.ports {
		b := api.BalancerStatus{Port: id.number, Protocol: id.protocol, Problem: p.problem}
		for _, t := range p.now.Load().targets {
			b.Connections += t.count()
		}
		for t := range s.retired {
			if t.port == p {
				b.Connections += t.count()
			}
		}
		out = append(out, b)
	}
	slices.SortFunc(out, func(a, b api.BalancerStatus) int {
		return cmp.Or(cmp.Compare(a.Port, b.Port), cmp.Compare(a.Protocol, b.Protocol))
	})
	return out
}

// Draining adds the open connections and sessions of processes that are no longer in the table.
func (s *Set) Draining(counts map[api.ProcessID]int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for t := range s.retired {
		if n := t.count(); n > 0 {
			counts[t.id.process] += n
		}
	}
}

// Release stops listening, because another router does. Open connections go on; see Shutdown.
func (s *Set) Release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.listens = false
	for _, p := range s.ports {
		p.closeLocked()
	}
}

// Shutdown stops listening and waits for the open connections. When ctx ends, it closes them.
func (s *Set) Shutdown(ctx context.Context) {
	s.Release()
	cut := context.AfterFunc(ctx, func() {
		s.mu.Lock()
		all := maps.Clone(s.retired)
		for _, p := range s.ports {
			for _, t := range p.now.Load().targets {
				all[t] = true
			}
		}
		s.mu.Unlock()
		for t := range all {
			t.closeAll()
		}
	})
	s.serving.Wait()
	cut()
}
