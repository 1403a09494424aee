package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"slipway/api"
	"slipway/internal/requests"
	"slipway/server/panics"
)

const (
	// loadPoints is the number of points of a graph.
	loadPoints = 120
	rateMin    = time.Minute
)

// graphWidth and graphHeight are the size of a graph in its own units. Pages stretch it.
const graphWidth, graphHeight = 600, 60

// measure is one graph. APP and WINDOW in the query are replaced.
type measure struct {
	title, unit, query string
	more               string  // a second line, of what should not be there
	least              float64 // that its axis goes up to, so that nothing does not look like much
}

var measures = []measure{
	{"Requests", "per second", `sum(rate(slipway_router_requests_total{APP}[WINDOW]))`,
		`sum(rate(slipway_router_requests_total{code=~"5..",APP}[WINDOW]))`, 1},
	{"Response time (p95)", "ms",
		`1000 * histogram_quantile(0.95, sum by (le) (rate(slipway_router_request_seconds_bucket{APP}[WINDOW])))`, "", 10},
	{"CPU", "% of a core", `100 * sum(rate(slipway_process_cpu_seconds_total{APP}[WINDOW]))`, "", 1},
	{"Memory", "MiB", `sum(slipway_process_memory_bytes{APP}) / 1048576`, "", 10},
}

// timeRange is a period that graphs can cover.
type timeRange struct {
	Name  string
	Span  time.Duration
	Every time.Duration // a label of the axis
}

var ranges = []timeRange{
	{"1h", time.Hour, 15 * time.Minute}, {"6h", 6 * time.Hour, 2 * time.Hour}, {"24h", day, 6 * time.Hour},
	{"7d", 7 * day, 2 * day},
}

// graph is a line over time.
type graph struct {
	Title, Unit      string
	Line, Area, More string // paths
	Now, Highest     float64
	MoreNow          float64
	Known            bool
	Trend            string
	Levels           []tick // of its axis
	// Values and Fails have the value of each step, separated by |, for what a script shows under the pointer.
	Values, Fails string
	points        []api.MetricsPoint
}

// ErrorRate returns the share of the latest value that the second line has, from 0 to 1.
func (g *graph) ErrorRate() float64 {
	if g.MoreNow == 0 {
		return 0
	}
	return g.MoreNow / max(g.Now, g.MoreNow)
}

// Says describes the graph in a sentence.
func (g *graph) Says() string {
	if !g.Known {
		return g.Title + ": no data yet"
	}
	text := fmt.Sprintf("%s: %s %s now, peak %s, %s", g.Title, number(g.Now), g.Unit, number(g.Highest), g.Trend)
	if g.MoreNow > 0 {
		text += "; current error rate " + requests.Percent(g.ErrorRate())
	}
	return text
}

// loads is what the graphs of an app show.
type loads struct {
	App      api.AppName
	Range    string
	From, To time.Time
	Graphs   []graph
	Zone     *time.Location
	Times    []tick
	Marks    []tick // the deployments
	Late     bool
	Rows     []loadRow
	Problem  string
	Requests *appRequests
	// Sparks have the CPU of each service, for its card.
	Sparks map[api.ServiceName]graph
}

// loadRow has the values of all graphs at one time.
type loadRow struct {
	From, To time.Time
	Values   []string
}

// graphs returns the graphs of the app.
func (l *call) graphs(deployments []api.Deployment, numbers map[api.ReleaseID]int) *loads {
	r := ranges[0]
	for _, other := range ranges {
		if other.Name == l.query("range") {
			r = other
		}
	}
	zone, _ := l.zone() // the graphs name theirs
	measured, err := slowly(l, r.Name, func(ctx context.Context) (*loads, error) {
		out := &loads{App: l.app(), Range: r.Name, From: l.now.Add(-r.Span), To: l.now, Zone: zone}
		out.Graphs = make([]graph, len(measures))
		problems := make([]string, len(measures))
		var all sync.WaitGroup
		for i, m := range measures {
			all.Go(func() {
				defer panics.Recover(ctx)
				out.Graphs[i], problems[i] = l.measure(ctx, m, out.From, out.To, r.Span/loadPoints)
			})
		}
		all.Go(func() {
			defer panics.Recover(ctx)
			out.Sparks = l.sparks(ctx, out.From, out.To, r.Span/loadPoints)
		})
		all.Go(func() {
			defer panics.Recover(ctx)
			out.Requests = l.readRequests(ctx)
		})
		all.Wait()
		out.Problem = cmp.Or(problems...)
		return out, nil
	})
	out := *measured
	if out.Late = errors.Is(err, errLate); out.Late {
		out.Problem = ""
	}
	out.Times, out.Marks = timeTicks(out.From.In(zone), out.To, r.Every), marks(deployments, numbers, out.From, out.To)
	out.Rows = rows(&out)
	return &out
}

