package troubles_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/internal/requests"
	"slipway/raftstore/state"
	"slipway/server/troubles"
)

const (
	webFails      = "requests/shop/web failing"
	checkoutFails = "requests/shop/web/POST /checkout failing"
)

// visited is a rack whose app gets requests.
type visited struct {
	*rack
	series []api.MetricsSeries
}

// results counts requests by result, and visits has those of one sample by route.
type (
	results map[requests.Result]float64
	visits  map[string]results
)

// checkouts has ten checkouts, of which some fail, beside a much busier route.
func checkouts(failed float64) visits {
	return visits{"POST /checkout": {requests.OK: 10 - failed, requests.AppError: failed}, "GET /": {requests.OK: 5000}}
}

// serve records the same sample every 15 seconds, and judges the routes as the leader does.
func (r *visited) serve(d time.Duration, sample visits) {
	for range d / (15 * time.Second) {
		r.skip(15 * time.Second)
		for route, counts := range sample {
			for result, n := range counts {
				r.series = append(r.series, api.MetricsSeries{
					Labels: map[string]string{"service": "web", "route": route, "result": result.String()},
					Points: []api.MetricsPoint{{At: r.Now(), Value: n}},
				})
			}
		}
		for len(r.series) > 0 && r.Now().Sub(r.series[0].Points[0].At) > troubles.RequestHistory {
			r.series = r.series[1:]
		}
		r.in.Failing = map[api.AppName][]troubles.FailingRoute{
			"shop": troubles.JudgeRequests(r.State.View(), "shop", r.series, r.in.Failing["shop"], r.Now()),
		}
	}
}

func (r *visited) release() { r.deploy(func(*api.Release) {}) }

func TestAReleaseThatBreaksARouteIsNamed(t *testing.T) {
	r := &visited{rack: running(t)}
	r.serve(5*time.Minute, checkouts(0))
	r.want()
	r.release()
	began := r.Now().Add(15 * time.Second)
	for _, d := range []time.Duration{45 * time.Second, 8 * time.Minute, troubles.RequestHistory} {
		r.serve(d, checkouts(2))
		got := r.want(checkoutFails)[0]
		r.says(got, "20% of POST /checkout requests are failing, starting with v2 (0% before)",
			"Only the timing points to this release", "roll back with: slipway rollback v1 -a shop")
		if u := got.Undo; u == nil || u.Number != 1 || u.Cancel {
			t.Errorf("undo is %+v, want a rollback to v1", u)
		}
		if got.Since.Sub(began).Abs() > time.Second {
			t.Errorf("since %s, want %s", got.Since, began)
		}
	}
	r.release()
	if got := r.want(checkoutFails)[0]; got.Advice != "" || got.Undo != nil {
		t.Errorf("after the next release: %+v", got)
	}
	r.serve(45*time.Second, checkouts(0))
	r.want()
}

