package console

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/internal/requests"
	"slipway/internal/requests/reports"
)

const (
	// The requests of the last recentSpan decide an app's health. With fewer than recentEnough, those of quietSpan do.
	recentSpan, recentEnough, quietSpan = time.Minute, 5, 5 * time.Minute
	// trafficPatience is how long a stream waits for these statistics. Every page of an app needs them.
	trafficPatience = 2 * time.Second
	// An app is not healthy if errorsNotable of its requests fail. It is red from errorsSevere, given failuresSevere.
	errorsNotable, errorsSevere, failuresSevere = 0.01, 0.05, 5
)

// health is how an app is doing for its visitors, as its header says it.
type health struct {
	Tone             string
	Headline, Detail string
	// Word replaces the app's state in the menu; "" keeps that state.
	Word string
}

// traffic counts an app's requests within a span.
type traffic struct {
	span          time.Duration
	total, failed uint64
	shed          uint64 // of failed; the tables of routes list these apart from errors
	// open counts the requests in flight, but only if none has finished within recentSpan.
	open int
	// pending means that the page's stream will bring the counts, and incomplete that some or all are missing.
	pending, incomplete bool
}

// trafficOf adds up the routes of a report.
func trafficOf(r *reports.Report) traffic {
	t := traffic{span: r.To.Sub(r.From), incomplete: len(r.Warnings) > 0}
	var unanswered uint64
	for _, route := range r.Routes {
		t.total += route.Requests
		t.failed += route.Errors() + route.Shed
		t.shed += route.Shed
		unanswered += route.Unanswered
	}
	if 2*unanswered > t.total { // a few are normal, for example with long polling
		t.failed += unanswered
	}
	return t
}

func (t traffic) errorRate() float64 { return float64(t.failed) / float64(max(t.total, 1)) }

// rate describes the request rate in a unit that keeps the number readable.
func (t traffic) rate() string {
	if perSecond := float64(t.total) / t.span.Seconds(); perSecond >= 1 {
		return number(perSecond) + " requests/s"
	}
	return count(int(t.total), "request") + " in the last " + age(t.span)
}

// vitals is everything that decides an app's health.
type vitals struct {
	app      appState
	services []api.ServiceInfo
	wrong    *wrong
	traffic  traffic
}

// inactive has the health of apps that are not expected to serve, by their status.
var inactive = map[string]health{
	"created":  {Tone: "off", Headline: "Not deployed"},
	"building": {Tone: "go", Headline: "Building", Detail: "no release is live yet"},
	"failed":   {Tone: "bad", Headline: "Deployment failed", Detail: "no release is live"},
	"stopped":  {Tone: "off", Headline: "Stopped"},
	"renaming": {Tone: "go", Headline: "Renaming"},
	"deleting": {Tone: "bad", Headline: "Deleting"},
}

// health returns the first description that applies, from the worst for visitors to the best.
func (v *vitals) health() health {
	for _, check := range []func() (health, bool){v.idle, v.outage, v.failing, v.unsettled} {
		if h, applies := check(); applies {
			return h
		}
	}
	return v.serving()
}

// public returns the services that visitors can reach.
func (v *vitals) public() []api.ServiceInfo {
	return slices.DeleteFunc(slices.Clone(v.services), func(s api.ServiceInfo) bool { return s.URL == "" })
}

// idle applies to an app that is not expected to serve.
func (v *vitals) idle() (health, bool) {
	h, ok := inactive[v.app.Status]
	if ok && v.app.Trouble != nil {
		h.Tone, h.Detail = tone(v.app.State), v.app.Trouble.Summary
	}
	if !ok && v.app.Status == "updating" && v.app.Release == "" {
		return health{Tone: "go", Headline: "Deploying", Detail: "no release is live yet"}, true
	}
	return h, ok
}

// outage applies if the requests for a public service cannot reach a copy.
func (v *vitals) outage() (health, bool) {
	for _, s := range v.public() {
		if s.Count == 0 || s.Ready > 0 {
			continue
		}
		detail := fmt.Sprintf("%s has no ready copy", s.Name)
		switch {
		case v.wrong.Of(api.TroubleService, string(s.Name)) != "":
			return health{"bad", "Down", detail, "down"}, true
		case v.app.Status == "updating":
			return health{Tone: "go", Headline: "Deploying", Detail: detail}, true
		}
		return health{"warn", "Not ready", detail, "not ready"}, true
	}
	if len(v.app.Pauses.All()) > 0 {
		return health{"warn", "Paused", "requests wait or get the maintenance page", "paused"}, true
	}
	return health{}, false
}

