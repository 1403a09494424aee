package convox

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"google.golang.org/grpc"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/pb"
	"slipway/internal/history"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/control"
)

var noon = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)

// server is the real control API with a history of metrics, and nothing else.
type server struct {
	control.Store
	control.Callers
	grpc.ClientConnInterface

	control *control.Server
	view    *state.View
}

func (s server) View() *state.View                                  { return s.view }
func (server) Visible(context.Context, api.AppName) bool            { return true }
func (server) Pass(context.Context) (token, pass string, link bool) { return "", "", false }

func (s server) Invoke(ctx context.Context, _ string, in, out any, _ ...grpc.CallOption) error {
	answer, err := s.control.QueryMetrics(ctx, in.(*pb.MetricsRequest))
	out.(*pb.Document).Json = pb.Marshal(answer)
	return pb.Error(err)
}

// recorded returns a client of a rack that has recorded something every 15 seconds in the two hours before noon.
func recorded(t *testing.T, at func(i int) map[string]float64) *client.Client {
	t.Helper()
	store, err := history.Open(t.TempDir(), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	for i := range 481 {
		var samples []history.Sample
		for labels, value := range at(i) {
			samples = append(samples, history.Sample{Labels: labels, Value: value})
		}
		if err := store.Add(noon.Add(time.Duration(i-480)*history.Every), samples); err != nil {
			t.Fatal(err)
		}
	}
	s := server{view: statetest.New(t).View()}
	s.control = control.New(control.Config{Store: s, Callers: s, History: store.Read, Now: func() time.Time { return noon }})
	return client.New(s)
}

func series(name string, labels ...string) string {
	return history.Key(append([]string{"__name__", name}, labels...)...)
}

func ask(t *testing.T, rack *client.Client, start, period string, names ...string) measureQuestion {
	t.Helper()
	d, err := time.ParseDuration(period)
	if err != nil {
		t.Fatal(err)
	}
	w, err := newWindow(start, "", d, noon)
	if err != nil {
		t.Fatal(err)
	}
	return measureQuestion{rack: rack, window: w, names: names, warn: func(text string) { t.Error(text) }}
}

// TestMetricsOfAnApp: each hour has the numbers that the samples lead to, under the names and with the units of Convox.
func TestMetricsOfAnApp(t *testing.T) {
	web := []string{"app", "shop", "service", "web"}
	rack := recorded(t, func(i int) map[string]float64 {
		healthy := 1.0
		if i > 240 && i <= 360 { // half of the second hour
			healthy = 0
		}
		out := map[string]float64{
			series("slipway_process_healthy", append(web, "process", "p1")...): 1,
			series("slipway_process_healthy", append(web, "process", "p2")...): healthy,
			// Each minute has 60 requests that take 0.2 seconds, and four that fail after 2.
			series("slipway_router_requests_total", append(web, "code", "200")...): float64(15 * i),
			series("slipway_router_requests_total", append(web, "code", "503")...): float64(i),
			series("slipway_router_request_seconds_sum", web...):                   float64(5 * i),
			series("slipway_process_healthy", "app", "blog", "service", "web"):     1,
			series("slipway_process_healthy", "app", "shop", "service", "worker"):  1,
		}
		for le, n := range map[string]int{"0.1": 0, "0.25": 15, "1": 15, "2.5": 16, "+Inf": 16} {
			out[series("slipway_router_request_seconds_bucket", append(web, "le", le)...)] = float64(n * i)
		}
		return out
	})
	q := ask(t, rack, "20260102.100000.000000000", "1h")
	got, err := q.app(t.Context(), "shop", "web")
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]metricValue{}
	for _, m := range got {
		if len(m.Values) != 2 && m.Name != requests+":3xx" && m.Name != requests+":4xx" {
			t.Errorf("%s has %d values", m.Name, len(m.Values))
			continue
		}
		for _, v := range m.Values {
			values[fmt.Sprint(m.Name, " ", v.Time.Hour())] = v
		}
	}
	hour := func(h int) time.Time { return time.Date(2026, 1, 2, h, 0, 0, 0, time.UTC) }
	answered := metricValue{Average: 0.3125, Count: 3840, Sum: 1200, Minimum: 0.10004, Maximum: 2.5, P90: 0.244, P95: 1.3, P99: 2.26, Time: hour(11)}
	for name, want := range map[string]metricValue{
		"process:running 10":       {Average: 2, Count: 2, Maximum: 2, Minimum: 2, Sum: 120, Time: hour(10)},
		"process:healthy 11":       {Average: 1.5, Count: 60, Maximum: 2, Minimum: 1, Sum: 90, Time: hour(11)},
		"process:unhealthy 10":     {Count: 60, Time: hour(10)},
		"service:requests 11":      {Sum: 3840, Time: hour(11)},
		"service:requests:2xx 11":  {Sum: 3600, Time: hour(11)},
		"service:requests:5xx 11":  {Sum: 240, Time: hour(11)},
		"service:response:time 11": answered,
	} {
		if got := values[name]; got != want {
			t.Errorf("%s: %+v\nwant %+v", name, got, want)
		}
	}
}

