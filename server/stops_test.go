package server

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
	"slipway/server/steps/stepstest"
	"slipway/server/steps/stops"
)

// TestWhatTheGateGrants lets several mechanisms ask for stops in the same pass. A wish is a cause and a slot.
func TestWhatTheGateGrants(t *testing.T) {
	const half = "web=4 bounds=50/100"
	for name, c := range map[string]struct{ release, harm, wishes, granted string }{
		"successors start first":          {"web=2", "", "restart 1, deployment 2", ""},
		"causes share the allowance":      {half, "", "drain 1, restart 2, deployment 3", "drain 1, restart 2"},
		"required stops use it up":        {half, "", "eviction 1, requested 2, drain 3", "eviction 1, requested 2"},
		"required stops never wait":       {"web=1", "", "eviction 1", "eviction 1"},
		"a stop counts once":              {half, "", "drain 1, restart 1, drain 2", "drain 1, restart 1, drain 2"},
		"the manifest allows a gap":       {"web=1 bounds=0/100", "", "restart 1", "restart 1"},
		"a singleton stops first":         {"web=1 singleton", "", "deployment 1", "deployment 1"},
		"the last one that serves stays":  {half, "fail 1, fail 2, fail 3", "drain 4, drain 1", "drain 1"},
		"a busy copy serves":              {half, "busy 1, fail 2, fail 3", "drain 4", "drain 4"},
		"failing copies can be repaired":  {"web=2", "fail 1, fail 2", "restart 1, restart 2", "restart 1, restart 2"},
		"hung copies take turns":          {"web=4", "hang 1, hang 2", "liveness 1, liveness 2", "liveness 1"},
		"a quarter at a time":             {"web=8", "hang 1, hang 2, hang 3", "liveness 1, liveness 2, liveness 3", "liveness 1, liveness 2"},
		"a drain takes the turn":          {half, "hang 2", "drain 1, liveness 2", "drain 1"},
		"a turn uses the allowance":       {half, "hang 1", "liveness 1, drain 2, drain 3", "liveness 1, drain 2"},
		"a stable service is rebalanced":  {"web=2", "", "rebalancing 1", "rebalancing 1"},
		"not while a copy fails":          {"web=2", "fail 2", "rebalancing 1", ""},
		"not while another copy is going": {"web=3", "", "eviction 2, rebalancing 1", "eviction 2"},
	} {
		t.Run(name, func(t *testing.T) {
			r := playStory(t, "node n1; release v1 "+c.release+"; promote v1; run 1m")
			for _, harm := range commaList(c.harm) {
				kind, q := copyNamed(t, r, harm)
				reportCheck(t, r, q, kind)
			}
			gate := stops.NewGate(r.State.View(), steps.Input{Now: r.Now()})
			granted := slices.DeleteFunc(commaList(c.wishes), func(text string) bool {
				return len(gate.Grant([]state.Command{wishOf(t, r, text)})) == 0
			})
			if got := strings.Join(granted, ", "); got != c.granted {
				t.Errorf("granted %q, want %q", got, c.granted)
			}
		})
	}
}

// TestAFailedCheckDoesNotEndTheLastCopy: an old copy fails its check for six seconds, while its successor needs 50.
func TestAFailedCheckDoesNotEndTheLastCopy(t *testing.T) {
	const slow = " behave=(boot=50s)"
	for name, change := range map[string]string{
		"a restart":                   "restart web",
		"a deployment":                "release v2 web=1" + slow + "; promote v2",
		"a restart in a deployment":   "release v2 web=1" + slow + "; promote v2; run 2s; restart web",
		"a restart of a kept service": "release v2 web=1 same=(web)" + slow + "; promote v2; run 5s; restart web",
		"a drain":                     "node n2; drain n1",
	} {
		t.Run(name, func(t *testing.T) {
			r := playStory(t, "node n1; release v1 web=1 same=(web)"+slow+"; promote v1; run 2m")
			_, old := copyNamed(t, r, "copy 1")
			playOn(t, r, change+"; run 10s")
			successors := liveCopies(r)
			reportCheck(t, r, old, "fail")
			playOn(t, r, "run 6s")
			reportCheck(t, r, old, "recover")
			playOn(t, r, "run 5s")
			if q, _ := r.State.View().Process(old.ID); !q.Ready || !slices.Equal(liveCopies(r), successors) {
				t.Errorf("the old copy is %s (%s), and the copies went from %s to %s", q.Desired, q.Reason, successors, liveCopies(r))
			}
			playOn(t, r, "run 1m")
			if q, _ := r.State.View().Process(old.ID); len(liveCopies(r)) != 1 || q.Live() || q.Observed.StopCause == api.NotStopped {
				t.Errorf("in the end %s are live, and the old copy has the cause %q", liveCopies(r), q.Observed.StopCause)
			}
		})
	}
}

// TestAHungCopyWaitsForADeployment: half of the copies are out for a deployment, and the others hang under the load.
func TestAHungCopyWaitsForADeployment(t *testing.T) {
	const spec = " web=4 bounds=50/100 behave=(boot=50s)"
	r := playStory(t, "node n1; release v1"+spec+"; promote v1; run 2m; release v2"+spec+"; promote v2; run 10s")
	v := r.State.View()
	for q := range v.LiveOf(shopWeb) {
		if q.Ready {
			reportCheck(t, r, q, "hang")
			gate := stops.NewGate(r.State.View(), steps.Input{Now: r.Now()})
			stop := state.StopProcess{Process: q.ID, Cause: api.StopLiveness}
			if len(gate.Grant([]state.Command{stop})) > 0 || !gate.Wake.After(r.Now()) {
				t.Errorf("the copy may stop, or is never looked at again (%s)", gate.Wake)
			}
			return
		}
	}
	t.Fatal("no old copy serves")
}

