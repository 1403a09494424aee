package reap

import (
	"fmt"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// run starts a one-off or a hook, and returns a function that ends it.
func (w *rack) run(id string, hook api.Hook) (exit func(code int)) {
	w.Now = w.Now.Add(time.Second)
	p, started := api.ProcessID(id), w.Now
	w.apply(state.CreateProcess{Process: api.Process{ID: p, App: "shop", Service: "web", Kind: api.KindRun, Release: "R1", Run: &api.RunSpec{Hook: hook, Deployment: api.DeploymentID("D" + id)}}})
	w.apply(state.ApplyPlan{Assign: []api.Assign{{Process: p, Node: "n1"}}})
	return func(code int) {
		o := api.ProcessStatus{State: api.StateExited, ExitCode: code, Started: started, Finished: w.Now}
		w.apply(state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{p: o}))
	}
}

func (w *rack) has(id api.ProcessID) bool {
	_, ok := w.View().Process(id)
	return ok
}

// TestResultsOfRunsStay: the result of a one-off is there for a week, whatever is deployed, crashes or succeeds.
func TestResultsOfRunsStay(t *testing.T) {
	w := newRack(t)
	long := w.run("long", "")
	w.run("failed", "")(7)
	for i := range RunsPerService + 50 {
		w.run(fmt.Sprintf("r%03d", i), "")(0)
	}
	long(0)
	for i := range 2 * EndedPerService {
		w.Now = w.Now.Add(time.Second)
		w.ended(fmt.Sprintf("p%02d", i), 1, true)
	}
	w.deploy("R2")
	w.Now = w.Now.Add(RunAge - time.Hour)
	w.step()
	if p, ok := w.View().Process("failed"); !ok || p.Observed.ExitCode != 7 || !w.has("long") || w.has("r000") {
		t.Errorf("the run that failed: %+v; the first to start and last to end: %v; the oldest: %v", p, w.has("long"), w.has("r000"))
	}
	if n, want := w.processes(), 1+RunsPerService+EndedPerService; n != want {
		t.Errorf("%d processes are kept, want %d", n, want)
	}
	w.Now = w.Now.Add(2 * time.Hour)
	w.step()
	if n, want := w.processes(), 1+2*EndedPerService; n != want {
		t.Errorf("after a week, %d processes are kept, want %d", n, want)
	}
}

// TestRunsThatFailAreBounded: a script that fails in a loop does not fill the state.
func TestRunsThatFailAreBounded(t *testing.T) {
	w := newRack(t)
	for i := range RunsPerService + 50 {
		w.run(fmt.Sprintf("r%03d", i), "")(1)
	}
	if w.step(); w.processes() != RunsPerService {
		t.Errorf("%d processes are kept", w.processes())
	}
}

// TestRunsPushOutNoCopy: the last copy that ran records where the volumes are, however many one-offs and hooks follow.
func TestRunsPushOutNoCopy(t *testing.T) {
	for _, hook := range []api.Hook{"", api.HookBefore} {
		w := newRack(t)
		w.ended("ran", 1, true)
		for i := range 2 * EndedPerService {
			w.run(fmt.Sprintf("r%03d", i), hook)(0)
		}
		w.Now = w.Now.Add(2 * RunAge)
		if w.step(); !w.has("ran") {
			t.Errorf("after runs with the hook %q, the copy is gone", hook)
		}
	}
}
