package console

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/internal/requests"
	"slipway/internal/requests/reports"
)

// TestHealthyOnlyIfVisitorsAreServed spoils one thing at a time about an app that is healthy.
func TestHealthyOnlyIfVisitorsAreServed(t *testing.T) {
	ail := func(v *vitals, kind api.TroubleKind, object, state string) {
		v.wrong.All = []api.Trouble{{App: "shop", Kind: kind, Object: object, State: state, Summary: "the summary"}}
	}
	for want, spoil := range map[string]func(v *vitals){
		"ok Healthy: 10 requests/s":                  func(*vitals) {},
		"ok Healthy: 12 requests in the last 5 min":  func(v *vitals) { v.traffic.total = 12 },
		"ok Running: no requests in the last 5 min":  func(v *vitals) { v.traffic.total = 0 },
		"ok Running: checking requests":              func(v *vitals) { v.traffic.pending = true },
		"off No recent responses: 18 requests open":  func(v *vitals) { v.traffic.open = 18 },
		"ok Running: no public service":              func(v *vitals) { v.services[0].URL = "" },
		"off Status unknown: request statistics":     func(v *vitals) { v.traffic.incomplete = true },
		"off Status unknown: the rack has not":       func(v *vitals) { v.app.Status = "unknown" },
		"bad 20% of requests are failing: 600 of 3,": func(v *vitals) { v.traffic.failed = 600 },
		"warn 2% of requests are failing":            func(v *vitals) { v.traffic.failed = 60 },
		"warn 50% of requests are failing: 1 of 2":   func(v *vitals) { v.traffic = traffic{total: 2, failed: 1} },
		"bad 10% of requests are failing":            func(v *vitals) { v.app.Status, v.traffic.failed = "updating", 300 },
		"warn Needs attention: the":                  func(v *vitals) { ail(v, api.TroubleRequests, "web", "failing") },
		"warn Not ready: web has no ready copy":      func(v *vitals) { v.services[0].Ready = 0 },
		"bad Needs attention: the summary":           func(v *vitals) { ail(v, api.TroubleDatabase, "db", "down") },
		"warn Needs attention: the summary":          func(v *vitals) { ail(v, api.TroubleBackup, "db", "failed") },
		"warn Paused":                                func(v *vitals) { v.app.Pauses = &api.Pauses{{}} },
		"off Sleeping":                               func(v *vitals) { v.services[0].Count, v.services[0].Max = 0, 1 },
		"off Not serving: web is scaled to 0":        func(v *vitals) { v.services[0].Count = 0 },
		"off Stopped":                                func(v *vitals) { v.app.Status = "stopped" },
		"off Not deployed":                           func(v *vitals) { v.app.Status = "created" },
		"bad Deployment failed":                      func(v *vitals) { v.app.Status = "failed" },
		"go Deploying":                               func(v *vitals) { v.app.Status = "updating" },
		"warn Rolling back":                          func(v *vitals) { v.app.Status = "rolling-back" },
		"bad Some requests are failing: the summary": func(v *vitals) {
			ail(v, api.TroubleRequests, "web", "failing")
			v.wrong.All[0].Urgent = true
		},
		"bad Down: web has no ready copy": func(v *vitals) {
			v.services[0].Ready = 0
			ail(v, api.TroubleService, "web", api.TroubleDown)
		},
	} {
		v := vitals{wrong: &wrong{}, traffic: traffic{span: quietSpan, total: 3000},
			services: []api.ServiceInfo{{Name: "web", URL: "https://shop.test", Count: 2, Ready: 2}}}
		v.app.AppInfo = api.AppInfo{Name: "shop", Status: "running", Release: "R1"}
		spoil(&v)
		v.app = v.wrong.states(v.app.AppInfo)[0]
		h := v.health()
		if got := h.Tone + " " + h.Headline + ": " + h.Detail; !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestWhichRequestsCountAsFailed(t *testing.T) {
	for want, route := range map[uint64]reports.Route{
		6:  {Requests: 100, AppErrors: 1, RouterErrors: 2, Shed: 3, ClientErrors: 40, Unanswered: 10},
		90: {Requests: 100, Unanswered: 90},
	} {
		if got := trafficOf(&reports.Report{Routes: []reports.Route{route}}); got.failed != want || got.incomplete {
			t.Errorf("%+v gives %+v, want %d failed", route, got, want)
		}
	}
	if !trafficOf(&reports.Report{Warnings: []string{"a node did not respond"}}).incomplete {
		t.Error("statistics without one node count as complete")
	}
}

// spansRack has different request counts for each span, by result, and requests in flight.
type spansRack struct {
	reports.Rack
	counts map[time.Duration]map[string]float64
	open   float64
}

func (r spansRack) Metrics(_ context.Context, _ api.AppName, q api.MetricsQuery) (a api.MetricsAnswer, err error) {
	if strings.Contains(q.Query, "in_flight") {
		a.Series = []api.MetricsSeries{{Points: []api.MetricsPoint{{At: q.To, Value: r.open}}}}
	}
	for span, counts := range r.counts {
		if strings.Contains(q.Query, requests.CountMetric) && strings.Contains(q.Query, fmt.Sprint("[", span.Milliseconds())) {
			a.Series = routeSeries(q, "GET /", "result", counts)
		}
	}
	return a, nil
}

func TestTheLatestRequestsDecide(t *testing.T) {
	type results = map[string]float64
	for name, c := range map[string]struct {
		recent, quiet results
		want          traffic
	}{
		"a new failure": {results{"app_error": 6}, results{"ok": 3000, "app_error": 6}, traffic{span: recentSpan, total: 6, failed: 6}},
		"a recovery":    {results{"ok": 60}, results{"ok": 70, "app_error": 30}, traffic{span: recentSpan, total: 60}},
		"few visitors":  {results{"ok": 1}, results{"ok": 2, "app_error": 2}, traffic{span: quietSpan, total: 4, failed: 2}},
		"all hang":      {nil, results{"ok": 5}, traffic{span: quietSpan, total: 5, open: 18}},
	} {
		rack := spansRack{counts: map[time.Duration]results{recentSpan: c.recent, quietSpan: c.quiet}, open: 18}
		if got, err := readTraffic(t.Context(), rack, "shop", time.Now()); got != c.want || err != nil {
			t.Errorf("%s: %+v, %v; want %+v", name, got, err, c.want)
		}
	}
}

func TestEveryTabSaysHowTheAppIsDoing(t *testing.T) {
	s := newSite(t)
	s.rack.troubles = []api.Trouble{}
	for _, tab := range append([]entry{{}}, tabs...) {
		s.has(t, strings.TrimSuffix("apps/shop/"+tab.Tab, "/"), `class="app-name">shop<`, "!Healthy",
			`<span class="is bad">40% of requests are failing`, `<i class="bad"></i>shop <small>failing`)
	}
	s.has(t, "apps/blog/logs", `<span class="is ok">Healthy`, `<i class="ok"></i>blog</a>`)
	s.rack.noMetrics = true
	s.has(t, "apps/blog/logs", "!Healthy", "Status unknown", `<i class="off"></i>blog</a>`)
}

// TestTheHeaderAboveLogsIsUpdated: its events have no ID, which would replace the position in the log.
func TestTheHeaderAboveLogsIsUpdated(t *testing.T) {
	s := newSite(t)
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URL+Path+"apps/shop/logs", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Accept", "text/event-stream")
	answer, err := s.client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	before := ""
	for lines := bufio.NewScanner(answer.Body); lines.Scan(); before = lines.Text() {
		if strings.Contains(lines.Text(), `"part":"health"`) {
			if before != "event: part" || !strings.Contains(lines.Text(), "are failing") {
				t.Errorf("the event is:\n%s\n%s", before, lines.Text())
			}
			return
		}
	}
	t.Error("the stream ended without the header")
}
