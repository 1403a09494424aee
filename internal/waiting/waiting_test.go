package waiting

import (
	"testing"
	"time"

	"slipway/api"
)

var now = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func TestHowLongToWait(t *testing.T) {
	down := func(d time.Duration) *api.Node { return &api.Node{Status: api.NodeDown, Since: now.Add(-d)} }
	nodes := func(all ...*api.Node) []*api.Node { return all }
	up, dead := &api.Node{Status: api.NodeReady}, down(time.Hour)
	stopping := &api.Node{Status: api.NodeReady, Stopping: true, Since: now.Add(-2 * time.Hour)}
	for name, c := range map[string]struct {
		facts  Facts
		reason api.Reason
		left   time.Duration
	}{
		"progress":              {Facts{Nodes: nodes(up, dead)}, "", 0},
		"no nodes":              {Facts{}, NodeDown, RebootMax},
		"dead":                  {Facts{Nodes: nodes(dead)}, NodeDown, Shortest},
		"queued on a dead node": {Facts{Nodes: nodes(dead), Blocked: "x", Queued: true}, NodeDown, Shortest},
		"rebooting":             {Facts{Nodes: nodes(dead, down(time.Minute))}, NodeDown, 2 * time.Minute},
		"shutting down":         {Facts{Nodes: nodes(stopping, dead)}, NodeDown, RebootMax},
		"clock ahead":           {Facts{Nodes: nodes(down(-time.Hour))}, NodeDown, RebootMax},
		"empty pool":            {Facts{Grows: true}, PoolGrows, GrowthMax},
		"full pool":             {Facts{Nodes: nodes(up), Blocked: "x", Grows: true}, PoolGrows, GrowthMax},
		"queued":                {Facts{Nodes: nodes(up), Blocked: "x", Queued: true}, Queued, QueueMax},
		"full":                  {Facts{Nodes: nodes(up, dead), Blocked: "x"}, Stuck, RebootMax},
		"full during a reboot":  {Facts{Nodes: nodes(up, down(0)), Blocked: "x"}, NodeDown, RebootMax},
	} {
		var want time.Time
		if c.left > 0 {
			want = now.Add(c.left)
		}
		o := Judge(c.facts, now)
		if got := new(Clock).Deadline(o, now); o.Reason != c.reason || !got.Equal(want) {
			t.Errorf("%s: %q until %s, want %q until %s", name, o.Reason, got, c.reason, want)
		}
	}
}

func TestOnlyAChangeRestartsTheCount(t *testing.T) {
	stuck := Obstacle{Reason: Stuck, Patience: RebootMax}
	for between, want := range map[Obstacle]time.Duration{
		stuck:                                RebootMax,
		{}:                                   RebootMax + time.Minute,
		{Reason: Queued, Patience: QueueMax}: RebootMax + time.Minute,
	} {
		var c Clock
		c.Deadline(stuck, now)
		c.Deadline(between, now.Add(time.Second))
		if got := c.Deadline(stuck, now.Add(time.Minute)).Sub(now); got != want {
			t.Errorf("after %q: %s, want %s", between.Reason, got, want)
		}
	}
}
