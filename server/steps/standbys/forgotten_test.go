package standbys

import (
	"fmt"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/steps"
)

var (
	noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	key  = api.ServiceKey{App: "shop", Service: "resource-db"}
)

// restored is a rack whose servers think that p1 on n1 is the primary, and p2 and p3 are the standbys 2 and 3.
type restored struct {
	*statetest.Rack
	t     *testing.T
	watch Watch
}

func newRestored(t *testing.T) *restored {
	r := &restored{Rack: statetest.NewWith(t, statetest.Options{Now: noon}), t: t}
	spec := api.ServiceSpec{
		Name: key.Service, Resource: "postgres", Singleton: true, Copies: 3, Scale: api.Scale{Count: 1}, Internal: true,
		Port: api.Port{Number: 5432, Scheme: api.SchemeTCP}, Volumes: []api.Volume{{Name: "data", Path: "/data"}},
	}
	r.Must(state.CreateApp{App: api.App{Name: "shop"}})
	for _, id := range []api.NodeID{"n1", "n2", "n3"} {
		r.Must(state.RegisterNode{Node: api.Node{ID: id, Name: string(id), Capacity: api.Amount{CPU: 4000, Memory: api.GiB}}})
	}
	r.Must(state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Services: []api.ServiceSpec{spec}}},
		state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}},
		state.SetWant{Key: key, Want: []api.Want{{Release: "R1", Count: 1}}},
		state.ApplyPlan{Place: []api.Group{{Key: key, Release: "R1", Copies: []api.Copy{{ID: "p1", Slot: 1, Node: "n1"}}}}})
	healthy := api.ProcessStatus{State: api.StateRunning, Started: noon, Health: api.HealthHealthy, Healthy: noon, Addr: "10.88.0.2"}
	r.report(1, healthy)
	for _, n := range []int32{2, 3} {
		r.Must(state.AddStandby{Database: r.database(), Node: api.NodeID(fmt.Sprint("n", n)), Suffix: fmt.Sprint(n)})
		r.Must(state.StartStandby{Database: r.database(), Standby: n, Process: api.ProcessID(fmt.Sprint("p", n)), Release: "R1"})
		r.report(n, healthy)
		r.Must(state.SetStandby{Database: r.database(), Standby: n, Status: api.StandbySync})
	}
	r.Must(state.ConfirmStandbys{Database: r.database()})
	return r
}

func (r *restored) record() *api.VolumeRecord { return r.View().VolumesOf(key)[0] }
func (r *restored) database() state.Database  { return state.DatabaseOf(r.record()) }

func (r *restored) report(n int32, status api.ProcessStatus) {
	r.t.Helper()
	r.Must(state.Reporting(api.NodeID(fmt.Sprint("n", n)),
		map[api.ProcessID]api.ProcessStatus{api.ProcessID(fmt.Sprint("p", n)): status}))
}

// run takes steps for a minute. Each process gives one answer to all orders; one without an answer cannot be reached.
func (r *restored) run(answers map[api.ProcessID]Answer) {
	r.t.Helper()
	for end, commands := r.Now.Add(time.Minute), 0; r.Now.Before(end); r.Now = r.Now.Add(100 * time.Millisecond) {
		next := r.watch.Step(r.View(), r.record(), steps.Input{Now: r.Now, IDs: api.NewIDs(r.View().Index()), Leader: noon})
		if next.Command != nil {
			r.Must(next.Command)
			if commands++; commands > 20 {
				r.t.Fatalf("the step does not come to rest: %+v", next.Command)
			}
		}
		for _, o := range next.Orders {
			a, reached := answers[o.Process.ID]
			if !reached {
				a.Problem = "no answer"
			}
			r.watch.Answered(o, a, r.Now)
		}
	}
}

