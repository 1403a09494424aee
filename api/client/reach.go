package client

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
)

// headStart is how long a call waits for a connection to its server before it dials the others, too. A machine without
// power refuses nothing, so waiting for it would take dialMax.
const headStart = 500 * time.Millisecond

// reach returns the connection for a call, and its address: that of the present server, or of the first other one that
// answers while the present one does not. If none answers, the call itself finds out why.
//
// It keeps to a server that another has just named as the leader. That one is slow because all agents come at once, and
// every other would name it again.
func (c *Conn) reach(ctx context.Context) (*grpc.ClientConn, string) {
	c.mu.Lock()
	conn, addr, addrs, named := c.conn, c.addr, c.addrs, c.named == c.conn
	c.mu.Unlock()
	if named || conn.GetState() == connectivity.Ready || len(addrs) == 1 && addrs[0] == addr {
		return conn, addr
	}
	alone, cancel := context.WithTimeout(ctx, headStart)
	defer cancel()
	if state := connect(alone, conn); ctx.Err() != nil || state != connectivity.Connecting && state != connectivity.Idle {
		return conn, addr
	}
	if other, at := c.race(ctx, conn, addr, addrs); other != nil {
		c.mu.Lock()
		if c.conn == conn && conn.GetState() != connectivity.Shutdown {
			c.useLocked(at, other)
		} else {
			_ = other.Close() // another call has moved on, or all is closed
		}
		c.mu.Unlock()
	}
	return c.current()
}

// race dials all servers but the one at addr, to which conn is connecting. It returns the first connection that is
// ready, and closes the others. It returns nil if conn is the first, or if none becomes ready.
func (c *Conn) race(
	ctx context.Context, conn *grpc.ClientConn, addr string, addrs []string,
) (winner *grpc.ClientConn, at string) {
	ctx, decided := context.WithTimeout(ctx, dialMax)
	defer decided()
	var first sync.Once
	var all sync.WaitGroup
	all.Go(func() {
		if state := connect(ctx, conn); state == connectivity.Ready || state == connectivity.Shutdown {
			first.Do(decided)
		}
	})
	for _, to := range addrs {
		if to == addr {
			continue
		}
		other, err := c.open(to)
		if err != nil {
			continue // the call says so when it is this server's turn
		}
		all.Go(func() {
			won := false
			if connect(ctx, other) == connectivity.Ready {
				first.Do(func() { winner, at, won = other, to, true; decided() })
			}
			if !won {
				_ = other.Close() // only ErrClientConnClosing
			}
		})
	}
	all.Wait()
	return winner, at
}

// connect makes one attempt to connect, and waits until it has ended, or ctx. It returns the state then: an attempt
// that takes as long as idleMax ends in Idle.
func connect(ctx context.Context, conn *grpc.ClientConn) connectivity.State {
	conn.Connect()
	if conn.GetState() == connectivity.Idle {
		conn.WaitForStateChange(ctx, connectivity.Idle)
	}
	conn.WaitForStateChange(ctx, connectivity.Connecting)
	return conn.GetState()
}
