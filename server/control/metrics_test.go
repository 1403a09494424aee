package control_test

import (
	"context"
	"encoding/hex"
	"io"
	"log/slog"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/history"
	"slipway/server"
	"slipway/server/control"
	"slipway/server/steps"
)

// metricNodes are nodes with a history of metrics each. One that has none does not answer.
type metricNodes map[api.NodeID]*history.Store

// frameList is what a node answers.
type frameList []*pb.Frame

func (*frameList) Send(*pb.Frame) error { return nil }
func (l *frameList) Recv() (*pb.Frame, error) {
	if len(*l) == 0 {
		return nil, io.EOF
	}
	first := (*l)[0]
	*l = (*l)[1:]
	return first, nil
}

// OpenStream implements control.Agents.
func (n metricNodes) OpenStream(_ context.Context, node api.NodeID, open *pb.Open) (control.Stream, error) {
	if n[node] == nil {
		return nil, api.Errorf(api.CodeUnavailable, "node %s is not connected", node)
	}
	q, err := pb.Unmarshal[history.Query](open.Query)
	if err != nil {
		return nil, err
	}
	out := &frameList{}
	err = n[node].Read(q, func(all []history.Series) error {
		*out = append(*out, &pb.Frame{Kind: &pb.Frame_Answer{Answer: pb.Marshal(all)}})
		return nil
	})
	*out = append(*out, &pb.Frame{Kind: &pb.Frame_Exit{Exit: &pb.Exit{}}})
	return out, err
}

// members are three servers: the leader, one that has a history, and one that is gone.
type members struct{ control.Members }

func (members) Servers() ([]api.Server, error) {
	return []api.Server{{ID: "s1", Name: "main1", Leader: true, Status: "alive"}, {ID: "s2", Name: "main2", Status: "alive"}, {ID: "s3", Name: "main3", Status: "silent"}}, nil
}

