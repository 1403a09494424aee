package rest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/coder/websocket"

	"slipway/server/rest/conns"
	"slipway/server/rest/shapes"
	"slipway/server/rest/sockets"
)

// serveSocket opens a websocket and serves it. Clients do not show the error of a refused handshake, so errors are
// sent as a line in the stream. For a command, an exit status follows.
func (a *API) serveSocket(c *call, rt *route, failed error) error {
	over := &conns.Recorder{ResponseWriter: c.w}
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
	c.socket, c.Context, c.r = sockets.New(ctx, conn), ctx, c.r.WithContext(ctx)
	if c.input = input; rt.answer != exitStatus && rt.answer != rawBytes {
		input.Close() // nothing reads it, so discard what arrives
	}
	go c.socket.Receive(feed, cancel)                                  // ends with the connection
	go conns.Watch(ctx, over.Conn, func() { cancel(sockets.ErrGone) }) // ends with this function
	c.exits = rt.answer == exitStatus && !(rt.shownAsItIs && strings.HasPrefix(c.r.UserAgent(), "convox.go/"))
	if c.exits {
		// Clients use the last status that they receive, and 0 if the connection breaks before the first one.
		c.socket.Exit(sockets.ExitUnknown)
	}
	if failed == nil {
		failed = rt.serve(c)
	}
	if errors.Is(context.Cause(ctx), sockets.ErrGone) {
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
			c.socket.Exit(sockets.ExitUnknown)
		}
	}
	c.socket.End()
	return nil
}

// exitStatus marks routes whose stream ends with an exit status.
const exitStatus = "exit status"
