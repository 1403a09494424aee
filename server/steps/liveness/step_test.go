package liveness

import (
	"fmt"
	"testing"
	"time"

	"slipway/api"
	"slipway/internal/condition"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/steps"
)

var t0 = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

func TestStep(t *testing.T) {
	s := func(n int) time.Duration { return time.Duration(n) * time.Second }
	for name, c := range map[string]struct {
		beats    []time.Duration // of n1, n2 …, from t0; negative for never
		answered []time.Duration // by the machines of n1, n2 …, which have sessions; 0 if they answer now
		leader   time.Duration
		resumed  time.Duration
		now      time.Duration
		limit    time.Duration
		marked   string
		wake     time.Duration // 0 for none
	}{
		"all speak":                   {beats: []time.Duration{s(98), s(99)}, now: s(100), wake: s(108)},
		"one is silent":               {beats: []time.Duration{s(90), s(99)}, now: s(100), marked: "n1 ", wake: s(109)},
		"not yet":                     {beats: []time.Duration{s(90), s(99)}, now: s(100) - 1, wake: s(100)},
		"a new leader gives a grace":  {beats: []time.Duration{-1, -1}, leader: s(95), now: s(121), wake: s(125) + 2*greetCost},
		"and no more than that":       {beats: []time.Duration{-1, s(119)}, leader: s(95), now: s(125) + 2*greetCost, marked: "n1 ", wake: s(129)},
		"of others it has heard":      {beats: []time.Duration{s(96), s(99)}, answered: []time.Duration{s(100) - machineSilenceMax, s(99)}, leader: s(96), now: s(100), marked: "n1 ", wake: s(99) + machineSilenceMax},
		"a paused leader counts anew": {beats: []time.Duration{s(60), s(60)}, answered: []time.Duration{0, 0}, resumed: s(100), now: s(100), wake: s(130) + 2*greetCost},
		"another limit":               {beats: []time.Duration{s(90), s(99)}, now: s(100), limit: s(30), wake: s(120)},
		"no answer":                   {beats: []time.Duration{s(94), s(95)}, answered: []time.Duration{s(100) - machineSilenceMax, s(97)}, now: s(100), marked: "n1 ", wake: s(97) + machineSilenceMax},
		"all machines answer":         {beats: []time.Duration{s(95), s(99)}, answered: []time.Duration{0, 0}, now: s(100), wake: s(95) + agentSilenceMax},
		"only the agent is silent":    {beats: []time.Duration{s(80), s(95)}, answered: []time.Duration{s(99), s(99)}, now: s(100), wake: s(99) + machineSilenceMax},
		"but not for ever":            {beats: []time.Duration{s(70), s(95)}, answered: []time.Duration{s(99), s(99)}, now: s(100), marked: "n1 ", wake: s(99) + machineSilenceMax},
		"as long as the rack allows":  {beats: []time.Duration{s(50), s(95)}, answered: []time.Duration{s(99), s(99)}, now: s(100), limit: s(60), wake: s(99) + machineSilenceMax},
	} {
		t.Run(name, func(t *testing.T) {
			st, in := statetest.NewWith(t, statetest.Options{Now: t0}), steps.Input{
				Now: t0.Add(c.now), Leader: t0.Add(c.leader), Heartbeats: map[api.NodeID]time.Time{}, Silence: c.limit,
				Unanswered: map[api.NodeID]time.Time{}, Resumed: t0.Add(c.resumed),
			}
			for i, beat := range c.beats {
				id := api.NodeID(fmt.Sprintf("n%d", i+1))
				st.Must(state.RegisterNode{Node: api.Node{
					ID: id, Name: string(id), Capacity: api.Amount{CPU: 1, Memory: 1},
				}})
				if beat >= 0 {
					in.Heartbeats[id] = t0.Add(beat)
				}
				if i < len(c.answered) && c.answered[i] == 0 {
					in.Unanswered[id] = time.Time{}
				} else if i < len(c.answered) {
					in.Unanswered[id] = t0.Add(c.answered[i])
				}
			}
			cmds, wake := Step(st.View(), in)
			marked := ""
			for _, cmd := range cmds {
				marked += string(cmd.(state.MarkSilent).Node) + " "
			}
			if marked != c.marked {
				t.Errorf("unreachable are %q, want %q", marked, c.marked)
			}
			if marked != "" {
				c.wake = min(c.wake, c.now+vouchMax)
			}
			if want := t0.Add(c.wake); c.wake == 0 && !wake.IsZero() || c.wake != 0 && !wake.Equal(want) {
				t.Errorf("wakes at %s, want %s", wake, want)
			}
		})
	}
}

// A leader whose clock was 20 days ahead has made the node ready. That does not keep it alive for 20 days.
func TestReadySinceATimeThatHasNotCome(t *testing.T) {
	st, now := statetest.New(t), time.Unix(1_000_000, 0)
	st.MustAt(now.Add(20*24*time.Hour), state.RegisterNode{Node: api.Node{
		ID: "n1", Name: "n1", Capacity: api.Amount{CPU: 1, Memory: 1},
	}})
	in := steps.Input{Now: now, Leader: now.Add(-time.Hour), Heartbeats: map[api.NodeID]time.Time{"n1": now.Add(-SilenceMax)}}
	if cmds, _ := Step(st.View(), in); len(cmds) != 1 {
		t.Errorf("commands: %v", cmds)
	}
}

// TestANewLeaderStopsWaitingForANodeThatPeersHaveLost: only a fault that began after the election counts. A node whose
// network between processes was already broken may well be looking for the leader.
func TestANewLeaderStopsWaitingForANodeThatPeersHaveLost(t *testing.T) {
	for name, c := range map[string]struct {
		found  time.Duration
		effect api.NodeEffect
		marked bool
	}{
		"lost with the old leader": {20 * time.Second, api.NodeEffectEvacuate, true},
		"broken before":            {-time.Second, api.NodeEffectEvacuate, false},
		"either end may be broken": {20 * time.Second, "", false},
	} {
		st := statetest.NewWith(t, statetest.Options{Now: t0.Add(-time.Hour)})
		st.Must(state.RegisterNode{Node: api.Node{ID: "n1", Name: "n1", Capacity: api.Amount{CPU: 1, Memory: 1}}})
		st.Now = t0.Add(c.found)
		st.Must(state.SetConditions{Node: "n1", Inferred: true,
			Conditions: api.NodeConditions{{Part: api.NodeNetwork, Reason: condition.Broken, Effect: c.effect}}})
		cmds, _ := Step(st.View(), steps.Input{Now: t0.Add(21 * time.Second), Leader: t0})
		if (len(cmds) > 0) != c.marked {
			t.Errorf("%s: %+v", name, cmds)
		}
	}
}
