package bucket

import (
	"context"
	"net"
	"net/http"
	"time"
)

// idleMax is how long a connection may be idle in both directions.
const idleMax = time.Minute

// dialMax limits the time to connect.
const dialMax = 10 * time.Second

// transport returns a transport that fails if the service hangs, but not if it is slow.
func transport() http.RoundTripper {
	dialer := &net.Dialer{Timeout: dialMax}
	return &http.Transport{
		Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: false, TLSHandshakeTimeout: dialMax, MaxIdleConnsPerHost: 8,
		IdleConnTimeout:    idleMax / 2,
		DisableCompression: true, // or lengths would not be those of the file
		DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			c, err := dialer.DialContext(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			return &idleConn{c}, nil
		},
	}
}

// idleConn fails when no data has moved for idleMax.
type idleConn struct{ net.Conn }

// Read implements net.Conn.
func (c *idleConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		_ = c.moved() // if the connection is closed, the next call fails
	}
	return n, err
}

// Write implements net.Conn.
func (c *idleConn) Write(p []byte) (int, error) {
	if err := c.moved(); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}

func (c *idleConn) moved() error { return c.Conn.SetDeadline(time.Now().Add(idleMax)) }
