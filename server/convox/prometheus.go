package convox

import (
	"context"
	"maps"
	"math"
	"net/http"
	"slices"
	"strconv"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/server/convox/shapes"
)

// metricsRoutes returns the part of Prometheus's HTTP API that Grafana uses. A data source of the type Prometheus with
// the address of the rack and a token as its password can show the rack's metrics.
func metricsRoutes() (out []route) {
	from := param{name: "start", doc: "seconds since 1970, or as in 2026-01-02T15:04:05Z; without it, an hour before end"}
	to := param{name: "end", doc: "as start; without it, now"}
	at := param{name: "time", doc: "as start; without it, now"}
	query := param{name: "query", required: true, most: 64 << 10, doc: "a query in PromQL"}
	selector := param{name: "match[]", most: 64 << 10, doc: "selects series; may be repeated"}
	add := func(method, path, summary string, serve func(*call) (any, []string, error), params ...param) {
		for i := range params {
			params[i].in = map[string]place{"GET": inQuery, "POST": inForm}[method]
		}
		out = append(out, route{
			method: method, path: "/api/v1/" + path, summary: summary, right: rightRead,
			calls: []string{"QueryMetrics"}, params: params,
			answer: promAnswer{}, serve: func(c *call) error { return c.prometheus(serve(c)) },
		})
	}
	for _, method := range []string{"GET", "POST"} {
		add(method, "query", "Answer a query about metrics at one time", queryMetrics, query, at)
		add(method, "query_range", "Answer a query about metrics over a time", queryMetrics, query, from, to,
			param{name: "step", kind: kindDuration, required: true, doc: "time between two values, such as 15 or 1m"})
		add(method, "series", "List series of metrics", func(c *call) (any, []string, error) {
			names, err := c.metricNames()
			return names.Series, names.Warnings, err
		}, selector, from, to)
		add(method, "labels", "List the labels of metrics", func(c *call) (any, []string, error) {
			names, err := c.metricNames()
			return names.Labels(), names.Warnings, err
		}, selector, from, to)
	}
	add("GET", "label/{name}/values", "List the values of a label of metrics", func(c *call) (any, []string, error) {
		names, err := c.metricNames()
		return names.Values(c.text("name")), names.Warnings, err
	}, selector, from, to)
	for _, path := range []string{"alerts", "metadata", "query_exemplars", "rules", "status/buildinfo"} {
		add("GET", path, "Answer without data, for Grafana", func(c *call) (any, []string, error) {
			_, err := c.rack.Metrics(c, "", api.MetricsQuery{Query: "1", To: c.now()}) // the caller needs a token
			return promNothing(path), nil, err
		})
	}
	return out
}

// prometheus sends an answer or an error as Prometheus does. An unknown caller gets the usual error, which asks for a
// token.
func (c *call) prometheus(data any, warnings []string, err error) error {
	code := shapes.StatusOf(err)
	switch {
	case err == nil:
		return c.json(promSuccess(data, warnings), nil)
	case code == http.StatusUnauthorized || code == http.StatusInternalServerError:
		return err
	}
	c.w.Header().Set("Content-Type", "application/json")
	c.w.WriteHeader(code)
	return c.json(promFailure(shapes.UserMessage(err, c.id)), nil)
}

func queryMetrics(c *call) (any, []string, error) {
	q := api.MetricsQuery{Query: c.text("query"), Step: c.duration("step", 0)}
	var err error
	if q.Step > 0 {
		q.From, q.To, err = promRange(c.text("start"), c.text("end"), c.now())
	} else {
		q.To, err = promTime(c.text("time"), c.now())
	}
	if err != nil {
		return nil, nil, err
	}
	answer, err := c.rack.Metrics(c, "", q)
	return promResult(answer), answer.Warnings, err
}

func (c *call) metricNames() (promNames, error) {
	from, to, err := promRange(c.text("start"), c.text("end"), c.now())
	if err != nil {
		return promNames{}, err
	}
	return promSeries(c, c.rack, slices.Concat(c.r.URL.Query()["match[]"], c.r.PostForm["match[]"]), from, to)
}

