package server

import (
	"context"
	"net"

	"github.com/hashicorp/memberlist"
	"google.golang.org/grpc"
)

// Network replaces TCP and UDP between the servers of a test in virtual time.
type Network interface {
	Listen(addr string) (net.Listener, error)
	Dial(ctx context.Context, addr string) (net.Conn, error)
	ListenGossip(addr string) (memberlist.Transport, error)
}

// UseNetwork makes a server use the network of a test instead of sockets.
func (c *Config) UseNetwork(n Network) {
	c.Listen, c.dial, c.listenGossip = n.Listen, n.Dial, n.ListenGossip
}

// listen opens a listener on TCP, or on the network of a test.
func (c Config) listen(addr string) (net.Listener, error) {
	if c.Listen != nil {
		return c.Listen(addr)
	}
	return net.Listen("tcp", addr)
}

// dialServer connects to another server. It has the signature of net.Dialer.DialContext.
func (c Config) dialServer(ctx context.Context, network, addr string) (net.Conn, error) {
	if c.dial != nil {
		return c.dial(ctx, addr)
	}
	return new(net.Dialer).DialContext(ctx, network, addr)
}

// dialOptions make gRPC use the network of a test, if there is one.
func (c Config) dialOptions() []grpc.DialOption {
	if c.dial == nil {
		return nil
	}
	return []grpc.DialOption{grpc.WithContextDialer(c.dial)}
}
