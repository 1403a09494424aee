package convox

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/prometheus/promql"

	"slipway/api"
	"slipway/api/client"
)

// measure is a query, and the metrics of Convox that its answer has. SELECT and STEP in the query are replaced.
type measure struct {
	names []string
	query string
	// add adds a value of a series with some labels to the tallies of its period.
	add func(of func(metric string) *tally, labels map[string]string, value float64)
	// value sums up a period. It is nil for levels, such as a percentage.
	value func(t *tally) metricValue
}

// level is a metric that has a value at any time.
func level(name, query string) measure {
	return measure{names: []string{name}, query: query,
		add: func(of func(string) *tally, _ map[string]string, value float64) { of(name).see(value) }}
}

const requests, answers = "service:requests", "service:response:time"

// ofApps are the metrics of an app or of one of its services. Times are in seconds.
var ofApps = []measure{
	{names: []string{"process:running"}, query: `count(slipway_process_healthy{SELECT})`,
		add: func(of func(string) *tally, _ map[string]string, value float64) { of("process:running").see(value) },
		value: func(t *tally) metricValue {
			v := t.level()
			v.Count = v.Average // clients show it as the number of processes
			return v
		}},
	level("process:healthy", `sum(slipway_process_healthy{SELECT})`),
	level("process:unhealthy", `sum(1 - slipway_process_healthy{SELECT})`),
	{names: []string{requests, requests + ":2xx", requests + ":3xx", requests + ":4xx", requests + ":5xx"},
		query: `sum by (code) (increase(slipway_router_requests_total{SELECT}[STEP]))`,
		add: func(of func(string) *tally, labels map[string]string, value float64) {
			of(requests).sum += value
			if code := labels["code"]; code != "" {
				of(requests + ":" + code[:1] + "xx").sum += value
			}
		},
		value: func(t *tally) metricValue { return metricValue{Sum: t.sum} }},
	{names: []string{answers}, query: `sum by (le) (increase(slipway_router_request_seconds_bucket{SELECT}[STEP]))` +
		` or sum(increase(slipway_router_request_seconds_sum{SELECT}[STEP]))`,
		add: func(of func(string) *tally, labels map[string]string, value float64) {
			of(answers).time(labels["le"], value)
		}, value: (*tally).times},
}

// ofRack are the metrics of all nodes together, in percent of what processes can reserve.
var ofRack = []measure{
	level("cluster:cpu:reservation",
		`100 * (sum(slipway_process_cpu_reserved) or vector(0)) / sum(slipway_node_cpus)`),
	level("cluster:cpu:utilization",
		`100 * (sum(rate(slipway_process_cpu_seconds_total[STEP])) or vector(0)) / sum(slipway_node_cpus)`),
	level("cluster:mem:reservation",
		`100 * (sum(slipway_process_memory_reserved_bytes) or vector(0)) / sum(slipway_node_memory_bytes)`),
	level("cluster:mem:utilization",
		`100 * (sum(slipway_process_memory_bytes) or vector(0)) / sum(slipway_node_memory_bytes)`),
	level("instances:standard:cpu",
		`100 * sum by (instance) (rate(slipway_process_cpu_seconds_total[STEP])) / on (instance) slipway_node_cpus`),
}

// measureQuestion is what a client asks. The methods answer it.
type measureQuestion struct {
	rack   *client.Client
	window window
	names  []string // of the wanted metrics; without any, it is all
	// warn gets the reasons why some values may be missing or too low.
	warn func(text string)
}

// app returns the metrics of an app, or of one of its services.
func (q *measureQuestion) app(ctx context.Context, app api.AppName, service api.ServiceName) ([]metric, error) {
	selected := fmt.Sprintf("app=%q", app)
	if service != "" {
		selected += fmt.Sprintf(",service=%q", service)
	}
	return q.answer(ctx, app, ofApps, selected)
}

// system returns the metrics of the rack.
func (q *measureQuestion) system(ctx context.Context) ([]metric, error) {
	return q.answer(ctx, "", ofRack, "")
}

