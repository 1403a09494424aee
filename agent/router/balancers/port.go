package balancers

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"slipway/api"
	"slipway/internal/isolation"
)

// port is a port of the node that leads to a service.
type port struct {
	id  portID
	set *Set
	// now has what the newest table says. It never changes, Apply replaces it.
	now  atomic.Pointer[settings]
	turn atomic.Uint32 // where the search for a target begins

	// Set.mu guards these.
	sockets []socket // none while the port is not open
	problem string   // why it is not
	tcp     []*eventLoop
	udp     *sessions
}

// settings are a balancer in one table.
type settings struct {
	api.Balancer
	key     api.ServiceKey
	gate    *isolation.Gate
	allow   []netip.Prefix // empty allows all
	deny    []netip.Prefix // of the service; refused even if they are allowed
	drain   time.Duration
	targets []*target
	metrics *portMetrics
}

// allows reports whether a client may connect.
func (n *settings) allows(client netip.Addr) bool {
	return (len(n.allow) == 0 || contains(n.allow, client)) && !contains(n.deny, client) &&
		n.gate.AdmitsOutsider(client, n.key, n.allow)
}

// parseNetworks parses address ranges, which the servers have checked.
func parseNetworks(cidrs []string) (networks []netip.Prefix) {
	for _, cidr := range cidrs {
		if p, err := netip.ParsePrefix(cidr); err == nil {
			networks = append(networks, p)
		}
	}
	return networks
}

func contains(networks []netip.Prefix, a netip.Addr) bool {
	a = a.Unmap().WithZone("")
	return slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Contains(a) })
}

// choose returns the untried target of the best rank that has the fewest connections, or nil.
func (p *port) choose(tried []*target) (best *target) {
	all := p.now.Load().targets
	if len(all) == 0 {
		return nil
	}
	first := int(p.turn.Add(1)) % len(all)
	bestLoad, bestRank := 0, rankNever
	for i := range all {
		t := all[(first+i)%len(all)]
		if slices.Contains(tried, t) {
			continue
		}
		load, rank := t.count(), t.rank()
		if rank < bestRank || rank == bestRank && load < bestLoad {
			best, bestLoad, bestRank = t, load, rank
		}
	}
	return best
}

// socket is a listener for TCP or a socket for UDP; the other one is nil.
type socket struct {
	tcp *net.TCPListener
	udp *net.UDPConn
}

func (s socket) conn() interface {
	io.Closer
	syscall.Conn
} {
	if s.tcp != nil {
		return s.tcp
	}
	return s.udp
}

func closeAll(sockets []socket) {
	for _, s := range sockets {
		_ = s.conn().Close()
	}
}

// listen opens a port at an address, or at all of them. If a program listens at one of them, as the node's own DNS
// server does, this takes the others.
func listen(host string, id portID) ([]socket, error) {
	all, err := open(host, id)
	ip := net.ParseIP(host)
	if err == nil {
		return []socket{all}, nil
	}
	if !errors.Is(err, syscall.EADDRINUSE) || host != "" && !ip.IsUnspecified() {
		return nil, err
	}
	addrs, failed := net.InterfaceAddrs()
	if failed != nil {
		return nil, failed
	}
	var out []socket
	for _, a := range addrs {
		n, ok := a.(*net.IPNet)
		if !ok || !n.IP.IsGlobalUnicast() || ip.To4() != nil && n.IP.To4() == nil {
			continue
		}
		if one, err := open(n.IP.String(), id); err == nil {
			out = append(out, one)
		}
	}
	if len(out) == 0 {
		return nil, err
	}
	return out, nil
}

func open(host string, id portID) (socket, error) {
	addr := net.JoinHostPort(host, strconv.Itoa(id.number))
	if id.protocol == api.UDP {
		c, err := net.ListenPacket("udp", addr)
		if err != nil {
			return socket{}, err
		}
		u := c.(*net.UDPConn)
		if err := prepare(u); err != nil {
			_ = u.Close()
			return socket{}, err
		}
		return socket{udp: u}, nil
	}
	quick := net.ListenConfig{KeepAlive: -1} // until a connection lasts, see checkIdle
	l, err := quick.Listen(context.Background(), "tcp", addr)
	if err != nil {
		return socket{}, err
	}
	return socket{tcp: l.(*net.TCPListener)}, nil
}

// serveLocked begins to serve what arrives at some sockets. If it fails, it closes them.
func (p *port) serveLocked(sockets []socket) error {
	slots := make(chan struct{}, connectionsMax)
	var all []*eventLoop
	for _, s := range sockets {
		if s.tcp == nil {
			continue
		}
		n, err := newEventLoop(p, s.tcp, slots)
		if err != nil {
			for _, n := range all {
				_ = n.file.Close()
			}
			closeAll(sockets)
			return err
		}
		all = append(all, n)
	}
	for _, n := range all {
		p.set.serving.Go(n.run)
	}
	p.sockets, p.tcp = sockets, all
	if p.id.protocol == api.UDP {
		u := newSessions(p)
		p.udp = u
		for _, s := range sockets {
			p.set.serving.Go(func() { u.serve(s.udp) })
		}
	}
	return nil
}

// closeLocked closes the port. Open TCP connections go on. UDP sessions end soon, because their answers need the
// socket.
func (p *port) closeLocked() {
	for _, n := range p.tcp {
		n.stop()
	}
	p.tcp = nil
	for _, s := range p.sockets {
		if s.tcp != nil {
			_ = s.tcp.Close()
		}
	}
	if p.udp != nil && len(p.sockets) > 0 {
		u, sockets := p.udp, p.sockets
		u.release(sockets)
		p.set.serving.Go(func() {
			time.Sleep(lateAnswers)
			u.endAll()
			closeAll(sockets)
		})
	}
	p.sockets = nil
}
