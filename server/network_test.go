package server

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"slipway/e2e/virtual"
)

// network connects the servers of a test in virtual time.
type network struct {
	virtual.Network
	mu      sync.Mutex
	inboxes map[string]chan *memberlist.Packet // for gossip, by address
}

// inVirtualTime runs a test that mostly waits for timeouts. Its servers must be attached to the network.
func inVirtualTime(t *testing.T, test func(*testing.T, *network)) {
	virtual.Test(t, func(t *testing.T) {
		n := &network{inboxes: map[string]chan *memberlist.Packet{}}
		t.Cleanup(func() {
			n.Disconnect()
			time.Sleep(time.Minute) // goroutines of Raft and memberlist end at their next timeout
		})
		test(t, n)
	})
}

// attach makes a server use the network instead of sockets.
func (n *network) attach(cfg *Config) {
	cfg.Listen = n.Listen
	cfg.dial = n.Dial
	cfg.listenGossip = n.listenGossip
}

// gossipPort implements memberlist.Transport.
type gossipPort struct {
	network  *network
	listener net.Listener
	inbox    chan *memberlist.Packet
	streams  chan net.Conn
}

func (n *network) listenGossip(addr string) (memberlist.Transport, error) {
	l, err := n.Listen(addr)
	if err != nil {
		return nil, err
	}
	const backlog = 64
	p := &gossipPort{n, l, make(chan *memberlist.Packet, backlog), make(chan net.Conn, backlog)}
	n.mu.Lock()
	defer n.mu.Unlock()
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
	select {
	case p.network.inboxes[addr] <- &memberlist.Packet{Buf: slices.Clone(packet), From: p.listener.Addr(), Timestamp: time.Now()}:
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
