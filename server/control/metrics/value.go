package metrics

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/prometheus/prometheus/promql"

	"slipway/api"
)

const (
	// freshMax is how old a value may be that the rack acts on. There is one every 10 to 15 seconds.
	freshMax = 40 * time.Second
	valueMax = 8 * time.Second
)

// MetricValue answers a query of the rack itself about the metrics of one app, which must lead to one number.
// Everything else is an error, also a result without a part of the nodes: it would be too low.
func (m Metrics) MetricValue(ctx context.Context, app api.AppName, query string) (float64, error) {
	return m.value(ctx, app, query, nil)
}

// CanaryValue is MetricValue for a query that sees, of the processes of a service, only some.
func (m Metrics) CanaryValue(
	ctx context.Context, key api.ServiceKey, copies []api.ProcessID, query string,
) (float64, error) {
	return m.value(ctx, key.App, query, func(pairs []string) bool {
		process := api.ProcessID(label(pairs, "process"))
		return process != "" && label(pairs, "service") == string(key.Service) && !slices.Contains(copies, process)
	})
}

func (m Metrics) value(
	ctx context.Context, app api.AppName, query string, hidden func(pairs []string) bool,
) (float64, error) {
	ctx, cancel := context.WithTimeout(ctx, valueMax)
	defer cancel()
	c := &collector{Server: m.Server, ctx: ctx, app: app, own: true, hidden: hidden}
	q, err := m.engine.NewInstantQuery(ctx, c, promql.NewPrometheusQueryOpts(false, freshMax), query, m.Cfg.Now())
	answer, err := result(ctx, q, err)
	switch {
	case err != nil:
		return 0, queryError(ctx, err)
	case c.missing != nil: // other warnings are only advice, such as on the name of a counter
		return 0, api.Errorf(api.CodeUnavailable, "%w", c.missing)
	case len(answer.Series) == 0:
		return 0, api.Errorf(api.CodeNotFound, "%s has no value of the last %s", query, freshMax)
	case len(answer.Series) > 1 || len(answer.Series[0].Points) != 1:
		return 0, api.Errorf(api.CodeInvalid, "%s has %d values instead of one; use sum(…)", query, len(answer.Series))
	}
	value := answer.Series[0].Points[0].Value
	if math.IsNaN(value) || math.IsInf(value, 0) {
		return 0, api.Errorf(api.CodeInvalid, "%s is %v", query, value)
	}
	return value, nil
}
