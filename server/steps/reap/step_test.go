package reap

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/steps"
)

var t0 = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// rack is a state with an app whose active release is R1.
type rack struct {
	*statetest.Rack
	t    *testing.T
	keep steps.ReleaseLimits
}

func newRack(t *testing.T) *rack {
	w := &rack{Rack: statetest.NewWith(t, statetest.Options{Now: t0}), t: t}
	w.apply(state.CreateApp{App: api.App{Name: "shop"}})
	w.apply(state.RegisterNode{Node: api.Node{ID: "n1", Name: "n1", Capacity: api.Amount{CPU: 4000, Memory: api.GiB}}})
	w.deploy("R1")
	return w
}

// apply applies a command with a request ID, whose outcome the state keeps until it is reaped.
func (w *rack) apply(c state.Command) {
	w.t.Helper()
	request := api.RequestID(fmt.Sprint("q", w.View().Index()+1))
	if r := w.Apply(state.Entry{At: w.Now, Command: c, Request: request}); r.Err != nil || len(r.Dropped) > 0 {
		w.t.Fatalf("%s: %v %q", c.Type(), r.Err, r.Dropped)
	}
}

func (w *rack) deploy(release api.ReleaseID) {
	w.apply(state.CreateRelease{Release: api.Release{ID: release, App: "shop", Services: []api.ServiceSpec{{Name: "web"}}}})
	d := api.Deployment{ID: api.DeploymentID("D" + release), App: "shop", Release: release}
	w.apply(state.CreateDeployment{Deployment: d})
	d.Status = api.DeploySucceeded
	w.apply(state.UpdateDeployment{Deployment: d})
}

// ended adds a process that has ended. If ran is false, it never started.
func (w *rack) ended(id string, slot int, ran bool) {
	p := api.ProcessID(id)
	w.apply(state.CreateProcess{Process: api.Process{ID: p, App: "shop", Service: "web", Kind: api.KindService, Release: "R1", Slot: slot}})
	w.apply(state.ApplyPlan{Assign: []api.Assign{{Process: p, Node: "n1"}}})
	o := api.ProcessStatus{State: api.StateFailed, Finished: w.Now}
	if ran {
		o.Started = w.Now
	}
	w.apply(state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{p: o}))
}

// step applies the decisions of the step, and checks that it soon has nothing more to do.
func (w *rack) step() {
	w.t.Helper()
	for i := range 3 {
		cmds, wake := Step(w.View(), state.Everything(), steps.Input{Now: w.Now, Releases: w.keep})
		if i == 2 && len(cmds) > 0 {
			w.t.Fatalf("it does not come to rest: %+v", cmds)
		}
		if wake.IsZero() {
			w.t.Fatal("it never looks again")
		}
		for _, c := range cmds {
			w.Try(c)
		}
	}
}

func (w *rack) processes() int {
	n := 0
	for range w.View().Processes() {
		n++
	}
	return n
}

func TestOldProcessesGo(t *testing.T) {
	w := newRack(t)
	w.ended("ran", 1, true) // records where the volumes are
	for i := range 30 {
		w.Now = w.Now.Add(time.Second)
		w.ended(fmt.Sprintf("p%02d", i), 1, false)
	}
	w.step()
	if n := w.processes(); n != 31 {
		t.Errorf("%d processes of a new deployment are kept, want all 31", n)
	}
	w.Now = w.Now.Add(RecentAge)
	w.step()
	if n := w.processes(); n != EndedPerService+1 {
		t.Errorf("%d processes are kept, want %d", n, EndedPerService+1)
	}
	for _, id := range []api.ProcessID{"ran", "p29"} {
		if _, ok := w.View().Process(id); !ok {
			t.Errorf("process %s is gone", id)
		}
	}
}

// TestACopyThatHasJustEndedIsKept: this holds for a copy that has served, even if many newer ones have ended before it.
func TestACopyThatHasJustEndedIsKept(t *testing.T) {
	w := newRack(t)
	w.apply(state.CreateProcess{Process: api.Process{ID: "old", App: "shop", Service: "web", Kind: api.KindService,
		Release: "R1", Slot: 1}})
	w.apply(state.ApplyPlan{Assign: []api.Assign{{Process: "old", Node: "n1"}}})
	status := api.ProcessStatus{State: api.StateRunning, Health: api.HealthHealthy, Started: w.Now, Healthy: w.Now}
	w.apply(state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{"old": status}))
	w.Now = w.Now.Add(24 * time.Hour)
	w.deploy("R2")
	for i := range EndedPerService {
		w.ended(fmt.Sprintf("p%02d", i), 2, true)
	}
	status.State, status.Finished = api.StateFailed, w.Now
	w.apply(state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{"old": status}))
	w.step()
	if _, ok := w.View().Process("old"); !ok {
		t.Error("the copy is gone as soon as it has ended")
	}
	w.Now = w.Now.Add(justEnded)
	w.step()
	if _, ok := w.View().Process("old"); ok {
		t.Error("the copy is still kept a minute after its end")
	}
}

