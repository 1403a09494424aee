package convox

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/coder/websocket"

	"slipway/server/convox/shapes"
	"slipway/server/panics"
)

// serveSocket opens a websocket and serves it. Clients do not show the error of a refused handshake, so errors are
// sent as a line in the stream. For a command, an exit status follows.
func (a *API) serveSocket(c *call, rt *route, failed error) error {
	over := &hijackRecorder{ResponseWriter: c.w}
	conn, err := websocket.Accept(over, c.r, nil)
	if err != nil {
		a.cfg.Log.Debug("websocket refused", "request", c.id, "err", err)
		return nil // Accept has sent the error
	}
	defer conn.CloseNow()
	ctx, cancel := context.WithCancelCause(c.Context)
	defer cancel(nil)
	input, feed := io.Pipe()
	defer input.Close()
	c.socket, c.Context, c.r = newSocket(ctx, conn), ctx, c.r.WithContext(ctx)
	c.input = input
	if rt.answer != exitStatus && rt.answer != rawBytes {
		input.Close() // nothing reads it, so discard what arrives
	}
	panics.Go(ctx, func() { c.socket.receive(feed, cancel) })                              // ends with the connection
	panics.Go(ctx, func() { watchDisconnect(ctx, over.Conn, func() { cancel(errGone) }) }) // ends with this function
	c.exits = rt.answer == exitStatus && !(rt.shownAsItIs && strings.HasPrefix(c.r.UserAgent(), "convox.go/"))
	if c.exits {
		// Clients use the last status that they receive, and 0 if the connection breaks before the first one.
		c.socket.exit(exitUnknown)
	}
	if failed == nil {
		failed = rt.serve(c)
	}
	if errors.Is(context.Cause(ctx), errGone) {
		return nil
	}
	if failed != nil {
		level := a.cfg.Log.Debug
		if shapes.StatusOf(failed) == http.StatusInternalServerError {
			level = a.cfg.Log.Error
		}
		level("websocket failed", "request", c.id, "path", c.r.URL.Path, "err", failed)
		if rt.answer == rawBytes && c.socket.Wrote() {
			return nil // the client would take a message for bytes of the other end
		}
		fmt.Fprintf(c.socket, "ERROR: %s\n", shapes.UserMessage(failed, c.id))
		if c.exits {
			c.socket.exit(exitUnknown)
		}
	}
	c.socket.end()
	return nil
}

// exitStatus marks routes whose stream ends with an exit status.
const exitStatus = "exit status"

const (
	// exitMark comes before the exit status of a command in its output. Clients of Convox look for it.
	exitMark = "F1E49A85-0AD7-4AEF-A618-C249C6E6568D:"
	// exitUnknown is the exit status if the real one is unknown. It must not be 0.
	exitUnknown = 125
	// inputMax limits one message from a client, in bytes.
	inputMax = 1 << 20
	// writeMax limits the wait for a client that does not read.
	writeMax = time.Minute
)

// errGone ends a stream whose client has disconnected, which is not a failure.
var errGone = errors.New("the client went away")

// socket is an open websocket. It is an io.Writer for output.
type socket struct {
	conn *websocket.Conn
	ctx  context.Context //nolint:containedctx // of the request; an io.Writer has none.
	mu   sync.Mutex
	// wrote is true after the first attempt to send output.
	wrote bool
}

// newSocket returns the socket of a connection for a request.
func newSocket(ctx context.Context, conn *websocket.Conn) *socket {
	conn.SetReadLimit(inputMax)
	return &socket{conn: conn, ctx: ctx}
}

// Wrote reports whether there was output.
func (s *socket) Wrote() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.wrote
}

// receive copies what the client sends to feed, until the connection ends.
func (s *socket) receive(feed *io.PipeWriter, cancel context.CancelCauseFunc) {
	for {
		kind, message, err := s.conn.Read(s.ctx)
		if err != nil {
			feed.CloseWithError(errGone)
			cancel(errGone)
			return
		}
		if kind == websocket.MessageBinary {
			feed.Close() // the end of the input, not of the session
			continue
		}
		feed.Write(message) // fails if nothing reads any more; then it only waits for the end
	}
}

// Write sends output.
func (s *socket) Write(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	if err := s.send(websocket.MessageText, p); err != nil {
		return 0, errGone
	}
	return len(p), nil
}

func (s *socket) send(kind websocket.MessageType, p []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wrote = true
	ctx, cancel := context.WithTimeout(s.ctx, writeMax)
	defer cancel()
	return s.conn.Write(ctx, kind, p)
}

// exit sends an exit status in its own message.
func (s *socket) exit(code int) { fmt.Fprintf(s, "%s%d\n", exitMark, code) }

// end sends the end of the stream, and waits briefly for the client to disconnect.
func (s *socket) end() {
	if s.send(websocket.MessageBinary, nil) == nil {
		_ = s.conn.Close(websocket.StatusNormalClosure, "") // the client was first, or does not answer
	}
}