// TestLoadOfTheRack: reservations and load are percentages of all nodes, the newest period is not over yet, and only the
// wanted metrics come. One that the rack does not have is empty.
func TestLoadOfTheRack(t *testing.T) {
	rack := recorded(t, func(i int) map[string]float64 {
		of := func(name, node string) string {
			return series(name, "instance", node, "app", "shop", "service", "web", "process", "p"+node)
		}
		return map[string]float64{
			series("slipway_node_cpus", "instance", "n1"): 4, series("slipway_node_cpus", "instance", "n2"): 12,
			series("slipway_node_memory_bytes", "instance", "n1"): 1 << 30,
			of("slipway_process_cpu_reserved", "n1"):              4,
			of("slipway_process_cpu_seconds_total", "n1"):         float64(30 * i), // two of four CPUs
		}
	})
	q := ask(t, rack, "2026-01-02T11:50:00Z", "20m", "cluster:cpu:reservation", "cluster:mem:utilization",
		"instances:standard:cpu", "instances:spot:cpu")
	got, err := q.system(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	at := noon.Add(-20 * time.Minute)
	want := fmt.Sprintf("%+v", []metric{
		{"cluster:cpu:reservation", []metricValue{{Average: 25, Count: 20, Maximum: 25, Minimum: 25, Sum: 500, Time: at}}},
		{"cluster:mem:utilization", []metricValue{{Count: 20, Time: at}}},
		{"instances:spot:cpu", []metricValue{}},
		{"instances:standard:cpu", []metricValue{{Average: 50, Count: 20, Maximum: 50, Minimum: 50, Sum: 1000, Time: at}}},
	})
	if have := fmt.Sprintf("%+v", got); have != want {
		t.Errorf("%s\nwant %s", have, want)
	}
}

// TestWindows: no window leads to more steps than a query may have, and each period is a whole number of steps.
func TestWindows(t *testing.T) {
	for _, c := range []struct {
		start, end string
		period     time.Duration
		from, to   string // "" for an error
	}{
		{"", "", 0, "01-01 12:00", "01-02 12:00"},
		{"20260102.103000.000000000", "20260102.114500.000000000", 0, "01-02 10:00", "01-02 11:45"},
		{"1767351600", "", 30 * time.Second, "01-02 11:00", "01-02 12:00"},
		{"2018-09-01T02:03:04Z", "", 5 * time.Minute, "12-26 12:00", "01-02 12:00"},
		{"2018-09-01T02:03:04Z", "2018-10-01T02:03:04Z", time.Hour, "12-26 12:00", "12-26 12:01"}, // too old for any value
		{"2026-01-02T11:59:59Z", "2030-01-01T00:00:00Z", 3601 * time.Second, "01-02 11:24", "01-02 12:01"},
		{"2030-01-01T00:00:00Z", "2030-01-02T00:00:00Z", time.Hour, "01-01 00:00", "01-01 00:01"}, // in the future
		{"", "", 300 * 24 * time.Hour, "12-29 00:00", "01-02 13:12"},
		{"2026-01-02T12:00:00Z", "2026-01-02T11:00:00Z", 0, "", ""},
		{"yesterday", "", 0, "", ""},
		{"", "2026-01-02", 0, "", ""},
	} {
		w, err := newWindow(c.start, c.end, c.period, noon)
		if err != nil || c.from == "" {
			if (err != nil) != (c.from == "") {
				t.Errorf("%+v: %v", c, err)
			}
			continue
		}
		const form = "01-02 15:04"
		if from, to := w.from.Format(form), w.to.Format(form); from != c.from || to != c.to {
			t.Errorf("%+v is from %s to %s", c, from, to)
		}
		if w.step < stepMin || w.period%w.step != 0 || w.to.Sub(w.from)/w.step >= 11_000 {
			t.Errorf("%+v has steps of %s in periods of %s", c, w.step, w.period)
		}
	}
}
