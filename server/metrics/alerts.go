package metrics

import (
	"context"
	"fmt"
	"math"
	"strconv"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"slipway/api"
	"slipway/manifest"
)

// CheckAlerts returns an error if an alert has a query that can never be asked.
func CheckAlerts(m *manifest.Manifest) error {
	for _, a := range m.Alerts {
		expr, err := parser.NewParser(parser.Options{}).ParseExpr(a.Query)
		if err == nil {
			err = checkSubqueries(expr, 0)
		}
		if err != nil {
			return api.Errorf(api.CodeInvalid,
				"the query of alert %s cannot be read: %w; try it with: slipway metrics --query", a.Name, err)
		}
		if expr.Type() != parser.ValueTypeVector {
			return api.Errorf(api.CodeInvalid, "the query of alert %s gives a %s, and must give series while "+
				"something is wrong; write a comparison, such as sum(queue_length) > 100", a.Name, expr.Type())
		}
	}
	return nil
}

// Of the answer to an alert, the rack keeps seriesKept series, with labelsMax characters of labels each.
const seriesKept, labelsMax = 3, 200

// AlertSeries describes the first series that a query about the metrics of an app returns. An answer without a part of
// the nodes is an error.
func (e *Engine) AlertSeries(ctx context.Context, app api.AppName, query string) (series []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, valueMax)
	defer cancel()
	c := &collector{engine: e, ctx: ctx, app: app, own: true}
	options := promql.NewPrometheusQueryOpts(false, freshMax, nil)
	q, err := e.promQL.engine.NewInstantQuery(ctx, c, options, query, e.cfg.Now())
	answer, err := queryResult(ctx, q, err)
	if err != nil {
		return nil, queryError(ctx, err)
	}
	if c.missing != nil {
		return nil, c.missing
	}
	for _, one := range answer.Series {
		if len(one.Points) == 0 || len(series) == seriesKept {
			continue
		}
		text := strconv.FormatFloat(math.Round(one.Points[0].Value*1000)/1000, 'f', -1, 64)
		if len(one.Labels) > 0 {
			text += fmt.Sprintf(" for %.*s", labelsMax, labels.FromMap(one.Labels).String())
		}
		series = append(series, text)
	}
	return series, nil
}
