package control_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"slipway/api"
	"slipway/internal/history"
	"slipway/internal/requests"
	"slipway/internal/requests/reports"
	"slipway/server/control"
)

// reportRack lets a report query a server's metrics.
type reportRack struct {
	reports.Rack
	t      *testing.T
	server *control.Server
}

func (r reportRack) Metrics(_ context.Context, app api.AppName, q api.MetricsQuery) (api.MetricsAnswer, error) {
	return ask(r.t, r.server, string(app), q)
}

// TestRoutesAreSummedForThoseWhoMaySeeThem has a node with statistics, an older one without, and one that is silent.
func TestRoutesAreSummedForThoseWhoMaySeeThem(t *testing.T) {
	nodes := metricNodes{}
	for _, id := range []api.NodeID{"n1", "n2"} {
		var err error
		if nodes[id], err = history.Open(t.TempDir(), slog.New(slog.DiscardHandler)); err != nil {
			t.Fatal(err)
		}
	}
	labels := history.Key("__name__", requests.CountMetric, "app", "shop", "route", "GET /", "result", "app_error")
	for hour := -8; hour <= 0; hour++ {
		if err := nodes["n1"].Add(now.Add(time.Duration(hour)*time.Hour), []history.Sample{{Labels: labels, Value: 2}}); err != nil {
			t.Fatal(err)
		}
	}
	read := func(c *caller) reports.Report {
		s := control.New(control.Config{Store: newFixture(t), Callers: c, Agents: nodes, Now: func() time.Time { return now }})
		r := reports.Report{Query: reports.Query{App: "shop", From: now.Add(-7 * time.Hour), To: now}}
		if err := r.ReadRoutes(t.Context(), reportRack{t: t, server: s}); err != nil {
			t.Fatal(err)
		}
		return r
	}
	if r := read(&caller{}); len(r.Routes) != 1 || r.Routes[0].AppErrors != 14 || len(r.Warnings) != 1 {
		t.Errorf("%+v", r)
	}
	if r := read(&caller{apps: []api.AppName{"blog"}}); len(r.Routes) != 0 {
		t.Errorf("a token for another app sees %+v", r)
	}
}