// failing applies if visitors get errors.
func (v *vitals) failing() (health, bool) {
	t := v.traffic
	known := slices.IndexFunc(v.wrong.All, func(t api.Trouble) bool { return t.Kind == api.TroubleRequests && t.Urgent })
	if t.errorRate() < errorsNotable {
		if known < 0 {
			return health{}, false
		}
		return health{"bad", "Some requests are failing", v.wrong.All[known].Summary, "failing"}, true
	}
	h := health{"warn", requests.Percent(t.errorRate()) + " of requests are failing",
		fmt.Sprintf("%s of %s in the last %s", many(t.failed), many(t.total), age(t.span)), "failing"}
	if t.shed > 0 {
		h.Detail += ", including " + many(t.shed) + " shed under overload"
	}
	if known >= 0 || tone(v.app.State) == "bad" || t.errorRate() >= errorsSevere && t.failed >= failuresSevere {
		h.Tone = "bad"
	}
	return h, true
}

// unsettled applies to an app that has some other trouble, or is changing its release.
func (v *vitals) unsettled() (health, bool) {
	switch a := &v.app; {
	case a.State == "updating":
		return health{Tone: "go", Headline: "Deploying"}, true
	case a.State == "rolling-back":
		return health{Tone: "warn", Headline: "Rolling back"}, true
	case a.Trouble != nil:
		return health{Tone: tone(a.State), Headline: "Needs attention", Detail: a.Trouble.Summary}, true
	case a.State != "running":
		return unknown("the rack has not reported the app's troubles"), true
	}
	return health{}, false
}

// serving describes a running app that has no trouble. Only complete statistics can show that it is healthy.
func (v *vitals) serving() health {
	public, t := v.public(), v.traffic
	awake := slices.ContainsFunc(public, func(s api.ServiceInfo) bool { return s.Count > 0 })
	off := slices.IndexFunc(public, func(s api.ServiceInfo) bool { return s.Count == 0 && s.Max == 0 })
	switch {
	case len(public) == 0:
		return health{Tone: "ok", Headline: "Running", Detail: "no public service"}
	case !awake && off >= 0:
		return health{Tone: "off", Headline: "Not serving", Detail: fmt.Sprintf("%s is scaled to 0", public[off].Name)}
	case !awake:
		return health{Tone: "off", Headline: "Sleeping", Detail: "the next request starts a copy"}
	case t.pending:
		return health{Tone: "ok", Headline: "Running", Detail: "checking requests…"}
	case t.incomplete:
		return unknown("request statistics are unavailable or incomplete")
	case t.open > 0: // they may hang, or be streams
		return health{Tone: "off", Headline: "No recent responses",
			Detail: count(t.open, "request") + " open, and none finished in the last " + age(recentSpan)}
	case t.total == 0:
		return health{Tone: "ok", Headline: "Running", Detail: "no requests in the last " + age(t.span)}
	}
	return health{Tone: "ok", Headline: "Healthy", Detail: t.rate()}
}

func unknown(why string) health { return health{Tone: "off", Headline: "Status unknown", Detail: why} }

// health returns the health of the app in the path. It does not fail, because the page is useful without it.
func (l *call) health() health {
	app, err1 := l.rack.App(l, l.app())
	services, err2 := l.rack.Services(l, l.app())
	w, err3 := l.wrong(l.app())
	if err := firstError(err1, err2, err3); err != nil {
		return unknown(err.Error())
	}
	v := vitals{app: w.states(app)[0], services: services, wrong: w}
	if _, idle := v.idle(); !idle && len(v.public()) > 0 {
		v.traffic = l.traffic()
	}
	return v.health()
}

// traffic reads the app's recent requests.
func (l *call) traffic() traffic {
	t, err := slowlyInto(l, &l.slowTraffic, trafficPatience, "", func(ctx context.Context) (traffic, error) {
		return readTraffic(ctx, l.rack, l.app(), l.now)
	})
	t.pending = errors.Is(err, errLate) && !l.patient()
	t.incomplete = t.incomplete || err != nil
	return t
}

// readTraffic prefers the most recent requests, so that earlier ones hide neither a new failure nor a recovery.
func readTraffic(ctx context.Context, rack reports.Rack, app api.AppName, now time.Time) (traffic, error) {
	within := func(span time.Duration) (traffic, error) {
		r := reports.Report{Query: reports.Query{App: app, From: now.Add(-span), To: now}}
		err := r.ReadRoutes(ctx, rack)
		return trafficOf(&r), err
	}
	recent, err := within(recentSpan)
	if err != nil || recent.total >= recentEnough {
		return recent, err
	}
	t, err := within(quietSpan)
	if err != nil || recent.total > 0 {
		return t, err
	}
	// A request that has only just begun is not waiting yet.
	query := fmt.Sprintf("sum(min_over_time(slipway_router_in_flight{app=%q}[30s]))", app)
	answer, err := rack.Metrics(ctx, app, api.MetricsQuery{Query: query, To: now})
	for _, s := range answer.Series {
		for _, p := range s.Points {
			t.open += int(p.Value)
		}
	}
	return t, err
}
