package metrics

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"slices"
	"time"

	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"slipway/api"
)

const (
	// samplesMax limits the memory of one query: a sample needs 16 bytes while it is collected, and as much while it is
	// computed with. atOnce is how many queries run at the same time.
	samplesMax = 5_000_000
	atOnce     = 4
	queryMax   = time.Minute
	// lookback is how long the last value of a series counts: an ended process must not be in a sum for minutes.
	lookback = time.Minute
	// pointsMax is the highest number of steps in a range, as in Prometheus.
	pointsMax = 11_000
)

// promQL evaluates queries about metrics.
type promQL struct {
	engine *promql.Engine
	parser parser.Parser
	turns  *queryTurns
}

func newPromQL() promQL {
	p := parser.NewParser(parser.Options{})
	return promQL{
		parser: p, turns: newQueryTurns(),
		engine: promql.NewEngine(promql.EngineOpts{
			Logger: slog.New(slog.DiscardHandler), MaxSamples: samplesMax, Timeout: queryMax, LookbackDelta: lookback,
			EnableAtModifier: true, EnableNegativeOffset: true, Parser: p,
			NoStepSubqueryIntervalFn: func(int64) int64 { return lookback.Milliseconds() },
		}),
	}
}

// Query answers a caller's query, from the series that the caller may see. If app is set, only its series count.
func (e *Engine) Query(ctx context.Context, app api.AppName, q api.MetricsQuery) (*api.MetricsAnswer, error) {
	if err := api.CheckMetricsQuery(q.Query); err != nil {
		return nil, err
	}
	done, err := e.promQL.turns.take(ctx, e.cfg.Callers.TokenID(ctx))
	if err != nil {
		return nil, err
	}
	defer done()
	c := &collector{engine: e, ctx: ctx, app: app}
	answer, err := e.answerQuery(ctx, c, q)
	if err != nil {
		return nil, queryError(ctx, err)
	}
	return answer, nil
}

func (e *Engine) answerQuery(ctx context.Context, c *collector, q api.MetricsQuery) (*api.MetricsAnswer, error) {
	if q.Names {
		matchers, err := e.promQL.parser.ParseMetricSelector(q.Query)
		if err != nil {
			return nil, err
		}
		return c.names(q, matchers)
	}
	if q.From.IsZero() {
		query, err := e.promQL.engine.NewInstantQuery(ctx, c, nil, q.Query, q.To)
		return queryResult(ctx, query, err)
	}
	switch {
	case q.Step < time.Millisecond:
		return nil, api.Errorf(api.CodeInvalid, "the step of the query is %s; it must be 1ms or more", q.Step)
	case q.To.Before(q.From):
		return nil, api.Errorf(api.CodeInvalid, "the query ends before it begins")
	case q.To.Sub(q.From)/q.Step >= pointsMax:
		return nil, api.Errorf(api.CodeExhausted, "the query has over %d steps; choose a longer step or a shorter time",
			pointsMax)
	}
	query, err := e.promQL.engine.NewRangeQuery(ctx, c, nil, q.Query, q.From, q.To, q.Step)
	return queryResult(ctx, query, err)
}

// queryResult runs a query and converts what it returns.
func queryResult(ctx context.Context, q promql.Query, err error) (*api.MetricsAnswer, error) {
	if err != nil {
		return nil, err
	}
	defer q.Close()
	if s, ok := q.Statement().(*parser.EvalStmt); ok {
		if err := checkSubqueries(s.Expr, s.End.Sub(s.Start)); err != nil {
			return nil, err
		}
	}
	res := q.Exec(ctx)
	if res.Err != nil {
		return nil, res.Err
	}
	out := &api.MetricsAnswer{Type: string(res.Value.Type()), Series: []api.MetricsSeries{}}
	for _, w := range res.Warnings {
		out.Warnings = append(out.Warnings, w.Error())
	}
	point := func(at int64, value float64) api.MetricsPoint {
		return api.MetricsPoint{At: time.UnixMilli(at), Value: value}
	}
	switch v := res.Value.(type) {
	case promql.String:
		out.Text = v.V
	case promql.Scalar:
		out.Series = append(out.Series, api.MetricsSeries{Points: []api.MetricsPoint{point(v.T, v.V)}})
	case promql.Vector:
		for _, s := range v {
			out.Series = append(out.Series,
				api.MetricsSeries{Labels: s.Metric.Map(), Points: []api.MetricsPoint{point(s.T, s.F)}})
		}
	case promql.Matrix:
		for _, s := range v {
			one := api.MetricsSeries{Labels: s.Metric.Map()}
			for _, p := range s.Floats {
				one.Points = append(one.Points, point(p.T, p.F))
			}
			out.Series = append(out.Series, one)
		}
	}
	return out, nil
}