// promAnswer is the document that Prometheus sends.
type promAnswer struct {
	Status    string   `json:"status"` // success or error
	Data      any      `json:"data,omitempty"`
	ErrorType string   `json:"errorType,omitempty"`
	Error     string   `json:"error,omitempty"`
	Warnings  []string `json:"warnings,omitempty"`
}

// promSuccess returns the answer with data.
func promSuccess(data any, warnings []string) promAnswer {
	return promAnswer{Status: "success", Data: data, Warnings: warnings}
}

// promFailure returns the answer to a request that cannot be answered.
func promFailure(message string) promAnswer {
	return promAnswer{Status: "error", ErrorType: "bad_data", Error: message}
}

// promResult returns the data of the answer to a query.
func promResult(a api.MetricsAnswer) any {
	result := []any{}
	for _, one := range a.Series {
		switch a.Type {
		case "scalar":
			return map[string]any{"resultType": a.Type, "result": one.Points[0]}
		case "vector":
			result = append(result, map[string]any{"metric": one.Labels, "value": one.Points[0]})
		default:
			result = append(result, map[string]any{"metric": one.Labels, "values": one.Points})
		}
	}
	return map[string]any{"resultType": a.Type, "result": result}
}

// promNames lists series.
type promNames struct {
	Series   []map[string]string // their labels
	Warnings []string
}

// promSeries returns the series that any of the selectors selects; without selectors, all of them.
func promSeries(ctx context.Context, rack *client.Client, selectors []string, from, to time.Time) (promNames, error) {
	if len(selectors) == 0 {
		selectors = []string{`{__name__!=""}`}
	}
	out := promNames{Series: []map[string]string{}}
	for _, selector := range selectors {
		answer, err := rack.Metrics(ctx, "", api.MetricsQuery{Query: selector, From: from, To: to, Names: true})
		if err != nil {
			return out, err
		}
		for _, one := range answer.Series {
			out.Series = append(out.Series, one.Labels)
		}
		out.Warnings = append(out.Warnings, answer.Warnings...)
	}
	return out, nil
}

// Labels returns the names of all labels, sorted.
func (n promNames) Labels() []string {
	names := map[string]bool{}
	for _, one := range n.Series {
		for name := range one {
			names[name] = true
		}
	}
	return sorted(names)
}

// Values returns all values of a label, sorted.
func (n promNames) Values(label string) []string {
	values := map[string]bool{}
	for _, one := range n.Series {
		if value, has := one[label]; has {
			values[value] = true
		}
	}
	return sorted(values)
}

func sorted(set map[string]bool) []string {
	return append([]string{}, slices.Sorted(maps.Keys(set))...)
}

// promTime reads a time: seconds since 1970, or as in RFC 3339. Without a text, it is otherwise.
func promTime(text string, otherwise time.Time) (time.Time, error) {
	if text == "" {
		return otherwise, nil
	}
	if seconds, err := strconv.ParseFloat(text, 64); err == nil && math.Abs(seconds) < 1e12 {
		return time.UnixMilli(int64(seconds * 1000)), nil
	}
	at, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return at, api.Errorf(api.CodeInvalid, "%.80q is no time; write seconds since 1970, or 2026-01-02T15:04:05Z", text)
	}
	return at, nil
}

// promRange reads the start and the end of a range. Without texts, it is the last hour.
func promRange(start, end string, now time.Time) (from, to time.Time, err error) {
	if to, err = promTime(end, now); err != nil {
		return from, to, err
	}
	from, err = promTime(start, to.Add(-time.Hour))
	return from, to, err
}

// promNothing returns the data of the answer to what Grafana asks for and the rack does not have.
func promNothing(path string) any {
	switch path {
	case "alerts":
		return map[string]any{"alerts": []any{}}
	case "rules":
		return map[string]any{"groups": []any{}}
	case "status/buildinfo":
		return map[string]any{"version": "3.0.0"}
	case "metadata":
		return map[string]any{}
	}
	return []any{}
}
