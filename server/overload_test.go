package server

import (
	"strings"
	"testing"

	"slipway/server/steps"
	"slipway/server/steps/stepstest"
)

func TestBusyCopiesAreWorthKeeping(t *testing.T) {
	const slow = " behave=(boot=20s); promote v1; run 30s; "
	for name, c := range map[string]struct {
		story       string
		busy, ready int
		rollsBack   bool
	}{
		"a drain":              {story: "web=2" + slow + "node n2; overload; drain n1", busy: 2},
		"a drain ends":         {story: "web=2" + slow + "node n2; overload; drain n1; run 30s", ready: 2},
		"a drain without room": {story: "web=1" + slow + "overload; drain n1", busy: 1},
		"a restart":            {story: "web=2" + slow + "overload; restart web", busy: 2},
		"scaling in":           {story: "web=2" + slow + "node n2; overload; scale web=4; scale web=2", busy: 2},
		"no surge":             {story: "web=4" + slow + "overload; release v2 web=4 bounds=50/100 behave=(boot=20s); promote v2", busy: 2},
		"a full node":          {story: "web=4 mem=900" + slow + "overload; release v2 web=4 mem=900 behave=(boot=20s); promote v2", busy: 3},
		"a fix for a hang":     {story: "web=1 mem=3000" + slow + "overload; release v2 web=1 mem=3000; promote v2", ready: 1},
		"a restart for a hang": {story: "web=1 mem=3000" + slow + "overload; restart web; run 30s", ready: 1},
		"old and new are busy": {story: "web=4" + slow + "release v2 web=4 bounds=100/125 behave=(boot=8s); promote v2; show; overload", busy: 4},
		"a bad release":        {story: "web=2" + slow + "overload; release v2 web=2 behave=(never); promote v2; run 6m", busy: 2, rollsBack: true},
		"only the new hangs":   {story: "web=2" + slow + "release v2 web=2 worker=40; promote v2; overload; run 30s", ready: 2, rollsBack: true},
	} {
		t.Run(name, func(t *testing.T) {
			r, told := stepstest.New(new(Decider).Decide), ""
			for line := range strings.SplitSeq("node n1; release v1 "+c.story, "; ") {
				told += playOrHarm(t, r, line) + playOrHarm(t, r, "run 5s")
			}
			v, busy, ready := r.State.View(), 0, 0
			for p := range v.LiveOf(shopWeb) {
				if p.Ready {
					ready++
				} else if steps.Busy(v, p) {
					busy++
				}
			}
			if busy != c.busy || ready != c.ready || strings.Contains(told, "BROKEN") || strings.Contains(told, "ROLLING-BACK") != c.rollsBack {
				t.Errorf("%d busy and %d ready copies, want %d and %d\n%s", busy, ready, c.busy, c.ready, told)
			}
		})
	}
}
