package console

import (
	"bytes"
	"context"
	"html/template"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"slipway/api"
)

const (
	// linesFirst is how many lines a page begins with, and linesMax how many a browser keeps.
	linesFirst, linesMax = 300, 1000
	// linesEvery is how often new lines are sent.
	linesEvery = 250 * time.Millisecond
	// linesAgain is how far a stream goes back when it continues, because the clocks of nodes differ. The browser leaves
	// out the lines that it has.
	linesAgain = 5 * time.Second
)

// logRow is a line of a log as a page shows it.
type logRow struct {
	api.LogLine
	Key      string
	Segments []segment
}

// segment is a piece of a line. Hits are what was searched for.
type segment struct {
	Text string
	Hit  bool
}

// logSearch is what to look for in lines.
type logSearch struct {
	query  api.LogQuery
	marker *regexp.Regexp // nil marks nothing
}

// search reads what to look for from the address.
func (l *call) search() (s logSearch, err error) {
	s.query = api.LogQuery{
		App: l.app(), Service: api.ServiceName(l.query("service")), Process: api.ProcessID(l.query("process")),
		Filter: l.query("find"), Regexp: l.query("regexp") != "", IgnoreCase: true, Previous: true,
	}
	for name, to := range map[string]*time.Time{"since": &s.query.Since, "until": &s.query.Until} {
		if text := l.query(name); text != "" {
			if *to, err = time.Parse(time.RFC3339Nano, text); err != nil {
				return s, api.Errorf(api.CodeInvalid, "%s=%.40q is not a time like 2026-01-31T14:30:00Z", name, text)
			}
		}
	}
	if s.query.Filter == "" {
		return s, nil
	}
	expr := s.query.Filter
	if !s.query.Regexp {
		expr = regexp.QuoteMeta(expr)
	}
	if s.marker, err = regexp.Compile("(?i)" + expr); err != nil {
		return s, api.Errorf(api.CodeInvalid, "%.80q is not a regular expression: %w", s.query.Filter, err)
	}
	return s, nil
}

// rows converts lines.
func (s *logSearch) rows(lines []api.LogLine) []logRow {
	out := make([]logRow, len(lines))
	for i, line := range lines {
		out[i] = logRow{LogLine: line, Key: line.Log() + "/" + strconv.FormatUint(line.Seq, 36),
			Segments: s.split(clean(line.Text))}
	}
	return out
}

// split divides a line into hits and the rest.
func (s *logSearch) split(text string) (out []segment) {
	at := 0
	if s.marker != nil {
		for _, hit := range s.marker.FindAllStringIndex(text, -1) {
			if hit[0] == hit[1] {
				continue
			}
			if hit[0] > at {
				out = append(out, segment{text[at:hit[0]], false})
			}
			out, at = append(out, segment{text[hit[0]:hit[1]], true}), hit[1]
		}
	}
	return append(out, segment{text[at:], false})
}

// showLogs shows the newest logs of an app that were searched for. Unless they end at a time, new ones follow.
func showLogs(l *call) (*page, error) {
	search, err := l.search()
	if err != nil {
		return nil, err
	}
	services, err := l.rack.Services(l, l.app())
	if err != nil {
		return nil, err
	}
	p := &page{Title: "Logs of " + string(l.app()), Tab: "logs"}
	if search.query.Until.IsZero() {
		p.feed = l.feedLines(search)
	}
	if strings.Contains(l.r.Header.Get("Accept"), "text/event-stream") {
		return p, nil // the lines come from the feed
	}
	var lines []api.LogLine
	err = l.rack.LastLogs(l, search.query, linesFirst, func(some []api.LogLine) error {
		lines = append(lines, some...)
		return nil
	})
	if err != nil {
		return nil, err
	}
	older := ""
	if len(lines) >= linesFirst {
		values := l.r.URL.Query()
		values.Set("until", lines[0].At.Add(-1).UTC().Format(time.RFC3339Nano))
		values.Del("since")
		older = "?" + values.Encode()
	}
	p.Position = position(lines, l.now)
	p.Parts = []part{{ID: "logs", Data: map[string]any{
		"App": l.app(), "Services": services, "Query": search.query, "Rows": search.rows(lines), "Older": older,
		"Follows": p.feed != nil,
		"Max":     linesMax,
	}}}
	return p, nil
}

// position returns the time of the newest line, from which a stream continues.
func position(lines []api.LogLine, otherwise time.Time) string {
	newest := time.Time{}
	for i := range lines {
		if lines[i].At.After(newest) {
			newest = lines[i].At
		}
	}
	if newest.IsZero() {
		newest = otherwise
	}
	return strconv.FormatInt(newest.UnixNano(), 36)
}

// lineBuffer collects lines between two events. If there are more than a browser keeps, it drops the oldest.
type lineBuffer struct {
	mu      sync.Mutex
	lines   []api.LogLine
	dropped int
}

func (b *lineBuffer) add(lines []api.LogLine) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lines = append(b.lines, lines...)
	if over := len(b.lines) - linesMax; over > 0 {
		b.dropped += over
		b.lines = append([]api.LogLine(nil), b.lines[over:]...)
	}
}

func (b *lineBuffer) take() (lines []api.LogLine, dropped int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	lines, dropped, b.lines, b.dropped = b.lines, b.dropped, nil, 0
	return lines, dropped
}

// feedLines returns a feed of new lines.
func (l *call) feedLines(search logSearch) feed {
	return func(ctx context.Context, c *Console, after string, out *eventStream) error {
		if at, err := strconv.ParseInt(after, 36, 64); err == nil {
			search.query.Since = time.Unix(0, at).Add(-linesAgain)
		} else {
			search.query.Since = l.now
		}
		search.query.Follow = true
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var buffer lineBuffer
		ended := make(chan error, 1)
		go func() {
			ended <- l.rack.Logs(ctx, search.query, func(lines []api.LogLine) error {
				buffer.add(lines)
				return nil
			})
		}()
		tick := time.NewTicker(linesEvery)
		defer tick.Stop()
		quiet := time.Now()
		for {
			select {
			case err := <-ended:
				return err
			case <-ctx.Done():
				return ctx.Err()
			case <-tick.C:
			}
			lines, dropped := buffer.take()
			switch {
			case len(lines) > 0:
				if err := c.sendLines(out, search.rows(lines), dropped); err != nil {
					return err
				}
				quiet = time.Now()
			case time.Since(quiet) > refreshEvery:
				if err := out.alive(); err != nil {
					return err
				}
				quiet = time.Now()
			}
		}
	}
}

// sendLines sends rows to a browser.
func (c *Console) sendLines(out *eventStream, rows []logRow, dropped int) error {
	var b bytes.Buffer
	lines := make([]api.LogLine, len(rows))
	for i := range rows {
		lines[i] = rows[i].LogLine
	}
	if err := c.pages.ExecuteTemplate(&b, "log-rows", rows); err != nil {
		return err
	}
	return out.send("lines", position(lines, time.Time{}), map[string]any{"html": template.HTML(b.String()),
		"dropped": dropped}) //nolint:gosec // html/template made it
}
