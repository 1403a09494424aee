package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/raftstore/state"
)

// TestWorkEnds starts deployments, rollbacks, restarts, drains and reboots, alone and together. Each must end, or name
// a blocker that is true and that a person can remove. Meanwhile the app can still deploy and run its timer.
func TestWorkEnds(t *testing.T) {
	first, count := uint64(1), need.Size[uint64](12, 1000)
	if *seed != 0 {
		first, count = *seed, *tries
	}
	for s := first; s < first+count; s++ {
		r := newBusyRack(s)
		done := r.work()
		if len(r.w.broken) == 0 {
			continue
		}
		trace := ""
		if count == 1 {
			trace = r.w.Trace()
		}
		t.Errorf("seed %d: %s\n%v on %+v\n%s", s, r.w.broken[0], done, r.traits, trace)
	}
}

// work does up to four things, each a moment or a few minutes after the one before. It returns their names.
func (r *busyRack) work() (done []string) {
	var draining *drain
	for range 1 + r.w.pick(4) {
		if len(r.w.broken) > 0 {
			return done
		}
		action := []string{"deploy", "deploy", "bad deploy", "rollback", "restart", "drain", "drain"}[r.w.pick(7)]
		switch {
		case action == "drain" && draining == nil:
			draining = r.beginDrain()
		case action == "bad deploy":
			r.deploy(r.build(Behaviour{Boot: time.Second, Crash: 200 * time.Millisecond, ExitDelay: time.Millisecond}), false)
		case action == "rollback" && len(r.served) > 1:
			r.deploy(r.again(r.served[len(r.served)-2]), true)
		case action == "restart":
			r.restart()
		default:
			action = "deploy"
			r.deploy(r.build(good), false)
		}
		done = append(done, action)
		r.run([]time.Duration{time.Second, 5 * time.Second, 30 * time.Second, 4 * time.Minute}[r.w.pick(4)])
	}
	r.awaitDeployments()
	if draining != nil {
		r.finishDrain(draining)
	}
	r.awaitAfterHook()
	r.awaitConvergence()
	return done
}

func (r *busyRack) restart() {
	for _, spec := range r.services() {
		r.must(state.RestartService{Key: api.ServiceKey{App: busyApp, Service: spec.Name}})
	}
}

// awaitConvergence waits until every service has its copies, all from the live release and the last restart, and no
// other copy is left.
func (r *busyRack) awaitConvergence() {
	var missing []string
	converged := func() bool {
		missing = nil
		for _, spec := range r.services() {
			if !r.hasItsCopies(&spec) {
				missing = append(missing, string(spec.Name))
			}
		}
		return len(missing) == 0
	}
	if !r.runUntil(3*longGrace, converged) {
		r.w.fail("%s never get their copies", strings.Join(missing, " and "))
	}
}

func (r *busyRack) hasItsCopies(spec *api.ServiceSpec) bool {
	v, key := r.view(), api.ServiceKey{App: busyApp, Service: spec.Name}
	svc, _ := v.Service(key)
	copies := slices.DeleteFunc(slices.Collect(v.LiveOf(key)), func(q *api.Process) bool { return q.Kind != api.KindService })
	want := spec.Scale.Count
	if spec.Agent {
		want = len(r.w.nodes)
	}
	return len(copies) == want && !slices.ContainsFunc(copies, func(q *api.Process) bool {
		return !v.SameProcesses(q.Release, r.liveRelease().ID, q.Service) || q.Created.Before(svc.RestartAt) ||
			!q.Ready && q.Observed.Health != api.HealthUnhealthy
	})
}
