package scheduler

import (
	"slices"
	"strings"
	"testing"

	"slipway/api"
	"slipway/internal/condition"
)

// sickRack has a node for each effect, named a, b and so on. Each has room for two copies of web.
func sickRack(copies int, effects ...api.NodeEffect) (*rack, *api.ServiceSpec) {
	r := newRack()
	for i, effect := range effects {
		n := r.AddNode(string(rune('a'+i)), api.Amount{CPU: 4000, Memory: 2 * api.GiB})
		n.Conditions = api.NodeConditions{{Part: api.NodeEngine, Reason: condition.Hung, Effect: effect}}
	}
	spec := &api.ServiceSpec{Name: "web", Scale: api.Scale{Ask: api.Amount{Memory: api.GiB}}}
	r.AddSpec("R1", spec)
	r.Want("web", api.Want{Release: "R1", Count: copies})
	return r, spec
}

func chosenNodes(plan api.Plan) (nodes string) {
	for _, g := range plan.Place {
		for _, c := range g.Copies {
			nodes += string(c.Node)
		}
	}
	for _, a := range plan.Assign {
		nodes += string(a.Node)
	}
	return nodes
}

func TestSickNodesAreTheLastChoice(t *testing.T) {
	effects := []api.NodeEffect{api.NodeEffectUnusable, api.NodeEffectEvacuate, api.NodeEffectAvoid, api.NodeEffectNone}
	r, _ := sickRack(7, effects...)
	plan, _ := r.schedule()
	waits := plan.Waiting[key("web")]
	if got := chosenNodes(plan); got != "ddccbb" || !strings.Contains(waits, "1 node is unhealthy (engine hung)") {
		t.Errorf("copies on %s; %s", got, waits)
	}
	for i, want := range []string{"", "bb", "cc", "dd"} {
		r, spec := sickRack(0, effects[:i+1]...)
		w := &Work{Job: "J1", App: "shop", Spec: spec, Ready: 5, Since: r.Now}
		NewCluster(r).Tasks(r, []*Work{w}, Input{Now: r.Now, IDs: api.NewIDs(1), MovesMax: 80})
		if got := chosenNodes(api.Plan{Assign: w.On}); got != strings.Replace(want, "cc", "ccbb", 1) {
			t.Errorf("%d nodes: tasks on %q", i+1, got)
		}
		r.Processes = []*api.Process{{ID: "p1", App: "shop", Kind: api.KindRun}, {ID: "p2", App: "shop", Kind: api.KindBuild}}
		if plan, _ := r.schedule(); chosenNodes(plan) != want {
			t.Errorf("%d nodes: a one-off and a build on %q", i+1, chosenNodes(plan))
		}
	}
}

func TestAStalledDiskIsAvoided(t *testing.T) {
	r, _ := sickRack(2, "", "", "")
	r.All[0].Disk = &api.Disk{Stalled: r.Now}
	r.All[1].Disk = &api.Disk{Stalled: r.Now}
	if plan, _ := r.schedule(); chosenNodes(plan) != "cc" {
		t.Errorf("copies on %s", chosenNodes(plan))
	}
}

func TestACopyThatServesDoesNotMoveToASickNode(t *testing.T) {
	for _, serves := range []bool{true, false} {
		r, _ := sickRack(1, api.NodeEffectEvacuate, api.NodeEffectAvoid)
		plan, _ := r.schedule()
		r.Apply(plan)
		r.Processes[0].Displaced, r.Processes[0].Ready = api.DisplacedMoving, serves
		e, err := NewCluster(r).Explain(r, key("web"))
		named := slices.ContainsFunc(e.Filters, func(f api.Filter) bool { return strings.Contains(f.Text, "engine hung") })
		if err != nil || (e.Fits == 0) != serves || named != serves {
			t.Errorf("serves: %v; %+v, %v", serves, e, err)
		}
	}
}
