package convox

import (
	"bufio"
	"context"
	"net"
	"net/http"
	"time"
)

// disconnectEvery is how often the server checks whether a client is still connected.
const disconnectEvery = time.Second

// hijackRecorder is a ResponseWriter that remembers the connection that a websocket takes over.
type hijackRecorder struct {
	http.ResponseWriter

	Conn net.Conn // nil before that
}

// Hijack implements http.Hijacker.
func (t *hijackRecorder) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, rw, err := http.NewResponseController(t.ResponseWriter).Hijack()
	t.Conn = conn
	return conn, rw, err
}

// watchDisconnect calls gone when the client has closed the connection. A read would notice that too, but while a
// command reads no input, nothing reads the connection: earlier input is still waiting.
func watchDisconnect(ctx context.Context, conn net.Conn, gone func()) {
	tick := time.NewTicker(disconnectEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			if disconnected(conn) {
				gone()
				return
			}
		}
	}
}
