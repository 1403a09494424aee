package troubles_test

import (
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
)

// awaitPlaced returns a live process of a service that is not a copy, as soon as it has a node.
func (r *rack) awaitPlaced(service api.ServiceName) *api.Process {
	r.t.Helper()
	for range 300 {
		for p := range r.State.View().LiveOf(api.ServiceKey{App: "shop", Service: service}) {
			if p.Kind != api.KindService && p.Node != "" {
				return p
			}
		}
		r.do("run 100ms")
	}
	r.t.Fatalf("%s has no process", service)
	return nil
}

func TestAFaultOfTheNodeCostsAHookNoAttempt(t *testing.T) {
	for name, c := range map[string]struct {
		times                     int
		nodeFault, started, fails bool
	}{
		"never started":    {times: 2, nodeFault: true},
		"again and again":  {times: 3, nodeFault: true, fails: true},
		"may have written": {times: 1, nodeFault: true, started: true, fails: true},
		"its own fault":    {times: 1, fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRack(t, "node n1", "release v1 web=1 hooks", "promote v1")
			for range c.times {
				p := r.awaitPlaced("web")
				o := api.ProcessStatus{State: api.StateFailed, NodeFault: c.nodeFault, Finished: r.Now()}
				if c.started {
					o.Started = r.Now()
				}
				r.apply(state.Reporting(p.Node, map[api.ProcessID]api.ProcessStatus{p.ID: o}))
			}
			r.do("run 30s")
			a, _ := r.State.View().App("shop")
			if list := r.find(); (len(list) > 0) != c.fails || (a.Release == "") != c.fails {
				t.Errorf("release %q, troubles %+v", a.Release, list)
			}
		})
	}
}

func TestALostBuildIsRepeatedTwice(t *testing.T) {
	r := running(t)
	r.do("build")
	for range 3 {
		r.want()
		p := r.awaitPlaced("build")
		n, _ := r.State.View().Node(p.Node)
		r.apply(state.LoseProcesses{Node: n.ID, Since: n.Since, Processes: []api.ProcessID{p.ID}})
		r.do("run 1s")
	}
	r.want("build/shop/shop failed")
}
