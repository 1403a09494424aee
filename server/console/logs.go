package console

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"time"

	"slipway/api"
	"slipway/api/client"
	logsearch "slipway/api/search"
	"slipway/server/panics"
)

const (
	// linesFirst is how many lines a page begins with, and linesMax how many a browser keeps.
	linesFirst, linesMax = 300, 1000
	// linesEvery is how often new lines are sent.
	linesEvery = 250 * time.Millisecond
	// linesAgain is how far a stream goes back when it continues, because the clocks of nodes differ. The browser leaves
	// out the lines that it has.
	linesAgain = 5 * time.Second
	// logColours is how many colours copies can have. console.css has them, and lines.js knows the number.
	logColours = 8
)

// logSpans are the choices for the time range.
var logSpans = []option{{"", "Any time"}, {"15m", "Last 15 minutes"}, {"1h", "Last hour"}, {"6h", "Last 6 hours"},
	{"24h", "Last 24 hours"}, {"168h", "Last 7 days"}}

// logLevels are the choices for the lowest level.
var logLevels = []option{{"", "All levels"}, {"info", "Info and above"}, {"warning", "Warnings and errors"},
	{"error", "Errors"}}

// withResources is the choice of services that includes the databases. No service can have this name.
const withResources = "*"

// logRow is a line of a log as a page shows it.
type logRow struct {
	api.LogLine
	Key      string
	Local    time.Time // in the zone of the page
	Today    bool      // so a narrow page can leave out its date
	Colour   int       // of its process
	Segments []segment
}

// Tone returns "bad" or "warn" for a line that calls itself an error or a warning. Many programs write everything to
// stderr, so that alone gets no warning colour.
func (r logRow) Tone() string {
	switch level := logsearch.NamedLevel([]byte(r.Text)); {
	case level >= logsearch.LevelError:
		return "bad"
	case level == logsearch.LevelWarning:
		return "warn"
	case level == 0 && r.Stream != "stdout":
		return r.Stream
	}
	return ""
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
	zone   *time.Location
	today  time.Time // when the day began in zone
	// services is the choice of whose lines to show.
	services field
}

// search reads what to look for from the address.
func (l *call) search() (s logSearch, err error) {
	s.query = api.LogQuery{
		App: l.app(), Service: api.ServiceName(l.query("service")), Process: api.ProcessID(l.query("process")),
		Filter: l.query("find"), Regexp: l.query("regexp") != "", IgnoreCase: true, Previous: true,
		Level: l.query("level"),
	}
	if s.services, err = l.chooseServices(&s.query); err != nil {
		return s, err
	}
	if s.zone, err = l.zone(); err != nil {
		return s, err
	}
	year, month, date := l.now.In(s.zone).Date()
	s.today = time.Date(year, month, date, 0, 0, 0, 0, s.zone)
	for name, to := range map[string]*time.Time{"since": &s.query.Since, "until": &s.query.Until} {
		if *to, err = parseTime(l.query(name), s.zone); err != nil {
			return s, fmt.Errorf("%s: %w", name, err)
		}
	}
	last, err := l.span("last")
	switch q := &s.query; {
	case err != nil:
		return s, err
	case last > 0:
		q.Since, q.Until = l.now.Add(-last), time.Time{}
	case !q.Until.IsZero() && q.Until.Before(q.Since):
		return s, api.Errorf(api.CodeInvalid, "the time range ends before it begins; swap the two times")
	}
	if s.query.Filter == "" {
		return s, nil
	}
	expr := s.query.Filter
	if !s.query.Regexp {
		expr = regexp.QuoteMeta(expr)
	}
	if s.marker, err = regexp.Compile("(?i)" + expr); err != nil {
		return s, api.Errorf(api.CodeInvalid, "%.80q is not a valid regular expression: %w", s.query.Filter, err)
	}
	return s, nil
}

// chooseServices returns the choice of whose lines to show, and applies it to a query. Without a service or a process,
// the query leaves out the databases, unless the app has nothing else.
func (l *call) chooseServices(q *api.LogQuery) (field, error) {
	services, err1 := l.rack.Services(l, l.app())
	resources, err2 := l.rack.Resources(l, l.app())
	var databases []option
	var except []api.ServiceName
	for i := range resources {
		if r := &resources[i]; r.Service != "" {
			databases = append(databases, option{string(r.Service), fmt.Sprintf("%s (%s)", r.Name, r.Type)})
			except = append(except, r.Service, r.Service.Pooler())
		}
	}
	choice := field{Value: string(q.Service), Options: []option{{"", "All services"}}}
	for i := range services {
		if name := services[i].Name; !slices.Contains(except, name) {
			choice.Options = append(choice.Options, options(name)...)
		}
	}
	if len(choice.Options) > 1 && len(databases) > 0 {
		choice.Options[0].Label = "App services"
		databases = append(databases, option{withResources, "Services and databases"})
		if q.Service == "" && q.Process == "" {
			q.Except = except
		}
	}
	choice.Options = append(choice.Options, databases...)
	if q.Service == withResources {
		q.Service = ""
	} else if !slices.ContainsFunc(choice.Options, func(o option) bool { return o.Value == choice.Value }) {
		choice.Options = append(choice.Options, option{choice.Value, clean(choice.Value)}) // of an earlier release
	}
	return choice, firstError(err1, err2)
}

