package router

import (
	"net"

	"slipway/agent/router/sockets"
)

// grpcConn is a connection to a process, which joins the frames of its calls into few system calls.
type grpcConn struct {
	net.Conn
	batch *sockets.Batch
}

func newGRPCConn(c *net.TCPConn) (net.Conn, error) {
	socket, err := sockets.New(c)
	if err != nil {
		_ = c.Close()
		return nil, err
	}
	return grpcConn{Conn: socket, batch: sockets.NewBatch(socket)}, nil
}

// Write implements net.Conn.
func (c grpcConn) Write(p []byte) (int, error) { return c.batch.Write(p) }

// grpcBuffers lends ReverseProxy its buffers. It would allocate one for each call.
type grpcBuffers struct{}

// Get implements httputil.BufferPool.
func (grpcBuffers) Get() []byte {
	b := *sockets.GetBuffer()
	return b[:cap(b)]
}

// Put implements httputil.BufferPool.
func (grpcBuffers) Put(b []byte) {
	b = b[:0]
	sockets.PutBuffer(&b)
}
