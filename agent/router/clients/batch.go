package clients

import (
	"net/http"

	"slipway/agent/router/sockets"
)

// Batch makes the connection of an HTTP/2 request join its writes from now on. Such a connection keeps its own write
// deadline, and its Close waits until the client has taken the last batch, or has stalled.
func Batch(r *http.Request) {
	if _, c := of(r); c != nil && c.batch.Load() == nil {
		c.batch.CompareAndSwap(nil, sockets.NewBatch(batchWriter{c}))
	}
}

// Abandon lets connections close without sending their last batch. It is for the end of a shutdown.
func (s *Set) Abandon() { s.abandoned.Store(true) }

// batchWriter sends the batches of a connection.
type batchWriter struct{ *conn }

// Write implements io.Writer.
func (w batchWriter) Write(p []byte) (int, error) {
	w.extend()
	return w.Conn.Write(p)
}

// Close closes only the socket. The server notices that, and closes the connection.
func (w batchWriter) Close() error { return w.Conn.Close() }

// draining reports whether a connection must still send what was written to it.
func (c *conn) draining() bool { return c.batch.Load() != nil && !c.clients.abandoned.Load() }
