package server

import (
	"context"
	"net"

	"google.golang.org/grpc"
)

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
