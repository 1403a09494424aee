package commands

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/guptarohit/asciigraph"
	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

const (
	graphWidth, graphHeight = 64, 6
	// graphsMax is how many series of a query are drawn.
	graphsMax = 10
	// sampleEvery is the time between two values of a series, and rateMin the shortest window for a rate.
	sampleEvery, rateMin = 15 * time.Second, time.Minute
)

// chart is one graph of a service. SELECT and WINDOW in the query are replaced.
type chart struct{ title, unit, query string }

var charts = []chart{
	{"Requests", "a second", `sum(rate(slipway_router_requests_total{SELECT}[WINDOW]))`},
	{"Server errors", "a second", `sum(rate(slipway_router_requests_total{code=~"5..",SELECT}[WINDOW]))`},
	{"Time of 95 % of requests", "ms",
		`1000 * histogram_quantile(0.95, sum by (le) (rate(slipway_router_request_seconds_bucket{SELECT}[WINDOW])))`},
	{"CPU", "millicores", `1000 * sum(rate(slipway_process_cpu_seconds_total{SELECT}[WINDOW]))`},
	{"Memory", "MiB", `sum(slipway_process_memory_bytes{SELECT}) / 1048576`},
	{"Network", "KiB a second", `sum(rate(slipway_process_network_bytes_total{SELECT}[WINDOW])) / 1024`},
	{"Disk", "KiB a second", `sum(rate(slipway_process_disk_bytes_total{SELECT}[WINDOW])) / 1024`},
}

func (s CLI) metricsCommand() *cobra.Command {
	since, query, everywhere := time.Hour, "", false
	c := s.NewCommand(shell.Command{
		Use: "metrics [SERVICE]", Short: "Show graphs of an app's traffic and resource usage",
		Args: shell.Between(0, 1),
		Long: "Show graphs of requests, errors, latency, CPU, memory, network and disk usage\n" +
			"for an app or one of its services. The nodes keep these metrics for a week.\n\n" +
			"To run your own PromQL query, pass --query. docs/reference/metrics.md lists the\n" +
			"available metrics.",
		Example: "  slipway metrics web --since 24h\n  slipway metrics --query up --rack-wide",
		Check: func(_ context.Context, args []string) error {
			if len(args) > 0 && (query != "" || everywhere) {
				return shell.Usage("a service cannot be combined with --query or --rack-wide")
			}
			if since < time.Minute {
				return shell.Usage("--since takes a time of at least 1m, got %s", since)
			}
			return nil
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) (err error) {
			app := api.AppName("")
			if !everywhere {
				if app, err = s.AppIn("."); err != nil {
					return err
				}
			}
			g := graphs{s, c.Rack, app, since}
			if query != "" {
				return g.query(ctx, query)
			}
			return g.service(ctx, strings.Join(c.Args, ""))
		}),
	})
	shell.DurationVar(c.Flags(), &since, "since", since, "how far back the graphs go")
	c.Flags().StringVar(&query, "query", "", "PromQL query to run")
	c.Flags().BoolVar(&everywhere, "rack-wide", false, "include the metrics of all apps and of the rack itself")
	return c
}

type graphs struct {
	cli CLI

	rack  *client.Client
	app   api.AppName
	since time.Duration
}

// fill puts the selected labels and the window for rates into a query.
func fill(query string, selected []string, window time.Duration) string {
	return strings.NewReplacer("SELECT", strings.Join(selected, ","), "WINDOW", window.String()).Replace(query)
}

// ask returns the values of a query, at most graphWidth of each series.
func (g graphs) ask(
	ctx context.Context, query string, selected ...string,
) (api.MetricsQuery, api.MetricsAnswer, error) {
	to := g.cli.Now()
	step := max(sampleEvery, (g.since / graphWidth).Round(time.Second))
	q := api.MetricsQuery{Query: query, From: to.Add(-g.since), To: to, Step: step}
	if selected != nil { // that of a chart; a user's own query stays as it is
		q.Query = fill(query, selected, max(rateMin, 2*step))
	}
	answer, err := g.rack.Metrics(ctx, g.app, q)
	return q, answer, err
}