func TestAReleaseIsBlamedOnlyForWhatItChanged(t *testing.T) {
	for name, c := range map[string]struct {
		before visits
		sound  time.Duration // after the release
		blame  string
		urgent bool
	}{
		"it failed before":    {before: checkouts(6)},
		"it fails much later": {before: checkouts(0), sound: 20 * time.Minute, urgent: true},
		"it worked at first":  {before: checkouts(0), sound: time.Minute, urgent: true},
		"it never worked":     {before: visits{"POST /checkout": {requests.ClientError: 4, requests.AppError: 6}}},
		"it only refused":     {before: visits{"POST /checkout": {requests.ClientError: 10}}},
		"it got worse":        {before: checkouts(1), blame: "with v2 (10% before)", urgent: true},
		"it is new":           {},
	} {
		r := &visited{rack: running(t)}
		r.serve(5*time.Minute, c.before)
		r.release()
		r.serve(c.sound, checkouts(0))
		r.serve(2*time.Minute, checkouts(6))
		got := r.want(checkoutFails)[0]
		r.says(got, "60% of POST /checkout requests are failing, starting "+c.blame)
		if (got.Advice == "") != (c.blame == "") || strings.Contains(got.Summary, "with v") != (c.blame != "") ||
			got.Urgent != c.urgent {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestHarmlessErrorsAreNoTrouble(t *testing.T) {
	for name, c := range map[string]struct {
		samples int
		results results
	}{
		"a scanner":                   {20, results{requests.ClientError: 900}},
		"one error":                   {1, results{requests.AppError: 1}},
		"a few errors":                {4, results{requests.AppError: 1}},
		"a short burst":               {2, results{requests.RouterError: 500}},
		"a low rate":                  {20, results{requests.OK: 990, requests.AppError: 10}},
		"load shedding":               {20, results{requests.OK: 100, requests.Shed: 100}},
		"long polls":                  {20, results{requests.OK: 60, requests.Unanswered: 40}},
		"polls that only clients end": {20, results{requests.Unanswered: 40}},
		"closed streams":              {20, results{requests.Cut: 100, requests.Abandoned: 100}},
	} {
		t.Run(name, func(t *testing.T) {
			r := &visited{rack: running(t)}
			for range c.samples {
				r.serve(15*time.Second, visits{"GET /": c.results})
				r.want()
			}
			r.serve(time.Minute, nil)
			r.want()
		})
	}
}

func TestFailuresOnAQuietSiteAddUpOverRoutes(t *testing.T) {
	r := &visited{rack: running(t)}
	for page := range 5 {
		r.serve(15*time.Second, visits{fmt.Sprint("GET /v", page): {requests.RouterError: 1}})
		r.serve(time.Minute, nil)
	}
	r.says(r.want(webFails)[0], "100% of requests to web are failing, starting at", "from the router: 5")
	r.serve(troubles.FailingWindow, nil)
	r.want()
}

func TestARouteThatHangsIsNamed(t *testing.T) {
	r := &visited{rack: running(t)}
	r.serve(5*time.Minute, checkouts(0))
	r.release()
	r.serve(2*time.Minute, visits{"POST /checkout": {requests.Unanswered: 10}, "GET /": {requests.OK: 5000}})
	r.says(r.want(checkoutFails)[0], "100% of POST /checkout requests are failing, starting with v2", "80 clients gave up")
}

func TestErrorsOfTheRouterSuggestNoRollback(t *testing.T) {
	r := &visited{rack: running(t)}
	r.serve(5*time.Minute, checkouts(0))
	r.release()
	r.serve(2*time.Minute, visits{"POST /checkout": {requests.RouterError: 10}})
	if got := r.want(checkoutFails)[0]; !got.Urgent || got.Advice != "" {
		t.Errorf("%+v", got)
	}
}

func TestAReleaseIsNotBlamedForAKnownCause(t *testing.T) {
	r := &visited{rack: running(t)}
	r.serve(5*time.Minute, checkouts(0))
	r.release()
	r.serve(2*time.Minute, checkouts(10))
	for p := range r.State.View().LiveOf(api.ServiceKey{App: "shop", Service: "web"}) {
		r.crash(p)
	}
	list := r.find()
	i := slices.IndexFunc(list, func(t api.Trouble) bool { return t.Kind == api.TroubleRequests })
	if got := list[i]; got.Cause == "" || got.Advice != "" || strings.Contains(got.Summary, "with v") {
		t.Errorf("%+v", list)
	}
}

func TestAServiceWithoutRoutesIsJudgedAsAWhole(t *testing.T) {
	r := &visited{rack: running(t)}
	r.serve(5*time.Minute, visits{requests.Unrecorded: {requests.OK: 100}})
	r.release()
	r.serve(time.Minute, visits{requests.Unrecorded: {requests.OK: 80, requests.AppError: 20}})
	r.says(r.want(webFails)[0], "20% of requests to web are failing, starting with v2")
}

// A message that the service has recovered would be false.
func TestAFailingServiceStaysATroubleWhenARouteIsNamed(t *testing.T) {
	r := &visited{rack: running(t)}
	r.serve(5*time.Minute, visits{"GET /": {requests.OK: 1}, "POST /checkout": {requests.OK: 1}})
	r.serve(45*time.Second, visits{"GET /": {requests.AppError: 1}, "POST /checkout": {requests.AppError: 1}})
	r.want(webFails)
	r.serve(time.Minute, visits{"POST /checkout": {requests.AppError: 1}})
	for _, got := range r.want(webFails, checkoutFails) {
		if silence := (api.Silence{Trouble: "requests/shop/web"}); !got.Urgent || !silence.Covers(&got) {
			t.Errorf("not urgent, or not silenced with its service: %+v", got)
		}
	}
}

func TestTheRightOneOfSeveralReleasesIsNamed(t *testing.T) {
	r := &visited{rack: running(t)}
	r.serve(5*time.Minute, checkouts(0))
	r.release()
	r.release() // no request tells them apart, so a rollback to v2 might not help
	r.serve(3*time.Minute, checkouts(10))
	got := r.want(checkoutFails)[0]
	r.says(got, "starting with v2")
	if got.Advice != "" {
		t.Errorf("advice: %s", got.Advice)
	}
	r.release()
	r.serve(time.Minute, checkouts(0))
	r.release()
	r.serve(time.Minute, checkouts(10))
	r.says(r.want(checkoutFails)[0], "100% of POST /checkout requests are failing, starting with v5 (0% before)", "rollback v4")
}

func TestFailuresAfterARollbackPointToTheMigration(t *testing.T) {
	r := &visited{rack: running(t)}
	r.serve(5*time.Minute, checkouts(0))
	a, _ := r.State.View().App("shop")
	old, _ := r.State.View().Release(a.Release)
	back := *old
	back.ID = "RBACK"
	migration := &api.PlannedMigration{App: "shop", Release: 18, Restorable: []api.ResourceName{"db"}}
	r.apply(state.CreateRelease{Release: back}, state.CreateDeployment{AtOnce: true, Deployment: api.Deployment{
		ID: "DBACK", App: "shop", Release: back.ID, Plan: &api.DeploymentPlan{From: old.ID, Migration: migration},
	}})
	r.do("run 40s")
	r.serve(45*time.Second, checkouts(2))
	r.says(r.want(checkoutFails)[0], "v18 ran a migration", "slipway backups restore db --before-release v18 -a shop")
}
