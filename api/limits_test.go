package api

import (
	"fmt"
	"testing"
	"time"
)

// TestLimitsOfAnOverride: the limits that a user sets bound the count that the load asks for, and never fix it.
func TestLimitsOfAnOverride(t *testing.T) {
	byLoad := Scale{Count: 1, Min: 1, Max: 3, Targets: &ScaleTargets{CPU: 70}}
	sleeps := Scale{Count: 1, Max: 3, Targets: byLoad.Targets, Idle: time.Minute}
	for name, c := range map[string]struct {
		manifest Scale
		steps    []ScaleOverride
		load     int
		want     string
	}{
		"a higher maximum":          {byLoad, []ScaleOverride{{Max: new(10)}}, 8, "8 of 1 to 10"},
		"a lower maximum":           {byLoad, []ScaleOverride{{Max: new(2)}}, 3, "2 of 1 to 2"},
		"one after the other":       {byLoad, []ScaleOverride{{Max: new(6)}, {Min: new(2)}, {CPU: 100}}, 1, "2 of 2 to 6"},
		"limits end a count":        {byLoad, []ScaleOverride{{Count: new(7)}, {Max: new(5)}}, 4, "4 of 1 to 5"},
		"a count wins over limits":  {byLoad, []ScaleOverride{{Max: new(5)}, {Count: new(7)}}, 4, "7 of 1 to 5"},
		"above the manifest's":      {byLoad, []ScaleOverride{{Min: new(5)}}, 1, "5 of 5 to 5"},
		"the manifest ends sleep":   {byLoad, []ScaleOverride{{Min: new(0)}}, 0, "1 of 1 to 3"},
		"a minimum ends sleep":      {sleeps, []ScaleOverride{{Min: new(1)}}, 0, "1 of 1 to 3"},
		"a maximum does not":        {sleeps, []ScaleOverride{{Max: new(9)}}, 0, "0 of 0 to 9, sleeps"},
		"the manifest has no range": {Scale{Count: 2, Min: 2, Max: 2}, []ScaleOverride{{Min: new(4)}}, 4, "2 of 2 to 2"},
	} {
		s := Service{Auto: &AutoCount{Count: c.load}}
		for _, step := range c.steps {
			s.Override = step.Over(s.Override)
		}
		scale := s.Scaled(c.manifest)
		got := fmt.Sprintf("%d of %d to %d", scale.Count, scale.Min, scale.Max)
		if scale.Idle > 0 {
			got += ", sleeps"
		}
		if got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