// TestSlotsThatAreWantedKeepTheirHistory: the last processes of each wanted slot are kept, however many other slots
// fail, because the back-off of the slot is computed from them.
func TestSlotsThatAreWantedKeepTheirHistory(t *testing.T) {
	w := newRack(t)
	w.apply(state.SetWant{Key: api.ServiceKey{App: "shop", Service: "web"}, Want: []api.Want{{Release: "R1", Count: 30}}})
	for i := range 30 * 5 {
		w.Now = w.Now.Add(time.Second)
		w.ended(fmt.Sprintf("p%03d", i), 1+i%30, true)
	}
	w.Now = w.Now.Add(RecentAge)
	w.step()
	if n := w.processes(); n != 30*EndedPerSlot {
		t.Errorf("%d processes are kept, want %d", n, 30*EndedPerSlot)
	}
}

// TestReleasesGoInBatches: a pass over one app removes its old releases after each tenth new one, and nothing in between.
func TestReleasesGoInBatches(t *testing.T) {
	w := newRack(t)
	changed := state.Changes{Apps: map[api.AppName]bool{"shop": true}}
	removed := map[int]int{} // releases, by the number of the newest one
	for i := range ReleasesPerApp + 2*releaseBatch {
		w.apply(state.CreateRelease{Release: api.Release{ID: api.ReleaseID(fmt.Sprintf("S%03d", i)), App: "shop"}})
		cmds, _ := Step(w.View(), changed, steps.Input{Now: w.Now})
		for _, c := range cmds {
			removed[i+2] = len(c.(state.Reap).Releases)
			w.apply(c)
		}
	}
	// R1 is active, and the newest hundred stay.
	want := map[int]int{ReleasesPerApp + releaseBatch - 1: releaseBatch - 2, ReleasesPerApp + 2*releaseBatch - 1: releaseBatch}
	if !maps.Equal(removed, want) {
		t.Errorf("removed %v, want %v", removed, want)
	}
}

func TestOperatorsSayWhichReleasesAreKept(t *testing.T) {
	for keep, want := range map[steps.ReleaseLimits]int{
		{}: 11, {Count: 5}: 5, {Age: 6*day + time.Hour}: 7, {Count: 5, Age: 6 * day}: 5, {Age: time.Hour}: ReleasesMin,
	} {
		w := newRack(t)
		for i := range 10 {
			w.Now = w.Now.Add(day)
			w.deploy(api.ReleaseID(fmt.Sprint("S", i)))
		}
		w.keep = keep
		w.step()
		kept := 0
		for range w.View().Releases("shop") {
			kept++
		}
		if kept != want {
			t.Errorf("%+v: %d releases are kept, want %d", keep, kept, want)
		}
	}
}

func TestOldRecordsGo(t *testing.T) {
	w := newRack(t)
	for i := range ReleasesPerApp + 10 {
		w.Now = w.Now.Add(time.Minute)
		w.deploy(api.ReleaseID(fmt.Sprintf("S%03d", i)))
	}
	w.apply(state.CreateProcess{Process: api.Process{ID: "one-off", App: "shop", Service: "web", Kind: api.KindRun, Release: "R1"}})
	w.step()
	releases, deployments, requests := 0, 0, 0
	for range w.View().Releases("shop") {
		releases++
	}
	for range w.View().Deployments("shop") {
		deployments++
	}
	for _, at := range w.View().Requests() {
		if requests++; w.Now.Sub(at) >= RequestAge {
			t.Errorf("a request of %s is kept", w.Now.Sub(at))
		}
	}
	if _, ok := w.View().Release("R1"); !ok || releases != ReleasesPerApp+1 {
		t.Errorf("%d releases are kept, want the newest %d and R1, which runs", releases, ReleasesPerApp)
	}
	if deployments != DeploymentsPerApp || requests == 0 {
		t.Errorf("%d deployments and %d requests are kept", deployments, requests)
	}
}

func TestADeletedAppGoesWhenNothingLives(t *testing.T) {
	w := newRack(t)
	w.apply(state.CreateProcess{Process: api.Process{ID: "p1", App: "shop", Service: "web", Kind: api.KindRun, Release: "R1"}})
	w.apply(state.ApplyPlan{Assign: []api.Assign{{Process: "p1", Node: "n1"}}})
	w.apply(state.DeleteApp{App: "shop"})
	w.step()
	if p, ok := w.View().Process("p1"); !ok || p.Desired == api.DesiredRun {
		t.Fatalf("process %+v, want one that is to stop", p)
	}
	w.apply(state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{"p1": {State: api.StateExited}}))
	w.step()
	if _, ok := w.View().App("shop"); ok || w.processes() != 0 {
		t.Errorf("the app is still there, with %d processes", w.processes())
	}
}

// TestReleasesOfKeptCopiesStay: if later releases keep the copies of a release, that release stays, however old it is.
// It stays even if the last of these copies has crashed and its replacement has not started.
func TestReleasesOfKeptCopiesStay(t *testing.T) {
	w := newRack(t)
	w.apply(state.SetWant{Key: api.ServiceKey{App: "shop", Service: "web"}, Want: []api.Want{{Release: "R1", Count: 1}}})
	for i := range ReleasesPerApp + 5 {
		w.Now = w.Now.Add(time.Minute)
		w.deploy(api.ReleaseID(fmt.Sprint("R", i+2)))
	}
	w.step()
	if _, ok := w.View().Release("R1"); !ok {
		t.Error("the release that is wanted is gone")
	}
	if _, ok := w.View().Release("R2"); ok {
		t.Error("an old release that nobody needs is still there")
	}
}
