package server

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps/stepstest"
)

// TestTheServingReleaseIsRepaired plays stories, and counts the ready copies of web by the number of their release.
func TestTheServingReleaseIsRepaired(t *testing.T) {
	const stuck = " behave=(never); promote v2; "
	for name, c := range map[string]struct {
		first, then string
		ready       map[int]int
	}{
		"crashes":              {"web=2", "web=2" + stuck + "crash; crash; crash", map[int]int{1: 2}},
		"a failed check":       {"web=2", "web=2" + stuck + "sicken; recover", map[int]int{1: 2}},
		"a reboot":             {"web=2", "web=2" + stuck + "reboot n1", map[int]int{1: 2}},
		"scaled up":            {"web=2", "web=2" + stuck + "scale web=5", map[int]int{1: 5}},
		"scaled down and up":   {"web=3", "web=3" + stuck + "scale web=1; scale web=3", map[int]int{1: 3}},
		"a larger new count":   {"web=2", "web=5" + stuck + "crash", map[int]int{1: 2}},
		"a small surge":        {"web=4", "web=4 bounds=75/125" + stuck + "crash; scale web=8", map[int]int{1: 8}},
		"no surge":             {"web=4", "web=4 bounds=50/100" + stuck + "crash; sicken; recover", map[int]int{1: 2}},
		"one on each node":     {"web=1 agent", "web=1 agent" + stuck + "crash", map[int]int{1: 1}},
		"a full node":          {"web=4 mem=900", "web=4 mem=900" + stuck + "crash; crash; sicken; recover", map[int]int{1: 3}},
		"a long hook":          {"web=2", "web=2 hooks behave=(task=1h); promote v2; scale web=4; crash", map[int]int{1: 4}},
		"about to be removed":  {"web=2", "web2=1" + stuck + "scale web=4; crash", map[int]int{1: 4}},
		"a slow start ends":    {"web=2", "web=2 behave=(boot=12s); promote v2; crash; run 5s", map[int]int{2: 2}},
		"a fix on a full node": {"web=1 mem=3000", "web=1 mem=3000; sicken; promote v2", map[int]int{2: 1}},
		"a superseded release": {"web=2", "web=2 worker=40; promote v2; release v3 web=2 behave=(never); promote v3; node n2; crash",
			map[int]int{2: 2}},
	} {
		t.Run(name, func(t *testing.T) {
			r := stepstest.New(new(Decider).Decide)
			story, told := "node n1; release v1 "+c.first+"; promote v1; release v2 "+c.then, ""
			for line := range strings.SplitSeq(story, "; ") {
				told += playOrHarm(t, r, line) + playOrHarm(t, r, "run 5s")
			}
			v, ready := r.State.View(), map[int]int{}
			for p := range v.LiveOf(shopWeb) {
				if release, _ := v.Release(p.Release); p.Ready {
					ready[release.Number]++
				}
			}
			if !maps.Equal(ready, c.ready) || strings.Contains(told, "BROKEN") || strings.Contains(told, "ROLLING-BACK") {
				t.Errorf("ready copies by release: %v, want %v\n%s", ready, c.ready, told)
			}
		})
	}
}

var shopWeb = api.ServiceKey{App: "shop", Service: "web"}

// playOrHarm plays a command of stepstest, or lets all copies of web that have served crash, sicken, time out on
// their check, or recover.
func playOrHarm(t *testing.T, r *stepstest.Rack, line string) string {
	t.Helper()
	change, harms := map[string]func(*api.ProcessStatus){
		"crash":  func(o *api.ProcessStatus) { o.State, o.ExitCode, o.Finished = api.StateExited, 1, r.Now() },
		"sicken": func(o *api.ProcessStatus) { o.Health = api.HealthUnhealthy },
		"overload": func(o *api.ProcessStatus) {
			o.Health = api.HealthUnhealthy
			o.Probe = &api.ProbeResult{Kind: "health", Took: 4 * time.Second}
		},
		"recover": func(o *api.ProcessStatus) { o.Health = api.HealthHealthy },
	}[line]
	if !harms {
		cmd, args, err := datadriven.ParseLine(line)
		if err != nil {
			t.Fatal(err)
		}
		return r.Play(t, &datadriven.TestData{Cmd: cmd, CmdArgs: args})
	}
	for p := range r.State.View().LiveOf(shopWeb) {
		if p.ReadyAt.IsZero() {
			continue
		}
		o := p.Observed
		change(&o)
		if err := r.Apply(state.Reporting(p.Node, map[api.ProcessID]api.ProcessStatus{p.ID: o})); err != nil {
			t.Fatal(err)
		}
	}
	return line + "\n"
}
