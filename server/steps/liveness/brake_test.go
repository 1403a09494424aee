package liveness

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/steps"
)

// cut is when a machine stops answering, and when it is back, in seconds. Zero means never.
type cut struct{ from, to float64 }

func at(seconds float64) time.Time { return t0.Add(time.Duration(seconds * float64(time.Second))) }

// downs plays five minutes, and returns which nodes were marked as down, and in which second.
func downs(st *statetest.Rack, cuts []cut, reached map[api.NodeID]bool) string {
	in := steps.Input{
		Leader: t0, Heartbeats: map[api.NodeID]time.Time{}, Unanswered: map[api.NodeID]time.Time{}, Reached: reached,
	}
	var out []string
	for second := 0.0; second < 300; second += 0.25 {
		st.Now = at(second)
		in.Now = st.Now
		for i, c := range cuts {
			n := api.Node{ID: api.NodeID(fmt.Sprint("n", i+1)), Name: "node", Capacity: api.Amount{CPU: 1, Memory: 1}}
			switch {
			case c.from == 0 || second <= c.from || c.to > 0 && second >= c.to:
				in.Heartbeats[n.ID], in.Unanswered[n.ID] = in.Now, time.Time{}
				st.Must(state.RegisterNode{Node: n})
			case second >= c.from+2: // as package dispatch does
				in.Unanswered[n.ID] = at(c.from)
			}
		}
		cmds, _ := Step(st.View(), in)
		for _, c := range cmds {
			if events := st.Try(c).Events; slices.ContainsFunc(events, isDown) {
				out = append(out, fmt.Sprint(events[0].Object, "@", int(second)))
			}
		}
	}
	return strings.Join(out, " ")
}

func isDown(e api.Event) bool { return e.Type == "node.down" }

func TestWhenANodeIsDown(t *testing.T) {
	for name, c := range map[string]struct {
		cuts    []cut
		reached map[api.NodeID]bool
		want    string
	}{
		"one of three":           {cuts: []cut{{from: 50}, {}, {}}, want: "n1@55"},
		"one of two":             {cuts: []cut{{from: 50}, {}}, want: "n1@55"},
		"a short cut":            {cuts: []cut{{50, 55}, {}, {}}},
		"others reach it":        {cuts: []cut{{from: 50}, {}, {}}, reached: map[api.NodeID]bool{"n1": true}},
		"the only node":          {cuts: []cut{{from: 50}}},
		"all, one after another": {cuts: []cut{{from: 50}, {from: 51}, {from: 52}}},
		"two of three":           {cuts: []cut{{from: 50}, {from: 52}, {}}, want: "n1@173 n2@175"},
		"two of ten":             {cuts: append(make([]cut, 8), cut{from: 50}, cut{from: 52}), want: "n9@55 n10@57"},
		"a slow cascade":         {cuts: []cut{{from: 50}, {from: 60}, {}}, want: "n1@55 n2@183"},
		"a second loss, later":   {cuts: []cut{{from: 50}, {from: 150}, {}}, want: "n1@55 n2@155"},
		"all return in turn":     {cuts: []cut{{50, 200}, {50, 205}, {50, 220}}},
		"two of three do":        {cuts: []cut{{50, 80}, {50, 90}, {}}},
		"one of them never does": {cuts: []cut{{50, 80}, {50, 80}, {from: 50}}, want: "n3@110"},
	} {
		if got := downs(statetest.New(t), c.cuts, c.reached); got != c.want {
			t.Errorf("%s: down are %q, want %q", name, got, c.want)
		}
	}
}
