package raftstore

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"slipway/api"
	"slipway/raftstore/codec"
	"slipway/raftstore/state"
)

// TestOneDecisionThatIsTooLargeIsLeftOut: an entry that is too large for the log is rejected with a reason. The others
// in the same call are applied.
func TestOneDecisionThatIsTooLargeIsLeftOut(t *testing.T) {
	s := open(t, t.TempDir(), true)
	large := createApp("large")
	large.Command = state.CreateRelease{Release: api.Release{App: "before", Manifest: strings.Repeat("x", entryMax)}}
	results, err := s.ProposeEach(t.Context(), []state.Entry{createApp("before"), large, createApp("after")})
	if err != nil || results[0].Err != nil || results[2].Err != nil {
		t.Fatal(results, err)
	}
	if why := results[1].Err; !TooLarge(why) || !strings.Contains(why.Error(), `the release of app "before"`) {
		t.Errorf("the large one: %v", why)
	}
	if got := apps(s); !slices.Equal(got, []string{"after", "before"}) {
		t.Errorf("there are the apps %q", got)
	}
	if _, err := s.Propose(t.Context(), large); !TooLarge(err) {
		t.Errorf("the large one alone: %v", err)
	}
}

// TestAReportOfAnyLengthIsStored: a node can report many processes at once, however long the report is.
func TestAReportOfAnyLengthIsStored(t *testing.T) {
	s := open(t, t.TempDir(), true)
	g := api.Group{Key: api.ServiceKey{App: "shop", Service: "web"}, Release: "R1"}
	statuses := map[api.ProcessID]api.ProcessStatus{}
	for i := range 1000 {
		id := api.ProcessID(fmt.Sprint("p", i))
		g.Copies = append(g.Copies, api.Copy{ID: id, Slot: i + 1, Node: "n1"})
		statuses[id] = api.ProcessStatus{State: api.StateRunning, Message: strings.Repeat("m", 1000)}
	}
	results, err := s.ProposeEach(t.Context(), []state.Entry{
		{Command: state.RegisterNode{Node: api.Node{ID: "n1", Name: "one", Capacity: api.Amount{CPU: 1, Memory: 1}}}},
		{Command: state.CreateApp{App: api.App{Name: "shop"}}},
		{Command: state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Services: []api.ServiceSpec{{Name: "web"}}}}},
		{Command: state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}}},
		{Command: state.SetWant{Key: g.Key, Want: []api.Want{{Release: "R1", Count: 1000}}}},
		{Command: state.ApplyPlan{Place: []api.Group{g}}},
		{Command: state.Reporting("n1", statuses)},
	})
	if err != nil {
		t.Fatal(err)
	}
	for i, r := range results {
		if r.Err != nil || len(r.Dropped) > 0 {
			t.Errorf("command %d: %v %.200q", i, r.Err, r.Dropped)
		}
	}
	running := 0
	for p := range s.View().ProcessesOn("n1") {
		if p.Observed.State == api.StateRunning {
			running++
		}
	}
	if running != 1000 {
		t.Errorf("%d processes are known to run, want 1000", running)
	}
}

// TestHalvesHoldWhatTheWholeDid: a plan that is split as often as possible loses nothing and keeps its order, so that
// processes are still stopped before others are placed.
func TestHalvesHoldWhatTheWholeDid(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var plan state.ApplyPlan
		for i := range rapid.IntRange(0, 9).Draw(t, "stops") {
			plan.Stop = append(plan.Stop, api.Stop{Process: api.ProcessID(fmt.Sprint("s", i))})
		}
		for i := range rapid.IntRange(0, 9).Draw(t, "assigned") {
			plan.Assign = append(plan.Assign, api.Assign{Process: api.ProcessID(fmt.Sprint("a", i))})
		}
		plan.Pending = map[api.ProcessID]string{}
		for i := range rapid.IntRange(0, 9).Draw(t, "pending") {
			plan.Pending[api.ProcessID(fmt.Sprint("p", i))] = "no room"
		}
		var got []string
		var cut func(c state.Command)
		cut = func(c state.Command) {
			if a, b, ok := codec.Halves(c); ok {
				cut(a)
				cut(b)
				return
			}
			part := c.(state.ApplyPlan)
			if n := len(part.Stop) + len(part.Assign) + len(part.Pending); n > 1 {
				t.Fatalf("%d parts were left together: %+v", n, part)
			}
			for _, s := range part.Stop {
				got = append(got, string(s.Process))
			}
			for _, a := range part.Assign {
				got = append(got, string(a.Process))
			}
			for id := range part.Pending {
				got = append(got, string(id))
			}
		}
		cut(plan)
		var want []string
		for _, part := range []struct {
			name string
			n    int
		}{{"s", len(plan.Stop)}, {"a", len(plan.Assign)}, {"p", len(plan.Pending)}} {
			for i := range part.n {
				want = append(want, fmt.Sprint(part.name, i))
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("cut into %q, want %q", got, want)
		}
	})
}