// rows converts lines.
func (s *logSearch) rows(lines []api.LogLine) []logRow {
	out := make([]logRow, len(lines))
	colours := map[api.ProcessID]int{}
	for i, line := range lines {
		if _, ok := colours[line.Process]; !ok {
			colours[line.Process] = len(colours) % logColours
		}
		out[i] = logRow{LogLine: line, Key: line.Log() + "/" + strconv.FormatUint(line.Seq, 36), Local: line.At.In(s.zone),
			Today: !line.At.Before(s.today), Colour: colours[line.Process], Segments: s.split(clean(line.Text))}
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
	p := &page{Title: l.title("Logs"), Tab: "logs"}
	if search.query.Until.IsZero() {
		p.feed = l.feedLines(search)
	}
	if l.streams() {
		return p, nil // the lines come from the feed
	}
	last := func(ctx context.Context) ([]api.LogLine, error) { return search.last(ctx, l.rack) }
	var lines []api.LogLine
	if p.feed == nil || l.query("wait") != "" { // nothing would bring them later
		lines, err = last(l)
	} else {
		lines, err = slowly(l, "", last)
	}
	late := errors.Is(err, errLate)
	p.Position = position(lines, l.now)
	if late {
		lines, p.Position, err = nil, noLines, nil
	}
	data := l.logsPage(&search, lines)
	data.Late = late
	p.Parts = []part{{ID: "logs", Data: data}}
	return p, err
}

// noLines is the position of a page that has not waited for its first lines.
const noLines = "-"

// logsPage is the data of the page with the logs.
type logsPage struct {
	App                     api.AppName
	Services, Level         field
	Query                   api.LogQuery
	Rows                    []logRow
	Last, Zone              field
	Since, Until            string // for their inputs
	Older, Newest, Download string // addresses
	First, Max              int
	Late                    bool
}

func (l *call) logsPage(s *logSearch, lines []api.LogLine) logsPage {
	values, q := l.r.URL.Query(), &s.query
	p := logsPage{App: l.app(), Services: s.services, Query: *q, Rows: s.rows(lines), First: linesFirst, Max: linesMax,
		Level:    field{Options: logLevels, Value: q.Level},
		Last:     field{Options: logSpans, Value: l.query("last")},
		Zone:     field{Options: zoneOptions(s.zone), Value: s.zone.String()},
		Download: l.at("logs/download") + "?" + values.Encode()}
	values.Del("last")
	if !q.Since.IsZero() {
		values.Set("since", q.Since.UTC().Format(time.RFC3339Nano))
		if p.Last.Value == "" {
			p.Since = q.Since.In(s.zone).Format(inputTime)
		}
	}
	if len(lines) > 0 {
		values.Set("until", lines[0].At.Add(-1).UTC().Format(time.RFC3339Nano))
	}
	p.Older = "?" + values.Encode()
	if !q.Until.IsZero() {
		values.Del("since")
		values.Del("until")
		p.Until, p.Newest = q.Until.In(s.zone).Format(inputTime), "?"+values.Encode()
	}
	return p
}

// downloadLogs sends all lines that were searched for.
func downloadLogs(l *call, w http.ResponseWriter) error {
	search, err := l.search()
	if err != nil {
		return err
	}
	attach(w, fmt.Sprintf("%s-%s.log", l.app(), l.now.In(search.zone).Format("20060102-150405")))
	out := bufio.NewWriter(w)
	return l.rack.Logs(l, search.query, func(lines []api.LogLine) error {
		for i := range lines {
			line := &lines[i]
			if line.Dropped > 0 {
				fmt.Fprintf(out, "(%s lost here)\n", count(line.Dropped, "line"))
			}
			fmt.Fprintf(out, "%s %s/%s %s\n", line.At.In(search.zone).Format("2006-01-02T15:04:05.000Z07:00"), line.Service,
				line.Process, clean(line.Text))
		}
		return out.Flush()
	})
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
		if after == noLines {
			var err error
			if after, err = c.sendFirst(l, &search, out); err != nil {
				return err
			}
		}
		from := l.now
		if at, err := strconv.ParseInt(after, 36, 64); err == nil {
			from = time.Unix(0, at).Add(-linesAgain)
		}
		if from.After(search.query.Since) {
			search.query.Since = from
		}
		search.query.Follow = true
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var buffer lineBuffer
		ended := make(chan error, 1)
		go func() {
			defer panics.Recover(ctx)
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

// sendFirst sends the lines that a page has not waited for, and returns the position after them.
func (c *Console) sendFirst(l *call, search *logSearch, out *eventStream) (string, error) {
	lines, err := search.last(l, l.rack)
	if err != nil {
		return "", err
	}
	return position(lines, l.now), c.sendLines(out, search.rows(lines), 0)
}

// last returns the lines that a page begins with.
func (s *logSearch) last(ctx context.Context, rack *client.Client) (lines []api.LogLine, err error) {
	err = rack.LastLogs(ctx, s.query, linesFirst, func(some []api.LogLine) error {
		lines = append(lines, some...)
		return nil
	})
	return lines, err
}

// sendLines sends rows to a browser.
func (c *Console) sendLines(out *eventStream, rows []logRow, dropped int) error {
	var b bytes.Buffer
	lines := make([]api.LogLine, len(rows))
	for i := range rows {
		lines[i] = rows[i].LogLine
	}
	if err := c.pages().ExecuteTemplate(&b, "log-rows", rows); err != nil {
		return err
	}
	return out.send("lines", position(lines, c.cfg.Now()), map[string]any{"html": template.HTML(b.String()),
		"dropped": dropped}) //nolint:gosec // html/template made it
}
