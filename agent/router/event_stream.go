package router

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"slipway/agent/router/http1"
	"slipway/agent/router/targets"
)

// isEventStream reports whether a response of unknown length consists of server-sent events, and may never end.
func isEventStream(h http1.Response) bool {
	if h.Status != http.StatusOK {
		return false
	}
	for _, field := range h.Fields {
		if field.Name == "Content-Type" {
			kind, _, _ := strings.Cut(field.Value, ";")
			return strings.EqualFold(strings.TrimSpace(kind), "text/event-stream")
		}
	}
	return false
}

// eventStreamCloseMax is how long a client may take to read the rest of a stream that the router ends.
const eventStreamCloseMax = 250 * time.Millisecond

// eventStream lets a draining target end a response of server-sent events.
type eventStream struct {
	process *targets.Conn
	client  writeDeadline
	closed  atomic.Bool
}

// GoAway implements targets.Tunnel.
func (s *eventStream) GoAway() {
	if s.closed.CompareAndSwap(false, true) {
		s.client.set(time.Now().Add(eventStreamCloseMax))
		_ = s.process.Close()
	}
}

// copyEvents copies an event stream, which drains and may be idle like a WebSocket. The connection to the process
// must not be reused afterwards, because GoAway may still close it.
func (x *exchange) copyEvents(c *targets.Conn, chunked bool) error {
	x.rateCopy()
	s := &eventStream{process: c, client: writeDeadline{control: x.control}}
	x.target.AddTunnel(s)
	defer x.target.RemoveTunnel(s)
	err := x.copyStream(c, chunked, x.route.IdleTimeout)
	s.client.end()
	if _, client := errors.AsType[*clientError](err); client {
		return err
	}
	switch {
	case s.closed.Load():
		_ = x.control.SetWriteDeadline(time.Time{}) // the client may use its connection again
	case isTimeout(err):
		x.router.failures.note(x.route.Key, x.status, fmt.Errorf(
			"an event stream was idle for %s; websocketTimeout in the manifest sets another limit", x.route.IdleTimeout))
	default:
		return err
	}
	if err == nil || x.r.Method == http.MethodGet {
		return nil // after a regular end, an EventSource drops any partial event and reconnects
	}
	// Other clients must see that their answer is incomplete. It does not count as a failure of the process.
	return &clientError{err}
}
