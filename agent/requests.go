package agent

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strconv"
	"time"

	"slipway/api/pb"
	"slipway/internal/history"
	"slipway/internal/requests"
)

// The shares of an hour's series. All latencies together get half, so that there is room left to count failures.
const (
	countSeriesPerApp = 2500
	latencySeries     = 10_000
)

// requestRecorder stores the router's statistics by route. They have their own store: visitors choose the paths, and
// must not be able to displace the metrics that autoscaling and alerts need.
type requestRecorder struct {
	store *history.Store
	take  func(context.Context) ([]requests.RouteCounts, error) // nil without a router
	node  string
	log   *slog.Logger
}

// run records until ctx ends.
func (r *requestRecorder) run(ctx context.Context) {
	if r.take == nil {
		return
	}
	tick := time.NewTicker(history.Every)
	defer tick.Stop()
	for failed := false; ; {
		select {
		case <-ctx.Done():
			if err := r.store.Close(time.Now()); err != nil {
				r.log.Warn("the newest request statistics were not saved", "err", err)
			}
			return
		case <-tick.C:
		}
		counts, err := r.take(ctx)
		if err == nil {
			err = r.add(time.Now(), counts)
		}
		if err != nil && !failed && ctx.Err() == nil {
			r.log.Warn("request statistics are not recorded", "err", err)
		}
		failed = err != nil
	}
}

// add stores the counts that are not zero.
func (r *requestRecorder) add(at time.Time, counts []requests.RouteCounts) (err error) {
	var latencies []history.Sample
	for i := range counts {
		c := &counts[i]
		sample := func(metric string, n uint64, labels ...string) history.Sample {
			return history.Sample{Value: float64(n), Labels: history.Key("__name__", metric, "instance", r.node,
				"app", string(c.Key.App), "service", string(c.Key.Service), "route", c.Route, history.Key(labels...))}
		}
		var results []history.Sample
		for result, n := range c.Results {
			name, isolated := requests.Result(result).String(), c.Isolated[result]
			if n > isolated {
				results = append(results, sample(requests.CountMetric, n-isolated, "result", name))
			}
			if isolated > 0 {
				results = append(results, sample(requests.CountMetric, isolated, "result", name, requests.IsolatedLabel, "true"))
			}
		}
		for bucket, n := range c.Latency {
			if n > 0 {
				latencies = append(latencies, sample(requests.LatencyMetric, n, "bucket", strconv.Itoa(requests.Buckets[bucket])))
			}
		}
		share := history.Share{Owner: string(c.Key.App), Max: countSeriesPerApp}
		err = errors.Join(err, r.store.AddWithin(at, share, results))
	}
	return errors.Join(err, r.store.AddWithin(at, history.Share{Owner: "(latency)", Max: latencySeries}, latencies))
}

// storeFor returns the store that answers a query about metrics.
func (s *sessions) storeFor(query []byte) *history.Store {
	q, _ := pb.Unmarshal[history.Query](query) // the store reports a malformed query
	if slices.ContainsFunc(q.Matchers, func(m history.Matcher) bool {
		return m.Name == "__name__" && m.Op == "=" && (m.Value == requests.CountMetric || m.Value == requests.LatencyMetric)
	}) {
		return s.requests
	}
	return s.history
}
