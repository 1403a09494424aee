package reports

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"slipway/api"
	"slipway/internal/requests"
)

// Key identifies a route of an app.
type Key struct {
	Service api.ServiceName `json:"service"`
	Route   string          `json:"route"`
}

// Route has the statistics of one route.
type Route struct {
	Key
	Requests     uint64  `json:"requests"`
	PerSecond    float64 `json:"per_second"`
	ErrorRate    float64 `json:"error_rate"` // the share of AppErrors and RouterErrors, from 0 to 1
	AppErrors    uint64  `json:"app_errors"`
	RouterErrors uint64  `json:"router_errors"`
	Shed         uint64  `json:"shed"`
	ClientErrors uint64  `json:"client_errors"`
	Abandoned    uint64  `json:"abandoned"`
	Unanswered   uint64  `json:"unanswered"`
	Cut          uint64  `json:"cut"`
	P95          float64 `json:"p95_seconds,omitzero"`
}

// Errors returns how many requests failed.
func (r Route) Errors() uint64 { return r.AppErrors + r.RouterErrors }

const (
	// kept is how long nodes keep metrics.
	kept = 7 * 24 * time.Hour
	// spanMax is the longest time in one query, which may read only a limited number of samples.
	spanMax = 3 * time.Hour
)

// ReadRoutes fills in r.Routes.
func (r *Report) ReadRoutes(ctx context.Context, rack Rack) error {
	if r.To.Sub(r.From) > kept {
		r.From = r.To.Add(-kept)
	}
	counts := tally{}
	for to := r.To; to.Sub(r.From) >= time.Millisecond; to = to.Add(-spanMax) {
		for _, metric := range []string{requests.CountMetric, requests.LatencyMetric} {
			answer, err := rack.Metrics(ctx, r.App, r.sums(metric, to))
			if err != nil {
				return err
			}
			counts.add(answer.Series)
			for _, text := range answer.Warnings {
				r.warn(text)
			}
		}
	}
	r.Routes = counts.routes(r.To.Sub(r.From))
	return nil
}

// sums returns the query for the sums of a metric in the span that ends at to.
func (q Query) sums(metric string, to time.Time) api.MetricsQuery {
	selector := fmt.Sprintf("app=%q", q.App)
	if q.Service != "" {
		selector += fmt.Sprintf(",service=%q", q.Service)
	}
	return api.MetricsQuery{To: to, Query: fmt.Sprintf("sum without (instance) (sum_over_time(%s{%s}[%dms]))",
		metric, selector, min(to.Sub(q.From), spanMax).Milliseconds())}
}

// tally adds up the series of both metrics.
type tally map[Key]requests.Counts

func (t tally) add(series []api.MetricsSeries) {
	for _, s := range series {
		key := Key{api.ServiceName(s.Labels["service"]), s.Labels["route"]}
		counts := t[key]
		bound, _ := strconv.Atoi(s.Labels["bucket"]) // 0 is no bucket
		for _, p := range s.Points {
			if result, ok := requests.ParseResult(s.Labels["result"]); ok {
				counts.Results[result] += uint64(p.Value)
			} else if i := slices.Index(requests.Buckets[:], bound); i >= 0 {
				counts.Latency[i] += uint64(p.Value)
			}
		}
		t[key] = counts
	}
}

func (t tally) routes(span time.Duration) []Route {
	routes := []Route{}
	for key, c := range t {
		if c.Total() == 0 {
			continue
		}
		r := Route{
			Key: key, Requests: c.Total(), PerSecond: float64(c.Total()) / span.Seconds(), P95: c.P95(),
			AppErrors:    c.Results[requests.AppError],
			RouterErrors: c.Results[requests.RouterError] + c.Results[requests.Unavailable],
			Shed:         c.Results[requests.Shed],
			ClientErrors: c.Results[requests.ClientError],
			Abandoned:    c.Results[requests.Abandoned],
			Unanswered:   c.Results[requests.Unanswered],
			Cut:          c.Results[requests.Cut],
		}
		r.ErrorRate = float64(r.Errors()) / float64(r.Requests)
		routes = append(routes, r)
	}
	slices.SortFunc(routes, func(a, b Route) int {
		return cmp.Or(cmp.Compare(b.Errors()+b.Unanswered, a.Errors()+a.Unanswered), cmp.Compare(b.Requests, a.Requests),
			cmp.Compare(a.Service, b.Service), cmp.Compare(a.Route, b.Route))
	})
	return routes
}
