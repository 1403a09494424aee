package control_test

import (
	"log/slog"
	"testing"
	"time"

	"slipway/api"
	"slipway/internal/history"
	"slipway/raftstore/state"
	"slipway/server/control"
)

// TestMetricsOfAnEarlierApp: a token for an app gets neither the values nor the labels of one that had its name before.
// Nor do the queries of its manifest.
func TestMetricsOfAnEarlierApp(t *testing.T) {
	f := newFixture(t)
	f.Must(state.CreateApp{App: api.App{Name: "reports"}})
	f.Must(state.PutToken{Token: state.Token{ID: "next", Name: "next", Role: api.RoleViewer, Apps: []api.AppName{"reports"}, Hash: []byte("x")}})
	store, err := history.Open(t.TempDir(), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	sample := func(customer string, value float64) history.Sample {
		return history.Sample{Labels: history.Key("__name__", "orders", "app", "reports", "customer", customer), Value: value}
	}
	if err := store.Add(now.Add(-time.Second), []history.Sample{sample("old", 100), sample("both", 10)}); err != nil {
		t.Fatal(err)
	}
	later := now.Add(time.Second)
	if err := store.Add(later, []history.Sample{sample("both", 1)}); err != nil {
		t.Fatal(err)
	}
	serverFor := func(c *caller) *control.Server {
		return control.New(control.Config{Store: f, Callers: c, Agents: metricNodes{"n1": store}, Now: func() time.Time { return later }})
	}
	const sum = `sum(sum_over_time(orders[1h]))`
	f.Must(state.SetNodeStatus{Node: "n2", Status: api.NodeDown})
	f.Must(state.SetNodeStatus{Node: "n3", Status: api.NodeDown})
	for _, c := range []struct {
		who    caller
		sum    float64
		series int
	}{{caller{admin: true}, 111, 2}, {caller{name: "next", apps: []api.AppName{"reports"}}, 1, 1}} {
		s := serverFor(&c.who)
		if got, err := ask(t, s, "", api.MetricsQuery{Query: sum, To: later}); err != nil || len(got.Series) != 1 || got.Series[0].Points[0].Value != c.sum {
			t.Errorf("%+v gets %+v, %v; want %v", c.who, got, err, c.sum)
		}
		if got, err := ask(t, s, "", api.MetricsQuery{Query: "orders", Names: true, From: now.Add(-time.Minute), To: later}); err != nil || len(got.Series) != c.series {
			t.Errorf("%+v gets the series %+v, %v; want %d", c.who, got.Series, err, c.series)
		}
	}
	if got, err := serverFor(&caller{}).Parts().Metrics.Value(t.Context(), "reports", sum); err != nil || got != 1 {
		t.Errorf("a query of the manifest gets %v, %v", got, err)
	}
}
