package main

import (
	"context"
	"net"
	"time"
)

// dialEvery is the interval between connection attempts to a server that does not answer.
const dialEvery = time.Second

// dialServer opens a connection that ends when the server's machine has not answered for 5 seconds. Agents have little
// to say, so the kernels ask each other every second.
func dialServer(ctx context.Context, addr string) (net.Conn, error) {
	d := net.Dialer{KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: time.Second}}
	return dialOften(ctx, func(ctx context.Context) (net.Conn, error) { return d.DialContext(ctx, "tcp", addr) })
}

// dialOften starts another attempt every dialEvery, and returns the first result. The kernel doubles its wait for an
// answer each time, so a single attempt would notice late that the network is back.
func dialOften(ctx context.Context, dial func(context.Context) (net.Conn, error)) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		conn net.Conn
		err  error
	}
	first := make(chan result)
	attempt := func() {
		conn, err := dial(ctx)
		select {
		case first <- result{conn, err}:
		case <-ctx.Done():
			if err == nil {
				conn.Close()
			}
		}
	}
	for {
		go attempt()
		select {
		case r := <-first:
			return r.conn, r.err
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(dialEvery):
		}
	}
}
