package scheduler

import (
	"testing"

	"slipway/api"
)

func TestAnOutdatedNodeGetsNothing(t *testing.T) {
	r := newRack()
	r.AddNode("old", api.Amount{CPU: 4000, Memory: 8 * api.GiB})
	r.All[0].Attributes = map[string]string{api.AttributeLevel: "14"}
	r.AddSpec("R1", &api.ServiceSpec{Name: "web"})
	r.Processes = []*api.Process{{ID: "p1", App: "shop", Service: "web", Kind: api.KindRun, Release: "R1", Created: r.Now}}
	plan, _ := r.schedule()
	const why = "the agent of 1 node is too old for this rack (see: slipway rack upgrade)"
	if len(plan.Assign) != 0 || plan.Pending["p1"] != why {
		t.Errorf("placed %+v, waiting %q", plan.Assign, plan.Pending)
	}
}
