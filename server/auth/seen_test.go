package auth

import (
	"testing"
	"time"
)

func TestSightingsFollowRenewals(t *testing.T) {
	start := time.Unix(1e9, 0)
	now := start
	g := NewGuard(nil, func() time.Time { return now })
	for _, c := range []struct {
		what                          string
		at, from, wantFrom, wantFirst time.Duration // in minutes
	}{
		{"first use", 0, 0, 0, 0},
		{"in use", 10, 0, 0, 0},
		{"after a gap", 100, 0, 0, 100},
		{"renewed", 101, 101, 101, 101},
		{"an old connection", 102, 0, 101, 101},
		{"the clock is set back", 50, 0, 0, 50},
	} {
		now = start.Add(c.at * time.Minute)
		g.Saw("node/n1", start.Add(c.from*time.Minute), start.AddDate(0, 1, 0))
		got := g.Seen("node/n1")
		if got.From.Sub(start) != c.wantFrom*time.Minute || got.First.Sub(start) != c.wantFirst*time.Minute {
			t.Errorf("%s: %+v", c.what, got)
		}
	}
	now = start.AddDate(0, 2, 0)
	g.Saw("node/n2", now, now)
	if got := g.Seen("node/n1"); !got.Last.IsZero() {
		t.Errorf("long after its end: %+v", got)
	}
}
