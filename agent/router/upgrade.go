package router

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"slipway/agent/router/http1"
	"slipway/agent/router/targets"
	"slipway/agent/router/tunnels"
)

// switchProtocols completes the client's upgrade and copies bytes in both directions. It returns when one side closes
// the connection, when both were silent for longer than the route allows, or when the drain limit of the target has
// passed.
func (x *exchange) switchProtocols(c *targets.Conn, h http1.Response) error {
	header := h.Fields.Header()
	if x.upgrade == "" || !strings.EqualFold(strings.Join(header["Upgrade"], ","), x.upgrade) {
		return http1.Malformed("status 101 that was not asked for")
	}
	if x.cookies != nil {
		header["Set-Cookie"] = append(header["Set-Cookie"], x.cookies...)
	}
	x.web.Identify(header)
	// Before Hijack, after which http.Server does not wait for the connection any more.
	x.router.tunnels.Add(1)
	defer x.router.tunnels.Done()
	client, rw, err := x.control.Hijack()
	if err != nil {
		return fmt.Errorf("take over the connection of the client: %w", err)
	}
	x.head = time.Since(x.begun)
	x.status, x.wroteHeader = h.Status, true
	x.rateCopy()
	c.Patient()
	limits := tunnels.Limits{Idle: x.route.IdleTimeout, Stall: x.route.Timeout}
	t := tunnels.New(x.upgrade, client, c.Conn, limits)
	x.target.AddTunnel(t)
	defer x.target.RemoveTunnel(t)
	_ = client.SetDeadline(time.Time{})
	_ = c.SetDeadline(time.Time{})
	// First comes what net/http has already read. The rest is read from the connection itself: net/http would treat
	// every failed read, even a timeout, as the end of the request, and close the connection to the target.
	early := make([]byte, rw.Reader.Buffered())
	if _, err := io.ReadFull(rw.Reader, early); err != nil {
		return fmt.Errorf("read the buffered data of the client: %w", err)
	}
	if t.Run(http1.Switching(header), io.MultiReader(bytes.NewReader(early), client), c.Reader) {
		x.router.failures.note(x.route.Key, h.Status,
			fmt.Errorf("an upgraded connection was idle for %s; websocketTimeout in the manifest sets another limit",
				limits.Idle))
	}
	return nil
}

var _ http.Handler = (*Router)(nil)