// answer asks for the wanted metrics. One that the rack does not know has no values, like one that was not measured.
func (q *measureQuestion) answer(
	ctx context.Context, app api.AppName, known []measure, selected string,
) ([]metric, error) {
	names, found := q.names, map[string][]metricValue{}
	for _, m := range known {
		if len(q.names) == 0 {
			names = append(names, m.names...)
		} else if !slices.ContainsFunc(m.names, func(name string) bool { return slices.Contains(q.names, name) }) {
			continue
		}
		step := strconv.Itoa(int(q.window.step.Seconds())) + "s"
		answer, err := q.rack.Metrics(ctx, app, api.MetricsQuery{
			Query: strings.NewReplacer("SELECT", selected, "STEP", step).Replace(m.query),
			From:  q.window.from.Add(q.window.step), To: q.window.to, Step: q.window.step,
		})
		if err != nil {
			return nil, err
		}
		for _, w := range answer.Warnings {
			q.warn(w)
		}
		m.fold(answer.Series, q.window, found)
	}
	out := []metric{}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		out = append(out, metric{Name: name, Values: append([]metricValue{}, found[name]...)})
	}
	return out, nil
}

// metric is what a metric was in each period, the oldest first. Periods without a measurement are left out.
type metric struct {
	Name   string        `json:"name"`
	Values []metricValue `json:"values"`
}

// metricsOfService has the metrics of a service.
type metricsOfService struct {
	Name    string   `json:"name"`
	Metrics []metric `json:"metrics"`
}

// metricValue sums up a period.
type metricValue struct {
	Average float64   `json:"avg"`
	Count   float64   `json:"count"` // of measurements, of requests, or of processes
	Maximum float64   `json:"max"`
	Minimum float64   `json:"min"`
	P90     float64   `json:"p90"`
	P95     float64   `json:"p95"`
	P99     float64   `json:"p99"`
	Sum     float64   `json:"sum"`
	Time    time.Time `json:"time"` // of its start
}

// tally collects the measurements of one period.
type tally struct {
	count, sum, low, high float64
	below                 map[float64]float64 // of times: how many requests took at most so many seconds
}

func (t *tally) see(value float64) {
	if t.count == 0 {
		t.low, t.high = value, value
	}
	t.low, t.high = min(t.low, value), max(t.high, value)
	t.count, t.sum = t.count+1, t.sum+value
}

func (t *tally) level() metricValue {
	return metricValue{Average: t.sum / t.count, Count: t.count, Maximum: t.high, Minimum: t.low, Sum: t.sum}
}

// time adds requests that took at most some seconds, or without a limit, the time of all requests together.
func (t *tally) time(limit string, value float64) {
	seconds, err := strconv.ParseFloat(limit, 64)
	if err != nil {
		t.sum += value
		return
	}
	if t.below == nil {
		t.below = map[float64]float64{}
	}
	t.below[seconds] += value
}

// times sums up how long requests took. All but the average is as exact as the limits are close to each other.
func (t *tally) times() metricValue {
	count := t.below[math.Inf(1)]
	if count == 0 {
		return metricValue{}
	}
	share := func(q float64) float64 {
		var buckets promql.Buckets
		for limit, n := range t.below {
			buckets = append(buckets, promql.Bucket{UpperBound: limit, Count: n})
		}
		seconds, _, _, _, _, _ := promql.BucketQuantile(q, buckets)
		return seconds
	}
	return metricValue{Average: t.sum / count, Count: count, Sum: t.sum, Minimum: share(min(1, 1/count)),
		Maximum: share(1), P90: share(0.9), P95: share(0.95), P99: share(0.99)}
}

// fold sums up the periods of a measure, and adds them to out, by metric.
func (m *measure) fold(series []api.MetricsSeries, w window, out map[string][]metricValue) {
	type key struct {
		metric string
		at     time.Time
	}
	tallies := map[key]*tally{}
	for _, one := range series {
		for _, p := range one.Points {
			if math.IsNaN(p.Value) || math.IsInf(p.Value, 0) {
				continue
			}
			m.add(func(metric string) *tally {
				k := key{metric, w.periodAt(p.At)}
				if tallies[k] == nil {
					tallies[k] = &tally{}
				}
				return tallies[k]
			}, one.Labels, p.Value)
		}
	}
	value := m.value
	if value == nil {
		value = (*tally).level
	}
	order := func(a, b key) int { return cmp.Or(cmp.Compare(a.metric, b.metric), a.at.Compare(b.at)) }
	for _, k := range slices.SortedFunc(maps.Keys(tallies), order) {
		v := value(tallies[k])
		v.Time = k.at.UTC()
		for _, number := range []*float64{&v.Average, &v.Count, &v.Maximum, &v.Minimum, &v.P90, &v.P95, &v.P99, &v.Sum} {
			*number = rounded(*number)
		}
		out[k.metric] = append(out[k.metric], v)
	}
}

// rounded leaves five decimals, and 0 for what JSON cannot have.
func rounded(x float64) float64 {
	if math.IsNaN(x) || math.IsInf(x, 0) {
		return 0
	}
	return math.Round(x*1e5) / 1e5
}