// metricsRack has two nodes that know of two apps, a third node that does not answer, and three servers.
func metricsRack(t *testing.T, c *caller) *control.Server {
	t.Helper()
	f, nodes := newFixture(t), metricNodes{}
	for i, name := range []string{"host1", "host2"} {
		s, err := history.Open(t.TempDir(), slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		for minute := range 10 {
			at := now.Add(time.Duration(minute-10) * time.Minute)
			if err := s.Add(at, []history.Sample{
				{Labels: history.Key("__name__", "calls_total", "instance", name, "app", "shop"), Value: float64(60 * (i + 1) * minute)},
				{Labels: history.Key("__name__", "calls_total", "instance", name, "app", "blog"), Value: 5},
				{Labels: history.Key("__name__", "up", "instance", name), Value: 1},
				{Labels: history.Key("__name__", "calls", "instance", name, "app", "mill"), Value: float64(120 * minute)},
			}); err != nil {
				t.Fatal(err)
			}
		}
		if err := s.Add(now.Add(-time.Second), []history.Sample{
			{Labels: history.Key("__name__", "scrape_problem", "instance", name, "app", "yard", "service", "web", "problem", "status 500"), Value: 1},
		}); err != nil {
			t.Fatal(err)
		}
		nodes[api.NodeID("n"+name[4:])] = s
	}
	s, err := history.Open(t.TempDir(), slog.New(slog.DiscardHandler))
	if err == nil {
		err = s.Add(now.Add(-time.Minute), []history.Sample{{Labels: history.Key("__name__", "slipway_leader", "job", "slipway-server", "instance", "main2"), Value: 7}})
	}
	if err != nil {
		t.Fatal(err)
	}
	nodes["server/s2"] = s
	return control.New(control.Config{
		Store: f, Callers: c, Agents: nodes, Members: members{}, Scheduler: server.Planner{}, Rand: func() uint64 { return f.View().Index() }, Now: func() time.Time { return now },
	})
}

func ask(t *testing.T, s *control.Server, app string, q api.MetricsQuery) (api.MetricsAnswer, error) {
	t.Helper()
	answer, err := s.QueryMetrics(t.Context(), &pb.MetricsRequest{App: app, Query: pb.Marshal(q)})
	if err != nil {
		return api.MetricsAnswer{}, err
	}
	return *answer, nil
}

// TestQueryOverAllNodes: a query sees the metrics of all nodes as one, and says which node is missing.
func TestQueryOverAllNodes(t *testing.T) {
	s := metricsRack(t, &caller{name: "ann"})
	answer, err := ask(t, s, "", api.MetricsQuery{Query: `sum(rate(calls_total{app="shop"}[5m]))`, From: now.Add(-3 * time.Minute), To: now.Add(-time.Minute), Step: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	if len(answer.Series) != 1 || len(answer.Series[0].Points) != 3 || answer.Series[0].Points[2].Value != 3 {
		t.Errorf("%+v", answer)
	}
	if len(answer.Warnings) != 1 || !strings.Contains(answer.Warnings[0], "node host3") {
		t.Errorf("warnings %q", answer.Warnings)
	}
	if answer, err = ask(t, s, "", api.MetricsQuery{Query: `{instance="host1"}`, From: now.Add(-time.Hour), To: now, Names: true}); err != nil || len(answer.Series) != 5 || len(answer.Warnings) != 0 {
		t.Errorf("names %+v, %v", answer, err)
	}
}

// TestQueryOverAllServers: a query sees the metrics of all servers, and says which one is missing. Queries that no server
// can add to ask none, and neither do callers who may not see the rack.
func TestQueryOverAllServers(t *testing.T) {
	const gone = "server main3"
	for _, c := range []struct {
		apps       []api.AppName
		app, query string
		found      int
		missing    bool
	}{
		{nil, "", `sum(slipway_leader offset 1m)`, 1, true},
		{nil, "", `slipway_leader{instance="main2"} offset 1m`, 1, false},
		{nil, "", `calls_total{app="shop"} offset 1m`, 2, false},
		{nil, "", `slipway_process_memory_bytes`, 0, false},
		{nil, "shop", `slipway_leader offset 1m`, 0, false},
		{[]api.AppName{"shop"}, "", `slipway_leader offset 1m`, 0, false},
	} {
		answer, err := ask(t, metricsRack(t, &caller{name: "ann", apps: c.apps}), c.app, api.MetricsQuery{Query: c.query, To: now})
		if err != nil {
			t.Fatal(err)
		}
		if len(answer.Series) != c.found || strings.Contains(strings.Join(answer.Warnings, " "), gone) != c.missing {
			t.Errorf("%+v: %+v", c, answer)
		}
	}
}

// TestMetricsOfOwnAppsOnly: a caller sees the metrics of its apps, and those of the rack only if it may see every app.
func TestMetricsOfOwnAppsOnly(t *testing.T) {
	at := now.Add(-time.Minute)
	for _, c := range []struct {
		apps []api.AppName
		app  string
		want []string
	}{
		{nil, "", []string{"", "", "", "blog", "blog", "mill", "mill", "shop", "shop"}},
		{nil, "shop", []string{"shop", "shop"}},
		{[]api.AppName{"blog"}, "", []string{"blog", "blog"}},
		{[]api.AppName{"blog"}, "shop", nil},
	} {
		answer, err := ask(t, metricsRack(t, &caller{name: "ann", apps: c.apps}), c.app, api.MetricsQuery{Query: `{__name__=~".+"}`, To: at})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, one := range answer.Series {
			got = append(got, one.Labels["app"])
		}
		if slices.Sort(got); !slices.Equal(got, c.want) {
			t.Errorf("a token of %q asks for %q and sees %q, want %q", c.apps, c.app, got, c.want)
		}
	}
}

// TestBadQueries: each error says what is wrong.
func TestBadQueries(t *testing.T) {
	s := metricsRack(t, &caller{name: "ann"})
	for query, want := range map[*api.MetricsQuery]string{
		{Query: strings.Repeat("(", 40_000) + "1" + strings.Repeat(")", 40_000), To: now}:                     "the limit is 8192",
		{Query: `count_over_time(vector(1)[100d:1s])`, To: now}:                                               "a subquery has over",
		{Query: `max_over_time(sum_over_time(vector(1)[1m:1s])[100d:1d])`, To: now}:                           "a subquery has over",
		{Query: `sum_over_time(vector(1)[1m:1s])`, From: now.Add(-100 * time.Hour), To: now, Step: time.Hour}: "a subquery has over",
		{Query: `sum(`, To: now}:                                                                "parse error",
		{Query: ``, To: now}:                                                                    "no expression",
		{Query: `up`, From: now.Add(-time.Hour), To: now}:                                       "step",
		{Query: `up`, From: now, To: now.Add(-time.Hour), Step: time.Second}:                    "ends before it begins",
		{Query: `up`, From: now.Add(-24 * time.Hour), To: now, Step: time.Second}:               "longer step",
		{Query: `up * on(instance) group_left calls_total`, To: now.Add(-time.Minute)}:          "cannot be answered",
		{Query: `sum(up)`, From: now.Add(-time.Hour), To: now, Names: true}:                     "parse error",
		{Query: `label_replace(up, "x", "$1", "instance", "(")`, To: now.Add(-2 * time.Minute)}: "cannot be answered",
	} {
		if _, err := ask(t, s, "", *query); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80s: %v, want %q", query.Query, err, want)
		}
	}
}

// TestMetricValue: the rack acts on a query only if it leads to one number that is new and complete.
func TestMetricValue(t *testing.T) {
	s := metricsRack(t, &caller{name: "ann"})
	for _, c := range []struct {
		query string
		want  float64
		err   string // "" for none
	}{
		{`sum(calls_total{instance="host1"} offset 1m)`, 540, ""},
		{`calls_total{instance="host1"} offset 1m / 2`, 270, ""},
		{`sum(calls_total{instance="host1"})`, 0, "has no value of the last 40s"},
		{`sum(up{instance="host1"} offset 1m)`, 0, "has no value"}, // of the rack, not of the app
		{`sum(calls_total offset 1m)`, 0, "the metrics of node host3 are missing"},
		{`vector(1) or label_replace(vector(2), "a", "b", "", "")`, 0, "has 2 values instead of one"},
		{`0 / 0`, 0, "is NaN"},
		{`1 / 0`, 0, "is +Inf"},
		{`sum(`, 0, "cannot be answered"},
	} {
		got, err := s.Parts().Metrics.Value(t.Context(), "shop", c.query)
		if got != c.want || (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) {
			t.Errorf("%s: %v, %v", c.query, got, err)
		}
	}
	const cause = "has no value of the last 40s; metrics of service web: status 500"
	if _, err := s.Parts().Metrics.Value(t.Context(), "yard", `max(jobs_waiting{instance="host1"})`); err == nil || !strings.HasSuffix(err.Error(), cause) {
		t.Errorf("%v, want %q", err, cause)
	}
	// PromQL only advises to call this counter calls_total.
	if got, err := s.Parts().Metrics.Value(t.Context(), "mill", `sum(rate(calls{instance="host1"}[5m] offset 1m))`); got != 2 || err != nil {
		t.Errorf("%v, %v", got, err)
	}
}

// TestWhyTellsLoadTargetAndNeed: for each target, slipway why says what the load is now, what a copy is to have, and how
// many copies that needs, or why this is not known.
func TestWhyTellsLoadTargetAndNeed(t *testing.T) {
	f, loads := newFixture(t), map[api.ProcessID]api.Load{"web1": {CPU: 120, Memory: 100 * api.MiB}, "web2": {CPU: 90, Memory: 100 * api.MiB}}
	f.run(api.ServiceSpec{Name: "web", Scale: api.Scale{
		Min: 2, Max: 4, Ask: api.Amount{CPU: 100, Memory: 128 * api.MiB},
		Targets: &api.ScaleTargets{CPU: 70, Memory: 90, Queries: &[]api.ScaleQuery{{Query: "vector(500)", Value: 10}, {Query: "sum(", Value: 1},
			{Query: "vector(2.495e131)", Value: 15}, {Query: "vector(-3)", Value: 15}}},
	}}, "n1", "n2")
	s := control.New(control.Config{
		Store: f, Callers: &caller{name: "ann"}, Agents: metricNodes{}, Scheduler: server.Planner{}, Rand: func() uint64 { return f.View().Index() },
		Now: func() time.Time { return now }, Loads: func() map[api.ProcessID]api.Load { return loads },
	})
	told := func() (texts []string) {
		why, err := s.GetWhy(t.Context(), &pb.ObjectRequest{App: "shop", Id: "web"})
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range why.Causes {
			if strings.HasPrefix(c.Text, "follows") || strings.HasPrefix(c.Text, "loses") {
				texts = append(texts, c.Text)
			}
		}
		return texts
	}
	want := []string{
		"follows its CPU, which is 210m; a copy is to have 70m, so it needs 3 of at most 4",
		"follows its memory, which is 200 MiB; a copy is to have 115.2 MiB, so it needs 2 of at most 4",
		"follows vector(500), which is 500; a copy is to have 10, so it needs 50, but its maximum is 4",
		"loses no copy, because sum( is not known: the query cannot be answered: 1:5: parse error: unclosed left parenthesis",
		"follows vector(2.495e131), which is 2.495e+131; a copy is to have 15, so it needs more than its maximum of 4",
		"loses no copy, because vector(-3) is not known: it is -3, and a load is not below 0",
	}
	if got := told(); !slices.Equal(got, want) {
		t.Errorf("%s", strings.Join(got, "\n"))
	}
	delete(loads, "web2")
	if got := told(); got[0] != "loses no copy, because its CPU is not known: process web2 was not measured yet" {
		t.Errorf("%s", strings.Join(got, "\n"))
	}
}

// TestTimeOfRequests: the queries for the target of a latency lead to the time and the rate of a service, and to 0 if it
// gets no requests. Those that routers refuse do not count.
func TestTimeOfRequests(t *testing.T) {
	f, nodes := newFixture(t), metricNodes{}
	for _, id := range []api.NodeID{"n1", "n2", "n3"} {
		store, err := history.Open(t.TempDir(), slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		nodes[id] = store
		for i := range 5 {
			of := func(name string, more ...string) string {
				return history.Key(append([]string{"__name__", name, "instance", string(id), "app", "shop", "service", "web"}, more...)...)
			}
			err := store.Add(now.Add(time.Duration(i-4)*history.Every), []history.Sample{
				{Labels: of("slipway_router_requests_total", "code", "200"), Value: float64(30 * i)},
				{Labels: of("slipway_router_requests_total", "code", "429"), Value: float64(400 * i)},
				{Labels: of("slipway_router_refused_total"), Value: float64(400 * i)},
				{Labels: of("slipway_router_request_seconds_bucket", "le", "0.1"), Value: 0},
				{Labels: of("slipway_router_request_seconds_bucket", "le", "0.3"), Value: float64(30 * i)},
				{Labels: of("slipway_router_request_seconds_bucket", "le", "+Inf"), Value: float64(30 * i)},
			})
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	s := control.New(control.Config{Store: f, Callers: &caller{name: "ann"}, Agents: nodes, Now: func() time.Time { return now }})
	for query, want := range map[string]float64{
		steps.LatencyQuery("web"): 290, steps.RateQuery("web"): 6, steps.LatencyQuery("worker"): 0, steps.RateQuery("worker"): 0,
	} {
		if got, err := s.Parts().Metrics.Value(t.Context(), "shop", query); math.Abs(got-want) > 0.01 || err != nil {
			t.Errorf("%s: %v, %v, want %v", query, got, err, want)
		}
	}
}

// damagedNodes answer as their history says, but one series has a chunk that a restart of version 0.2.0 has damaged.
type damagedNodes struct{ metricNodes }

// OpenStream implements control.Agents.
func (n damagedNodes) OpenStream(ctx context.Context, node api.NodeID, open *pb.Open) (control.Stream, error) {
	// The values 0, 1, 2 and so on, from an hour before now, with a restart after the fifth.
	chunk, err := hex.DecodeString("0014809ee6a5c2680000000000000000914e8ffc00000000000013ff80000000000005ffec0010000000000001000700" +
		"0c00000000000000400080000000000017ffb00040000000000005ffec00180000000000017ffb00180000000000005f" +
		"fd400640000000000017ff1001a0000000000005ffbc006c0000000000017fe7001c0000000000005ff9400740000000" +
		"000017fe3001e0000000000005ff6c007c0000000000017fd900100000000000005ff5c00420000000000017fcf00110" +
		"000000000005ff340046000000000000")
	if err != nil {
		return nil, err
	}
	bad := []history.Series{{Labels: []string{"__name__", "jobs", "app", "shop", "queue", "mail"}, Chunk: chunk}}
	stream, err := n.metricNodes.OpenStream(ctx, node, open)
	if err != nil {
		return nil, err
	}
	frames := append(frameList{{Kind: &pb.Frame_Answer{Answer: pb.Marshal(bad)}}}, *stream.(*frameList)...)
	return &frames, nil
}

// TestDamagedSeries: a damaged series costs a query only itself. The answer says so, and the rack does not act on it.
func TestDamagedSeries(t *testing.T) {
	f, nodes := newFixture(t), metricNodes{}
	for _, id := range []api.NodeID{"n1", "n2", "n3"} {
		store, err := history.Open(t.TempDir(), slog.New(slog.DiscardHandler))
		if err == nil {
			err = store.Add(now, []history.Sample{{Labels: history.Key("__name__", "jobs", "app", "shop", "instance", string(id)), Value: 15}})
		}
		if err != nil {
			t.Fatal(err)
		}
		nodes[id] = store
	}
	s := control.New(control.Config{Store: f, Callers: &caller{name: "ann"}, Agents: damagedNodes{nodes}, Now: func() time.Time { return now }})
	const query, told = "sum(max_over_time(jobs[2h]))", "damaged series are left out of the hour from "
	answer, err := ask(t, s, "shop", api.MetricsQuery{Query: query, To: now})
	if err != nil || len(answer.Series) != 1 || answer.Series[0].Points[0].Value != 45 ||
		len(answer.Warnings) != 1 || !strings.Contains(answer.Warnings[0], told) {
		t.Errorf("%+v, %v", answer, err)
	}
	if value, err := s.Parts().Metrics.Value(t.Context(), "shop", query); err == nil || !strings.Contains(err.Error(), told) {
		t.Errorf("the rack acts on %g, %v", value, err)
	}
}
