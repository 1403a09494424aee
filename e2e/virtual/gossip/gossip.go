// Package gossip lets servers gossip in virtual time. It is separate, so that only their tests depend on memberlist.
package gossip

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"slipway/e2e/virtual"
)

// Network is a virtual network that also carries gossip. Its zero value is ready to use.
type Network struct {
	virtual.Network
	mu      sync.Mutex
	inboxes map[string]chan *memberlist.Packet // by address
}

// gossipPort implements memberlist.Transport.
type gossipPort struct {
	network  *Network
	listener net.Listener
	inbox    chan *memberlist.Packet
	streams  chan net.Conn
}

// ListenGossip opens the port on which a server gossips with the others.
func (n *Network) ListenGossip(addr string) (memberlist.Transport, error) {
	l, err := n.Listen(addr)
	if err != nil {
		return nil, err
	}
	const backlog = 64
	p := &gossipPort{n, l, make(chan *memberlist.Packet, backlog), make(chan net.Conn, backlog)}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.inboxes == nil {
		n.inboxes = map[string]chan *memberlist.Packet{}
	}
	n.inboxes[addr] = p.inbox
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			p.streams <- conn
		}
	}()
	return p, nil
}

func (p *gossipPort) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	addr, err := netip.ParseAddr(ip)
	return addr.AsSlice(), port, err
}

// WriteTo drops a packet that nobody reads, as UDP does.
func (p *gossipPort) WriteTo(packet []byte, addr string) (time.Time, error) {
	p.network.mu.Lock()
	defer p.network.mu.Unlock()
	sent := &memberlist.Packet{Buf: slices.Clone(packet), From: p.listener.Addr(), Timestamp: time.Now()}
	select {
	case p.network.inboxes[addr] <- sent:
	default:
	}
	return time.Now(), nil
}

func (p *gossipPort) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return p.network.Dial(ctx, addr)
}

func (p *gossipPort) PacketCh() <-chan *memberlist.Packet { return p.inbox }
func (p *gossipPort) StreamCh() <-chan net.Conn           { return p.streams }
func (p *gossipPort) Shutdown() error                     { return p.listener.Close() }
