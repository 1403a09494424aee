package troubles_test

import (
	"testing"
	"time"
)

func TestACrashPointsToADeploymentOnlySoonAfterIt(t *testing.T) {
	for name, c := range map[string]struct {
		second bool // there is an earlier release
		wait   time.Duration
		want   bool
	}{
		"soon after a change":  {second: true, wait: time.Minute, want: true},
		"long after a change":  {second: true, wait: time.Hour},
		"in the first release": {wait: time.Minute},
	} {
		r := newRack(t, "node n1", "release v1 web=1", "promote v1", "run 20s")
		if c.second {
			r.do("release v2 web=1", "promote v2", "run 40s")
		}
		r.skip(c.wait)
		r.crash(r.copyOf("web", 1))
		if u := r.want("service/shop/web down")[0].Undo; (u != nil) != c.want || c.want && (u.Number != 1 || u.Cancel) {
			t.Errorf("%s: undo is %+v", name, u)
		}
	}
}