func TestWhichCopyHasTheNewestData(t *testing.T) {
	const none, unknown = 0, -1
	leads := func(timeline uint64) Answer { return Answer{Obeys: true, Timeline: timeline} }
	led := func(timeline uint64) Answer {
		return Answer{Problem: "a primary", WasPrimary: true, Timeline: timeline}
	}
	follows := func(timeline uint64) Answer { return Answer{Problem: "newer roles", Newer: 99, Timeline: timeline} }
	demoted := Answer{Problem: api.ProblemForgotten, WasStandby: true, Timeline: 2}
	lose := func(r *restored) { r.Must(state.SetNodeStatus{Node: "n1", Status: api.NodeDown}) }
	alone := func(r *restored) { r.Must(state.DoubtStandbys{Database: r.database()}) }
	end := func(r *restored) {
		r.report(3, api.ProcessStatus{State: api.StateExited, ExitCode: api.ExitWasPrimary, Finished: noon,
			Lines: api.TextsOf([]string{"error: these data are those of a primary of timeline 2, which the servers have forgotten"})})
	}
	type answers = map[api.ProcessID]Answer
	for name, c := range map[string]struct {
		before  func(*restored)
		answers answers
		// want is the newest, or its negative if the rack must adopt it.
		want int32
	}{
		"the old primary follows the new one":     {nil, answers{"p1": demoted, "p2": led(2), "p3": follows(2)}, -2},
		"the old primary was away since":          {nil, answers{"p1": leads(1), "p2": led(2), "p3": follows(2)}, -2},
		"the old primary has gone on alone":       {alone, answers{"p1": leads(1), "p2": led(2), "p3": follows(2)}, 2},
		"a third copy is away":                    {nil, answers{"p1": demoted, "p2": led(2)}, 2},
		"the old primary is lost":                 {lose, answers{"p2": led(2), "p3": follows(2)}, 2},
		"the new primary has restarted":           {end, answers{"p1": demoted, "p2": follows(2)}, -3},
		"there were two failovers":                {nil, answers{"p1": demoted, "p2": led(2), "p3": led(3)}, -3},
		"the last of two primaries is away":       {nil, answers{"p1": demoted, "p2": led(2), "p3": follows(3)}, unknown},
		"the new primary is away":                 {nil, answers{"p1": demoted, "p3": follows(2)}, unknown},
		"only a standby knows of the new primary": {nil, answers{"p1": leads(1), "p3": follows(2)}, unknown},
		"the revisions have caught up":            {nil, answers{"p1": leads(1), "p3": {Timeline: 2}}, unknown},
		"both primaries are away":                 {lose, answers{"p3": follows(2)}, unknown},
		"the old primary has taken over again":    {nil, answers{"p1": leads(3), "p2": led(2), "p3": {}}, none},
		"a standby was promoted by hand":          {nil, answers{"p1": leads(1), "p2": led(0), "p3": {}}, none},
		"there was no switch":                     {nil, answers{"p1": leads(1), "p2": follows(1), "p3": follows(1)}, none},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRestored(t)
			if c.before != nil {
				c.before(r)
			}
			r.run(c.answers)
			got, f := int32(none), r.View().ForgottenOf(r.record())
			switch {
			case r.record().Current.Number != 1:
				got = -r.record().Current.Number
			case f != nil && f.Newest != nil:
				got = f.Newest.Number
			case f != nil:
				got = unknown
			}
			if got != c.want || f != nil && r.View().CopiesOf(r.record()).Safe {
				t.Errorf("the newest is %d, want %d: %+v, with %+v", got, c.want, r.record(), r.record().Replication)
			}
		})
	}
}

// TestAPromotionForgetsNothing: the other standby may tell of the new timeline before the new primary does.
func TestAPromotionForgetsNothing(t *testing.T) {
	r := newRestored(t)
	r.Must(state.SetNodeStatus{Node: "n1", Status: api.NodeDown})
	r.run(map[api.ProcessID]Answer{"p2": {Timeline: 1, Position: 9}})
	r.Must(state.PromoteStandby{Database: r.database(), Standby: 2, Fenced: []int32{2, 3}})
	r.run(map[api.ProcessID]Answer{"p3": {Timeline: 2}})
	if f := r.View().ForgottenOf(r.record()); f != nil {
		t.Errorf("after a failover, %s", f.Cause)
	}
}

// TestTheNewestPrimaryComesBackLate: the old one has restarted, and has had no clients since. So nothing is lost by the
// adoption, however long no standby has followed it.
func TestTheNewestPrimaryComesBackLate(t *testing.T) {
	r := newRestored(t)
	first, _ := r.View().Process("p1")
	healthy := first.Observed
	r.report(1, api.ProcessStatus{State: api.StateExited, Finished: noon})
	r.Must(state.ApplyPlan{Place: []api.Group{{Key: key, Release: "R1", Copies: []api.Copy{{ID: "p4", Slot: 1, Node: "n1"}}}}},
		state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{"p4": healthy}))
	answers := map[api.ProcessID]Answer{
		"p4": {Obeys: true, Timeline: 1},
		"p3": {Problem: "newer roles", Newer: 99, Timeline: 2},
	}
	r.run(answers)
	if old, _ := r.View().Process("p4"); !old.Held {
		t.Error("the old primary has clients")
	}
	answers["p2"] = Answer{Problem: "a primary", WasPrimary: true, Timeline: 2}
	r.run(answers)
	if got := r.record().Current.Number; got != 2 {
		t.Errorf("copy %d is the primary, want 2: %+v", got, r.record().Replication)
	}
}
