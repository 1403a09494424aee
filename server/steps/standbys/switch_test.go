package standbys

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// The standbys hear the primary all the time. Only the leader's view of the nodes differs.
func TestWhenAnUnreachablePrimaryIsReplaced(t *testing.T) {
	for name, c := range map[string]struct {
		silent []api.NodeID
		after  time.Duration
	}{
		"only its node is unreachable": {[]api.NodeID{"n1"}, unmanagedMax},
		"a standby's node is too":      {[]api.NodeID{"n1", "n2"}, never},
		"all nodes are":                {[]api.NodeID{"n1", "n2", "n3"}, never},
	} {
		r := newRestored(t)
		answers := map[api.NodeID]Answer{"n2": {Streams: true}, "n3": {Streams: true}}
		for _, n := range c.silent {
			r.Must(state.MarkSilent{Node: n, From: api.NodeReady, To: api.NodeUnreachable})
			answers[n] = Answer{Problem: "no answer"}
		}
		if got := r.untilSwitch(func(o Order) Answer { return answers[o.Process.Node] }); got != c.after {
			t.Errorf("%s: the primary kept its role for %s, want %s", name, got, c.after)
		}
	}
}

func TestAPrimaryThatIsBackGetsTimeToReconnect(t *testing.T) {
	for accepts, want := range map[bool]time.Duration{false: unreachedMax, true: unreachedMax + reconnectMax} {
		got := newRestored(t).untilSwitch(func(o Order) Answer {
			if o.Standby == 0 {
				return Answer{Problem: "no answer"}
			}
			return Answer{Streams: accepts && o.Primary != nil}
		})
		if got < want || got > want+2*time.Second {
			t.Errorf("accepts connections: %t; replaced after %s, want %s", accepts, got, want)
		}
	}
}

const never = 10 * time.Minute

// untilSwitch takes a step each second, and returns when a switch began.
func (r *restored) untilSwitch(answer func(Order) Answer) time.Duration {
	for r.Now.Sub(noon) < never && !r.record().Switching() {
		r.Now = r.Now.Add(time.Second)
		next := r.watch.Step(r.View(), r.record(), steps.Input{Now: r.Now, IDs: api.NewIDs(r.View().Index()), Leader: noon})
		if next.Command != nil {
			r.Must(next.Command)
		}
		for _, o := range next.Orders {
			r.watch.Answered(o, answer(o), r.Now)
		}
	}
	return r.Now.Sub(noon)
}