// measure asks for the values of one graph.
func (l *call) measure(ctx context.Context, m measure, from, to time.Time, step time.Duration) (graph, string) {
	fill := strings.NewReplacer("APP", fmt.Sprintf("app=%q", l.app()), "WINDOW", max(rateMin, 2*step).String())
	ask := func(query string) ([]api.MetricsPoint, string) {
		answer, err := l.rack.Metrics(ctx, l.app(), api.MetricsQuery{Query: fill.Replace(query), From: from, To: to,
			Step: step})
		switch {
		case err != nil:
			return nil, err.Error()
		case len(answer.Series) == 0:
			return nil, strings.Join(answer.Warnings, "; ")
		}
		return answer.Series[0].Points, strings.Join(answer.Warnings, "; ")
	}
	points, problem := ask(m.query)
	var more []api.MetricsPoint
	if m.more != "" && len(points) > 0 {
		more, _ = ask(m.more)
	}
	return draw(m, points, more, from, to, step), problem
}

// sparks asks for the CPU of each service. The graphs say it if that fails.
func (l *call) sparks(ctx context.Context, from, to time.Time, step time.Duration) map[api.ServiceName]graph {
	query := fmt.Sprintf(`100 * sum by (service) (rate(slipway_process_cpu_seconds_total{app=%q}[%s]))`, l.app(),
		max(rateMin, 2*step))
	answer, _ := l.rack.Metrics(ctx, l.app(), api.MetricsQuery{Query: query, From: from, To: to, Step: step})
	sparks := map[api.ServiceName]graph{}
	for _, series := range answer.Series {
		cpu := measure{title: "CPU", unit: "% of a core", least: 1}
		sparks[api.ServiceName(series.Labels["service"])] = draw(cpu, series.Points, nil, from, to, step)
	}
	return sparks
}

// Spark returns the small graph of a service; nil if there is none. l may be nil.
func (l *loads) Spark(service api.ServiceName) *graph {
	if l == nil || !l.Sparks[service].Known {
		return nil
	}
	return new(l.Sparks[service])
}

// draw makes a graph of points. Times without a value stay empty.
func draw(m measure, points, more []api.MetricsPoint, from, to time.Time, step time.Duration) graph {
	g := graph{Title: m.title, Unit: m.unit, points: points}
	for _, p := range points {
		if !math.IsNaN(p.Value) && !math.IsInf(p.Value, 0) {
			g.Known, g.Now, g.Highest = true, p.Value, max(g.Highest, p.Value)
		}
	}
	if !g.Known {
		return g
	}
	g.Trend = trend(points)
	top := ceiling(max(g.Highest, m.least))
	g.Levels = []tick{{At: 0, Label: number(top)}, {At: 50, Label: number(top / 2)}, {At: 100, Label: "0"}}
	g.Values, g.Fails = steps(points, from, step), steps(more, from, step)
	g.Line, g.Area = outline(points, from, to, step, top)
	if len(more) > 0 && more[len(more)-1].Value > 0 {
		g.MoreNow = more[len(more)-1].Value
	}
	g.More, _ = outline(slices.DeleteFunc(slices.Clone(more), func(p api.MetricsPoint) bool { return p.Value <= 0 }),
		from, to, step, top)
	return g
}

// outline returns the outline of a line, and of the area below it.
func outline(points []api.MetricsPoint, from, to time.Time, step time.Duration, top float64) (line, area string) {
	var b, under strings.Builder
	last, start := time.Time{}, 0.0
	end := func(x float64) {
		if !last.IsZero() {
			fmt.Fprintf(&under, "L%.1f %dL%.1f %dZ", x, graphHeight, start, graphHeight)
		}
	}
	lastX := 0.0
	for _, p := range points {
		if math.IsNaN(p.Value) || math.IsInf(p.Value, 0) {
			continue
		}
		x := graphWidth * float64(p.At.Sub(from)) / float64(to.Sub(from))
		y := graphHeight * (1 - max(p.Value, 0)/top)
		command := "L"
		if last.IsZero() || p.At.Sub(last) > 2*step {
			end(lastX)
			command, start = "M", x
		}
		fmt.Fprintf(&b, "%s%.1f %.1f", command, x, y)
		if command == "M" {
			b.WriteString("h0") // a single value is a dot
		}
		fmt.Fprintf(&under, "%s%.1f %.1f", command, x, y)
		last, lastX = p.At, x
	}
	end(lastX)
	return b.String(), under.String()
}

// trend compares the last tenth of the values with those before.
func trend(points []api.MetricsPoint) string {
	mean := func(points []api.MetricsPoint) float64 {
		sum, n := 0.0, 0.0
		for _, p := range points {
			if !math.IsNaN(p.Value) && !math.IsInf(p.Value, 0) {
				sum, n = sum+p.Value, n+1
			}
		}
		return sum / max(n, 1)
	}
	at := len(points) * 9 / 10
	before, now := mean(points[:at]), mean(points[at:])
	switch {
	case now > 1.2*before:
		return "rising"
	case now < before/1.2:
		return "falling"
	}
	return "steady"
}

// rowsMax is how many rows the table of the graphs has.
const rowsMax = 12

// rows returns the values of all graphs as a table, newest first.
func rows(l *loads) (out []loadRow) {
	every := l.To.Sub(l.From) / rowsMax
	for i := range rowsMax {
		to := l.To.Add(-time.Duration(i) * every).In(l.Zone)
		row := loadRow{From: to.Add(-every), To: to}
		for _, g := range l.Graphs {
			value := "–"
			for _, p := range g.points {
				if p.At.After(row.From) && !p.At.After(to) && !math.IsNaN(p.Value) {
					value = number(p.Value)
				}
			}
			row.Values = append(row.Values, value)
		}
		out = append(out, row)
	}
	return out
}