// queryError says whose fault an error is.
func queryError(ctx context.Context, err error) error {
	if _, ours := errors.AsType[*api.Error](err); ours || ctx.Err() != nil {
		return err
	}
	if _, many := errors.AsType[promql.ErrTooManySamples](err); many {
		return tooMany()
	}
	if _, late := errors.AsType[promql.ErrQueryTimeout](err); late {
		return api.Errorf(api.CodeExhausted, "the query takes longer than %s; choose fewer series or a shorter time",
			queryMax)
	}
	return api.Errorf(api.CodeInvalid, "the query cannot be answered: %w", err)
}

func tooMany() error {
	return api.Errorf(api.CodeExhausted, "the query reads more than %d values; choose fewer series or a shorter time",
		samplesMax)
}

const (
	// freshMax is how old a value may be that the rack acts on. There is one every 10 to 15 seconds.
	freshMax = 40 * time.Second
	valueMax = 8 * time.Second
)

// Value answers a query of the rack itself about the metrics of one app, which must lead to one number.
// Everything else is an error, also a result without a part of the nodes: it would be too low.
func (e *Engine) Value(ctx context.Context, app api.AppName, query string) (float64, error) {
	return e.queryValue(ctx, app, query, nil)
}

// CanaryValue is Value for a query that sees, of the processes of a service, only some.
func (e *Engine) CanaryValue(
	ctx context.Context, key api.ServiceKey, copies []api.ProcessID, query string,
) (float64, error) {
	return e.queryValue(ctx, key.App, query, func(pairs []string) bool {
		process := api.ProcessID(label(pairs, "process"))
		return process != "" && label(pairs, "service") == string(key.Service) && !slices.Contains(copies, process)
	})
}

func (e *Engine) queryValue(
	ctx context.Context, app api.AppName, query string, hidden func(pairs []string) bool,
) (float64, error) {
	if err := api.CheckMetricsQuery(e.opened(query)); err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, valueMax)
	defer cancel()
	c := &collector{engine: e, ctx: ctx, app: app, own: true, hidden: hidden}
	options := promql.NewPrometheusQueryOpts(false, freshMax, nil)
	q, err := e.promQL.engine.NewInstantQuery(ctx, c, options, e.opened(query), e.cfg.Now())
	answer, err := queryResult(ctx, q, err)
	switch {
	case err != nil:
		return 0, queryError(ctx, err)
	case c.missing != nil: // other warnings are only advice, such as on the name of a counter
		return 0, api.Errorf(api.CodeUnavailable, "%w", c.missing)
	case len(answer.Series) == 0:
		return 0, api.Errorf(api.CodeNotFound, "%s has no value of the last %s%s", query, freshMax, c.scrapeProblems())
	case len(answer.Series) > 1 || len(answer.Series[0].Points) != 1:
		return 0, api.Errorf(api.CodeInvalid, "%s has %d values instead of one; use sum(…)", query, len(answer.Series))
	}
	value := answer.Series[0].Points[0].Value
	if math.IsNaN(value) || math.IsInf(value, 0) {
		return 0, api.Errorf(api.CodeInvalid, "%s is %v", query, value)
	}
	return value, nil
}

// scrapeProblems says why metrics of the app are missing, as the end of a sentence; "" if nodes know of no reason.
func (c *collector) scrapeProblems() (text string) {
	const shownMax = 3
	q, err := c.engine.promQL.engine.NewInstantQuery(c.ctx, c, promql.NewPrometheusQueryOpts(false, freshMax, nil),
		`sort_desc(count by (service, problem) (scrape_problem))`, c.engine.cfg.Now())
	answer, err := queryResult(c.ctx, q, err)
	if err != nil {
		return ""
	}
	for _, one := range answer.Series[:min(len(answer.Series), shownMax)] {
		text += "; metrics of service " + one.Labels["service"] + ": " + one.Labels["problem"]
	}
	return text
}

// AllApps answers a query about all apps from the nodes that respond. The others have troubles of their own.
func (e *Engine) AllApps(
	ctx context.Context, query string,
) (series []api.MetricsSeries, complete bool, err error) {
	c := &collector{engine: e, ctx: ctx, own: true, allApps: true}
	answer, err := e.answerQuery(ctx, c, api.MetricsQuery{Query: query, To: e.cfg.Now()})
	if err != nil {
		return nil, false, err
	}
	return answer.Series, c.missing == nil, nil
}
