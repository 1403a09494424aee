package peers

import (
	"testing"
	"time"
)

const (
	oneOfThree = "UP 2/3; address=192.0.2.1; port=80; name=rack/n1; node=lb; weight=1/3; scur=0/0; qcur=0"
	theLast    = "UP; name=rack/n1; weight=1/1; scur=0/0"
	replaced   = "DOWN; name=rack/n1; weight=1/1; scur=0/0"
	noneLeft   = "DOWN 1/2; name=rack/n1; weight=1/0; scur=0/0"
)

func TestTheLoadBalancerSaysWhoIsCutOff(t *testing.T) {
	for name, c := range map[string]struct {
		servers int
		states  []string
		want    Problem
	}{
		"the others serve":              {0, []string{oneOfThree}, isolated},
		"and go on serving":             {0, []string{oneOfThree, replaced}, isolated},
		"the others are dead":           {0, []string{theLast}, ""},
		"they die later":                {0, []string{oneOfThree, noneLeft}, ""},
		"all are cut off from all":      {3, []string{oneOfThree, noneLeft, oneOfThree}, ""},
		"no state, in a rack of three":  {0, []string{"UP; weight=many"}, ""},
		"no state, in a rack with more": {3, []string{""}, isolated},
	} {
		w := newWorld(2, c.servers)
		w.pass(time.Minute)
		got := w.problemFor(oneOfThree, w.now)
		if got != "" {
			t.Fatalf("%s: a router that only lacks its servers says %q", name, got)
		}
		w.killAll()
		for _, state := range c.states {
			w.pass(20 * time.Second)
			got = w.problemFor(state, w.now)
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func FuzzBalancerState(f *testing.F) {
	f.Add(oneOfThree)
	f.Fuzz(func(t *testing.T, state string) {
		if others, known := hasOthers(state); others && !known {
			t.Errorf("%q is not understood, but counts", state)
		}
	})
}
