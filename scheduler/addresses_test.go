package scheduler

import (
	"strings"
	"testing"

	"slipway/api"
)

// TestAddressesAreAResource: a node gets no more processes than it has addresses. The others wait and say why, go to a
// node that joins, or evict copies with a lower priority. A build needs no address.
func TestAddressesAreAResource(t *testing.T) {
	r := newRack()
	roomy := api.Amount{CPU: 64_000, Memory: 64 * api.GiB}
	r.AddNode("n1", roomy).Subnet = "10.192.0.0/24"
	for name, priority := range map[api.ServiceName]int{"small": 50, "urgent": 90} {
		r.AddSpec("R1", &api.ServiceSpec{Name: name, Priority: priority, Scale: api.Scale{Ask: api.Amount{CPU: 1, Memory: api.MiB}}})
	}
	step := func() api.Plan {
		plan, _ := r.schedule()
		r.Apply(plan)
		return plan
	}
	r.Want("small", api.Want{Release: "R1", Count: 260})
	const why = "no address is free on 1 node (add a node, or run fewer and larger copies)"
	if plan := step(); r.Used("n1").Addresses != 250 || plan.Waiting[key("small")] != "10 waiting: "+why {
		t.Fatalf("%d copies are placed, and the others say %q", r.Used("n1").Addresses, plan.Waiting)
	}
	e, err := NewCluster(r).Explain(r, key("small"))
	if err != nil || e.Fits != 0 || len(e.Filters) != 1 || e.Filters[0].Name != "addresses" || !strings.Contains(e.Filters[0].Text, "add a node") {
		t.Errorf("explained: %+v, %v", e, err)
	}
	w, err := NewCluster(r).WhyNot(r, key("small"), "n1")
	if err != nil || len(w.Reasons) != 1 || !strings.Contains(w.Reasons[0].Text, "all 250 addresses") {
		t.Errorf("why not: %+v, %v", w, err)
	}

	r.Processes = append(r.Processes, &api.Process{ID: "pbuild", App: "shop", Service: "build", Kind: api.KindBuild},
		&api.Process{ID: "prun", App: "shop", Service: "run", Kind: api.KindRun})
	if plan := step(); len(plan.Assign) != 1 || plan.Assign[0].Process != "pbuild" || plan.Pending["prun"] != why {
		t.Errorf("a build and a one-off: %+v, %q", plan.Assign, plan.Pending)
	}

	r.Want("urgent", api.Want{Release: "R1", Count: 2})
	if plan, _ := r.schedule(); len(plan.Stop) != 2 || len(plan.Place) != 0 {
		t.Errorf("two urgent copies stop %+v, and are placed at once: %+v", plan.Stop, plan.Place)
	}

	r.AddNode("n2", roomy).Subnet = "10.192.1.0/24"
	if plan := step(); len(plan.Stop) != 0 || r.Used("n1").Addresses != 250 || r.Used("n2").Addresses != 13 {
		t.Errorf("with another node: %d and %d addresses, stopped %+v", r.Used("n1").Addresses, r.Used("n2").Addresses, plan.Stop)
	}
}