func playStory(t *testing.T, story string) *stepstest.Rack {
	r := stepstest.New(new(Decider).Decide)
	playOn(t, r, story)
	return r
}

func playOn(t *testing.T, r *stepstest.Rack, story string) {
	t.Helper()
	for line := range strings.SplitSeq(story, "; ") {
		cmd, args, err := datadriven.ParseLine(line)
		if err != nil {
			t.Fatal(err)
		}
		t.Log(r.Play(t, &datadriven.TestData{Cmd: cmd, CmdArgs: args}))
	}
}

func commaList(text string) []string {
	if text == "" {
		return nil
	}
	return strings.Split(text, ", ")
}

// copyNamed returns the first word of a text, and the copy in the slot that follows it.
func copyNamed(t *testing.T, r *stepstest.Rack, text string) (string, *api.Process) {
	t.Helper()
	word, number, _ := strings.Cut(text, " ")
	for q := range r.State.View().LiveOf(shopWeb) {
		if strconv.Itoa(q.Slot) == number {
			return word, q
		}
	}
	t.Fatalf("no copy for %q", text)
	return "", nil
}

func wishOf(t *testing.T, r *stepstest.Rack, text string) state.Command {
	t.Helper()
	word, q := copyNamed(t, r, text)
	var cause api.StopCause
	if err := cause.UnmarshalText([]byte(word)); err != nil || cause == api.NotStopped {
		t.Fatalf("%q is no cause", word)
	}
	switch cause {
	case api.StopRebalancing:
		return state.DisplaceCopies{Processes: []api.ProcessID{q.ID}, Cause: cause}
	case api.StopDeployment, api.StopEviction:
		return state.ApplyPlan{Stop: []api.Stop{{Process: q.ID, Cause: cause}}}
	}
	return state.StopProcess{Process: q.ID, Cause: cause}
}

// reportCheck lets a copy fail its health check, time out on it, fail its liveness check, or recover.
func reportCheck(t *testing.T, r *stepstest.Rack, q *api.Process, kind string) {
	t.Helper()
	o := q.Observed
	o.Health, o.Probe = api.HealthUnhealthy, &api.ProbeResult{Kind: "health", Status: 500, At: r.Now()}
	cmds := []state.Command{state.SetReady{Unready: []api.ProcessID{q.ID}}}
	switch kind {
	case "busy":
		o.Probe.Status, o.Probe.Took = 0, time.Minute
	case "hang":
		o.Probe.Kind = api.ProbeLiveness
	case "recover":
		o.Health, o.Probe, cmds = api.HealthHealthy, nil, nil
	}
	for _, cmd := range append(cmds, state.Reporting(q.Node, map[api.ProcessID]api.ProcessStatus{q.ID: o})) {
		if err := r.Apply(cmd); err != nil {
			t.Fatal(err)
		}
	}
}

func liveCopies(r *stepstest.Rack) (ids []api.ProcessID) {
	for q := range r.State.View().LiveOf(shopWeb) {
		ids = append(ids, q.ID)
	}
	return ids
}

// TestADrainMovesAServiceThatTheNextReleaseRemoves: the service still serves while that release is starting.
func TestADrainMovesAServiceThatTheNextReleaseRemoves(t *testing.T) {
	r := playStory(t, "node n1; release v1 web=1; promote v1; run 1m; node n2; "+
		"release v2 api=1 behave=(boot=4m); promote v2; run 1s; drain n1; run 15s")
	copies := slices.Collect(r.State.View().LiveOf(shopWeb))
	if len(copies) != 1 || copies[0].Node != "n2" || !copies[0].Ready {
		t.Errorf("the copies are %s, want one that is ready on n2", liveCopies(r))
	}
}

// TestAStoppedHookHasNotSucceeded: its program exits with 0 when it gets its stop signal.
func TestAStoppedHookHasNotSucceeded(t *testing.T) {
	r := playStory(t, "node n1; release v1 web=1 hooks behave=(task=5m); promote v1; run 10s")
	hook := slices.Collect(r.State.View().LiveOf(shopWeb))[0]
	ended := hook.Observed
	ended.State, ended.Finished = api.StateExited, r.Now()
	for _, cmd := range []state.Command{
		state.StopProcess{Process: hook.ID, Cause: api.StopShutdown, Reason: "the drain has reached its deadline"},
		state.Reporting(hook.Node, map[api.ProcessID]api.ProcessStatus{hook.ID: ended}),
	} {
		if err := r.Apply(cmd); err != nil {
			t.Fatal(err)
		}
	}
	playOn(t, r, "run 1m")
	d := slices.Collect(r.State.View().Deployments("shop"))[0]
	if d.Failure == nil || !strings.Contains(d.Failure.Reason, "was stopped before its end: the drain") {
		t.Errorf("the deployment is %s: %+v", d.Status, d.Failure)
	}
}
