package console

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/server/panics"
)

const (
	// streamsMax limits the streams of one server: each holds a call on the connection that other requests use too.
	streamsMax = 1000
	// pauseMin is the least time between two versions of a page. A page that takes long to make is made less often, so
	// that open pages cost at most a tenth of a processor each.
	pauseMin, pauseFactor = 300 * time.Millisecond, 10
	// refreshEvery is how often a page is made again if no event says that something has changed: loads cause none.
	refreshEvery = 10 * time.Second
	// busyEvery is that for a page whose work goes on without events, such as the log of a build.
	busyEvery = time.Second
	// writeMax is how long a browser may take to accept an event.
	writeMax = 10 * time.Second
)

// eventStream writes server-sent events.
type eventStream struct {
	w   http.ResponseWriter
	ctl *http.ResponseController
	mu  *sync.Mutex // a feed and its frame write at the same time
	// noIDs leaves the position of the browser to another writer.
	noIDs bool
}

func newEventStream(w http.ResponseWriter) *eventStream {
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no") // nginx would hold events back
	return &eventStream{w: w, ctl: http.NewResponseController(w), mu: &sync.Mutex{}}
}

// write sends bytes at once. Without a deadline, a browser that is gone would keep the stream for many minutes.
func (s *eventStream) write(text string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.ctl.SetWriteDeadline(time.Now().Add(writeMax)); err != nil {
		return err
	}
	if _, err := s.w.Write([]byte(text)); err != nil {
		return err
	}
	if err := s.ctl.Flush(); err != nil {
		return err
	}
	return s.ctl.SetWriteDeadline(time.Time{})
}

// send sends one event. The browser repeats the last ID when it connects again.
func (s *eventStream) send(event, id string, data any) error {
	doc, err := json.Marshal(data)
	if err != nil {
		return err
	}
	idLine := ""
	if id != "" && !s.noIDs {
		idLine = "id: " + id + "\n"
	}
	return s.write(fmt.Sprintf("event: %s\n%sdata: %s\n\n", event, idLine, doc))
}

// alive tells the browser, and everything in between, that the stream still works.
func (s *eventStream) alive() error { return s.write(": still here\n\n") }

// feed sends what was added to a page after the position that the browser has.
type feed func(ctx context.Context, c *Console, after string, out *eventStream) error

// follow sends the changes of a page until the browser leaves, or its pass ends.
func (c *Console) follow(w http.ResponseWriter, l *call, v view) {
	select {
	case c.streams <- struct{}{}:
		defer func() { <-c.streams }()
	default:
		http.Error(w, "this server has reached its limit of open pages", http.StatusServiceUnavailable)
		return
	}
	ctx, cancel := context.WithCancel(l.Context)
	defer cancel()
	l.Context = ctx
	out, has := newEventStream(w), cmp.Or(l.r.Header.Get("Last-Event-ID"), l.query("known"))
	err := out.alive()
	if err == nil {
		err = c.changes(l, v, out, has)
	}
	if err != nil && ctx.Err() == nil { // otherwise nobody reads it
		_ = out.send("end", "", map[string]any{"message": err.Error(), "denied": api.CodeOf(err) == api.CodeDenied})
	}
}

// changes sends the parts of a page that differ from what the browser has, again and again.
func (c *Console) changes(l *call, v view, out *eventStream, has string) error {
	sent, wake := strings.Split(has, "."), (<-chan struct{})(nil)
	for {
		began := time.Now()
		l.now, l.seen, l.waited = c.cfg.Now(), seen{}, 0
		p, err := v(l)
		if err != nil {
			return err
		}
		if p.feed != nil {
			return c.feedInFrame(l, p, out, has)
		}
		parts, err := c.render(l, p)
		if err != nil {
			return err
		}
		if len(sent) != len(parts) {
			sent = make([]string, len(parts))
		}
		for i, one := range parts {
			if sent[i] == one.Sum {
				continue
			}
			sent[i] = one.Sum
			if err := out.send("part", strings.Join(sent, "."), map[string]any{"part": one.ID, "html": one.HTML}); err != nil {
				return err
			}
		}
		if err := out.alive(); err != nil {
			return err
		}
		if wake == nil {
			wake = l.watch()
		}
		most := refreshEvery
		if p.Busy {
			most = busyEvery
		}
		if !wait(l, wake, max(pauseMin, pauseFactor*(time.Since(began)-l.waited)), most) {
			return nil
		}
	}
}

// feedInFrame runs a page's feed, and keeps the menu and the app's header up to date beside it, until either ends.
func (c *Console) feedInFrame(l *call, p *page, out *eventStream, has string) error {
	ctx, cancel := context.WithCancel(l.Context)
	l.Context = ctx
	frameCall, frameOut := *l, *out
	frameOut.noIDs = true
	empty := func(*call) (*page, error) { return &page{Tab: p.Tab}, nil }
	ended := make(chan error)
	for _, run := range []func() error{
		func() error { return p.feed(ctx, c, has, out) },
		func() error { return c.changes(&frameCall, empty, &frameOut, "") },
	} {
		go func() { ended <- panics.Catch(ctx, run) }()
	}
	err := <-ended
	cancel()
	<-ended // nothing may write after the handler has returned
	return err
}

// wait waits for a change, or for some seconds. It returns false if the browser has left.
func wait(ctx context.Context, wake <-chan struct{}, least, most time.Duration) bool {
	if !sleep(ctx, least) { // what happens together is shown together
		return false
	}
	select {
	case <-wake:
	case <-time.After(most):
	case <-ctx.Done():
		return false
	}
	return true
}

// sleep waits. It returns false if the browser has left.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// watch returns a channel that has an element after something has changed. It has one at once, for what has changed
// since the page was made.
func (l *call) watch() <-chan struct{} {
	wake := make(chan struct{}, 1)
	changed := func() {
		select {
		case wake <- struct{}{}:
		default: // the reader has not seen the last one yet
		}
	}
	changed()
	go func() {
		defer panics.Recover(l)
		for l.Err() == nil {
			_ = l.rack.Events(l, client.EventQuery{}, func(api.Event) error { // the view returns the same error
				changed()
				return nil
			})
			select {
			case <-time.After(time.Second):
				changed() // events may have been missed
			case <-l.Done():
			}
		}
	}()
	return wake
}
