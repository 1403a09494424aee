package unplaced

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/pools"
	"slipway/internal/waiting"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/steps"
)

type rack struct {
	*statetest.Rack
	t     *testing.T
	in    steps.Input
	watch Watch
}

func newRack(t *testing.T) *rack {
	r := &rack{t: t, in: steps.Input{Now: time.Unix(1e9, 0)}}
	r.Rack = statetest.NewWith(t, statetest.Options{Clock: func() time.Time { return r.in.Now }})
	r.Must(state.CreateApp{App: api.App{Name: "shop"}},
		state.RegisterNode{Node: api.Node{ID: "n1", Name: "n1", Capacity: api.Amount{CPU: 4000, Memory: api.GiB}}})
	return r
}

// build adds a build for which the scheduler has found no room. Its process has the same ID.
func (r *rack) build(id api.BuildID) {
	p := api.Process{ID: api.ProcessID(id), App: "shop", Service: "build", Kind: api.KindBuild, Build: id}
	r.Must(state.CreateBuild{Build: api.Build{ID: id, App: "shop"}}, state.CreateProcess{Process: p},
		state.StartBuild{Build: id, Process: p.ID}, state.ApplyPlan{Pending: map[api.ProcessID]string{p.ID: "no room"}})
}

// waits runs the step before and after some time passes, and checks whether a build still waits then.
func (r *rack) waits(id api.ProcessID, d time.Duration, want bool) {
	r.t.Helper()
	for _, passes := range []time.Duration{0, d} {
		r.in.Now = r.in.Now.Add(passes)
		cmds, _ := r.watch.Step(r.View(), state.Everything(), r.in)
		r.Must(cmds...)
	}
	if p, _ := r.View().Process(id); p.Live() != want {
		r.t.Fatalf("after %s more: %+v", d, p)
	}
}

func TestABuildWaitsItsTurn(t *testing.T) {
	r := newRack(t)
	r.build("B1")
	r.build("B2")
	r.Must(state.ApplyPlan{Assign: []api.Assign{{Process: "B1", Node: "n1"}}})
	r.waits("B2", 2*time.Hour, true)
	r.waits("B1", 0, true)
	r.Must(state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{"B1": {State: api.StateExited}}))
	r.waits("B2", waiting.RebootMax-time.Second, true)
	r.waits("B2", time.Second, false)
	b, _ := r.View().Build("B2")
	if b.Status != api.BuildFailed || b.Cancelled || !strings.Contains(b.Failure, "no room") {
		t.Errorf("%+v", b)
	}
}

func TestABuildWaitsForTheRoomOfAnOldCopy(t *testing.T) {
	r := newRack(t)
	key := api.ServiceKey{App: "shop", Service: "worker"}
	r.Must(state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Services: []api.ServiceSpec{{Name: "worker"}}}},
		state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}},
		state.SetWant{Key: key, Want: []api.Want{{Release: "R1", Count: 1}}},
		state.ApplyPlan{Place: []api.Group{{Key: key, Release: "R1", Copies: []api.Copy{{ID: "old", Slot: 1, Node: "n1"}}}}},
		state.StopProcess{Process: "old", Cause: api.StopDeployment})
	r.build("B1")
	r.waits("B1", 15*time.Minute, true)
	r.Must(state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{"old": {State: api.StateExited}}))
	r.waits("B1", waiting.RebootMax, false)
}

func TestABuildWaitsWhileAPoolCanGrow(t *testing.T) {
	for _, most := range []int{1, 2} {
		r := newRack(t)
		growth := &pools.Growth{Max: most, Provider: pools.Command, Program: "/bin/grow", Idle: time.Hour}
		r.Must(state.SetGrowth{Pool: api.DefaultPool, Growth: growth})
		r.build("B1")
		r.waits("B1", waiting.GrowthMax-time.Second, most > 1)
		r.waits("B1", time.Second, false)
	}
}

func TestTheOldestBuildsGiveWay(t *testing.T) {
	r := newRack(t)
	for i := range BuildsMax + 1 {
		r.build(api.BuildID(fmt.Sprint("B", i)))
		r.waits("B0", time.Second, i < BuildsMax)
	}
	r.waits("B1", 0, true)
}