// service shows the charts of a service, or of the whole app if it is "".
func (g graphs) service(ctx context.Context, service string) error {
	selected := []string{}
	if g.app != "" {
		selected = append(selected, fmt.Sprintf("app=%q", g.app))
	}
	if service != "" {
		services, err := g.rack.Services(ctx, g.app)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(services, func(i api.ServiceInfo) bool { return string(i.Name) == service }) {
			return api.Errorf(api.CodeNotFound, "app %s has no service %q; see: slipway ps services -a %s", g.app, service, g.app)
		}
		selected = append(selected, fmt.Sprintf("service=%q", service))
	}
	all, drawn := map[string]api.MetricsAnswer{}, []string(nil)
	warnings := map[string]bool{}
	for _, c := range charts {
		q, answer, err := g.ask(ctx, c.query, selected...)
		if err != nil {
			return err
		}
		all[c.title] = answer
		for _, w := range answer.Warnings {
			warnings[w] = true
		}
		for _, one := range answer.Series {
			drawn = append(drawn, draw(q, c.title, c.unit, one.Points))
		}
	}
	return g.cli.Print(all, func() error {
		for _, w := range slices.Sorted(maps.Keys(warnings)) {
			fmt.Fprintln(g.cli.Err, shell.Clean("note: "+w))
		}
		if len(drawn) == 0 {
			return g.cli.Println("There are no metrics yet. The first ones appear a minute after a process has started.")
		}
		return g.cli.Println(strings.Join(drawn, "\n\n"))
	})
}

// query shows the result of a query.
func (g graphs) query(ctx context.Context, query string) error {
	q, answer, err := g.ask(ctx, query)
	if err != nil {
		return err
	}
	return g.cli.Print(answer, func() error {
		for _, w := range answer.Warnings {
			fmt.Fprintln(g.cli.Err, shell.Clean("note: "+w))
		}
		if len(answer.Series) == 0 {
			return g.cli.Println("No series match the query. For metrics that belong to no app, add --rack-wide.")
		}
		last := func(s api.MetricsSeries) float64 { return s.Points[len(s.Points)-1].Value }
		slices.SortStableFunc(answer.Series, func(a, b api.MetricsSeries) int { return cmp.Compare(last(b), last(a)) })
		for _, one := range answer.Series[:min(len(answer.Series), graphsMax)] {
			if err := g.cli.Println(draw(q, name(one.Labels), "", one.Points) + "\n"); err != nil {
				return err
			}
		}
		if more := len(answer.Series) - graphsMax; more > 0 {
			return g.cli.Println(fmt.Sprintf("%d more series are not shown. Sum them up, as in: sum by (service) (...)", more))
		}
		return nil
	})
}

// name writes the labels of a series as PromQL does.
func name(labels map[string]string) string {
	var pairs []string
	for _, label := range slices.Sorted(maps.Keys(labels)) {
		if label != "__name__" {
			pairs = append(pairs, fmt.Sprintf("%s=%q", label, labels[label]))
		}
	}
	return shell.Clean(labels["__name__"] + "{" + strings.Join(pairs, ", ") + "}")
}

// draw draws the values of a series. Times without a value stay empty.
func draw(q api.MetricsQuery, title, unit string, points []api.MetricsPoint) string {
	values := make([]float64, q.To.Sub(q.From)/q.Step+1)
	for i := range values {
		values[i] = math.NaN()
	}
	highest, last := math.Inf(-1), 0.0
	for _, p := range points {
		if i := int(p.At.Sub(q.From).Round(q.Step) / q.Step); i >= 0 && i < len(values) && !math.IsInf(p.Value, 0) {
			values[i] = p.Value
		}
		if !math.IsNaN(p.Value) {
			highest, last = max(highest, p.Value), p.Value
		}
	}
	if math.IsInf(highest, 0) {
		return title + ": no value"
	}
	graph := asciigraph.Plot(values, asciigraph.Height(graphHeight), asciigraph.LowerBound(0),
		asciigraph.UpperBound(highest))
	graph += "\n" + timeAxis(q, strings.IndexAny(graph, "┤┼"), len(values))
	return strings.TrimSpace(fmt.Sprintf("%s: now %.4g, highest %.4g %s", title, last, highest, unit)) + "\n" + graph
}

// timeAxis returns the line below a graph whose values begin at the column indent. Each mark has its column's time.
func timeAxis(q api.MetricsQuery, indent, columns int) string {
	const every = 16
	layout := "15:04"
	if q.To.Sub(q.From) >= 24*time.Hour {
		layout = "Jan 2 15:04"
	}
	line := strings.Repeat(" ", max(indent, 0))
	for column := 0; column < min(columns, graphWidth); column += every {
		line += fmt.Sprintf("%-*s", every, "└ "+q.From.Add(time.Duration(column)*q.Step).UTC().Format(layout))
	}
	return strings.TrimRight(line, " ") + " UTC"
}
