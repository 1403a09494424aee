package convox

import (
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"slipway/api"
	"slipway/api/client"
	"slipway/server/convox/shapes"
	"slipway/server/panics"
)

// sinceDefault is how far back logs start by default.
const sinceDefault = 2 * time.Minute

// logParams are the parameters of routes for logs.
var logParams = []param{
	{name: "Filter", in: inHeader, doc: "only log lines that contain this text"},
	{name: "Follow", in: inHeader, kind: kindBool, doc: "follow new log lines; true by default"},
	{name: "Prefix", in: inHeader, kind: kindBool,
		doc: "start log lines with time and process, and include the rack's events for the app"},
	{name: "Since", in: inHeader, kind: kindDuration, doc: "how far back to start; 2m by default"},
	{name: "Previous", in: inHeader, kind: kindBool,
		doc: "ignored: logs of processes that have ended are always included"},
	{name: "Maxlogrequests", in: inHeader, kind: kindNumber, doc: "ignored: there is no such limit"},
	{name: "Tail", in: inHeader, kind: kindNumber, doc: "start with this many log lines, however old unless Since is given"},
}

// since returns the time from which the client wants log lines.
func (c *call) since() time.Time { return c.now().Add(-c.duration("Since", sinceDefault)) }

func appLogs(c *call) error {
	return c.logs(api.LogQuery{App: c.app(), Service: c.service(), Process: c.process()})
}

// logs sends the lines of a query. Without prefixes, these are only the output of processes. With prefixes and for a
// whole app, they include the rack's events for the app, so that users who wait for a deployment see why it fails.
func (c *call) logs(q api.LogQuery) error {
	q.Since, q.Filter, q.Follow, q.Previous = c.since(), c.text("Filter"), c.flag("Follow", true), true
	prefix := c.flag("Prefix", false)
	out := &shapes.LogWriter{To: c.socket, Prefix: prefix, Own: !prefix, Filter: q.Filter}
	if last := c.number("Tail", 0); last > 0 {
		if _, given := arg[time.Duration](c, "Since"); !given {
			q.Since = time.Time{}
		}
		return c.rack.LastLogs(c, q, last, out.Lines)
	}
	if !prefix || q.Service != "" || q.Process != "" {
		return c.rack.Logs(c, q, out.Lines)
	}
	events := client.EventQuery{App: q.App, Since: q.Since, Past: !q.Follow}
	if !q.Follow {
		if err := c.rack.Events(c, events, out.Keep); err != nil {
			return err
		}
		if err := c.rack.Logs(c, q, out.Lines); err != nil {
			return err
		}
		return out.Rest()
	}
	group, ctx := errgroup.WithContext(c)
	group.Go(func() error {
		defer panics.Recover(ctx)
		return c.rack.Events(ctx, events, func(e api.Event) error {
			if err := out.Event(e); err != nil || e.Type != "deployment.started" {
				return err
			}
			return c.notes(out, e)
		})
	})
	group.Go(func() error {
		defer panics.Recover(ctx)
		return c.rack.Logs(ctx, q, out.Lines)
	})
	return group.Wait()
}

// notes writes the notes of the release that is being deployed: what its manifest requests and the rack does not
// support.
func (c *call) notes(out *shapes.LogWriter, started api.Event) error {
	r, err := c.rack.Release(c, c.app(), strings.TrimPrefix(started.Message, "release "))
	if api.CodeOf(err) == api.CodeNotFound {
		return nil // it was deleted long ago
	}
	for _, note := range r.Notes {
		started.Type, started.Message, started.Actor = "deployment.note", note, ""
		if err := out.Event(started); err != nil {
			return err
		}
	}
	return err
}
