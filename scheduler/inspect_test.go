package scheduler

import (
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"slipway/api"
)

func TestExplain(t *testing.T) {
	r := newExplainRack()
	got, err := NewCluster(r).Explain(r, key("web"))
	if err != nil {
		t.Fatal(err)
	}
	// The pool has the 90 nodes n00 to n89. Of these, 22 are in zone c, which the constraint excludes. Of the other 68,
	// n00, n01, n03 and n04 are cordoned. Of the rest, the 21 in zone d have only 1 GiB.
	removed := map[string]int{}
	for _, f := range got.Filters {
		removed[f.Name] += f.Removed
	}
	if want := map[string]int{"pool": 10, "constraint": 22, "status": 4, "memory": 21}; !reflect.DeepEqual(removed, want) {
		t.Errorf("filters %v, want %v\n%+v", removed, want, got.Filters)
	}
	if got.Nodes != 100 || got.Candidates != 100-10-22-4-21 || got.Wanted != 10 || got.Alive != 10 {
		t.Errorf("%+v", got)
	}
	// Two copies fit on each of the 43 nodes by memory, ten run already.
	if got.Fits != 2*43-10 {
		t.Errorf("%d more fit, want %d", got.Fits, 2*43-10)
	}
	for i, s := range got.Top {
		sum := int64(0)
		for _, p := range s.Parts {
			sum += p.Points
		}
		if sum != s.Total || i > 0 && s.Total > got.Top[i-1].Total {
			t.Errorf("score %d of %s is not the sum of its parts or out of order: %+v", s.Total, s.Node, s.Parts)
		}
	}
	// The next copy goes where the explanation says.
	r.Want("web", api.Want{Release: "R1", Count: 11})
	if plan, _ := r.schedule(); plan.Place[0].Copies[0].Node != got.Top[0].Node {
		t.Errorf("the next copy goes to %s, explained was %s", plan.Place[0].Copies[0].Node, got.Top[0].Node)
	}
}

func TestWhyNot(t *testing.T) {
	r := newExplainRack()
	c := NewCluster(r)
	for node, want := range map[string][]string{
		"n02": {`node.label.zone != c does not hold: it is "c"`, "the node is cordoned"},
		"n07": {"not enough memory: needs 2 GiB, 1 GiB are free (1 GiB short)"},
		"n95": {"the node is not in pool default", "not enough memory: needs 2 GiB, 1 GiB are free (1 GiB short)"},
		"n08": nil,
	} {
		got, err := c.WhyNot(r, key("web"), api.NodeID(node))
		if err != nil {
			t.Fatal(err)
		}
		var texts []string
		for _, s := range got.Reasons {
			texts = append(texts, s.Text)
		}
		if !reflect.DeepEqual(texts, want) || (want == nil) != (got.Score != nil && got.Best != nil) {
			t.Errorf("%s: %q, want %q (score %v)", node, texts, want, got.Score)
		}
	}
	for _, bad := range []struct {
		service, node, says string
	}{{"web", "n8", "did you mean"}, {"nix", "n08", "no active release"}} {
		if _, err := c.WhyNot(r, key(bad.service), api.NodeID(bad.node)); err == nil || !strings.Contains(err.Error(), bad.says) {
			t.Errorf("%v: %v", bad, err)
		}
	}
}

func TestHints(t *testing.T) {
	r := newExplainRack()
	for attribute, hint := range map[string]string{
		"node.label.zoen": "no node has node.label.zoen, did you mean node.label.zone?",
		"node.arch":       "no node has node.arch",
	} {
		s := &api.ServiceSpec{Name: "odd", Constraints: []api.Constraint{{Attribute: attribute, Operator: "=", Value: "a"}}}
		r.AddSpec("R1", s)
		r.Want("odd", api.Want{Release: "R1", Count: 1})
		plan, _ := r.schedule()
		if got := plan.Waiting[key("odd")]; !strings.Contains(got, hint) {
			t.Errorf("%s: %s", attribute, got)
		}
	}
	s := &api.ServiceSpec{Name: "odd", Pool: "gpus"}
	r.AddSpec("R1", s)
	if plan, _ := r.schedule(); !strings.Contains(plan.Waiting[key("odd")], "no node is in pool gpus, did you mean gpu?") {
		t.Errorf("%s", plan.Waiting[key("odd")])
	}
}

func TestDeviceHints(t *testing.T) {
	r := newRack()
	n := r.AddNode("n1", api.Amount{CPU: 4000, Memory: 8 * api.GiB})
	n.Devices = []api.Device{{Kind: "gpu", Vendor: "nvidia", Model: "a100", Instances: []string{"gpu0"}}, {Kind: "coral", Instances: []string{"c0"}}}
	r.AddNode("n2", api.Amount{CPU: 4000, Memory: 8 * api.GiB})
	for _, c := range []struct {
		ask  api.DeviceAsk
		want string
	}{
		{api.DeviceAsk{Kind: "corall", Count: 1}, "2 nodes have no corall (no node has corall, did you mean coral?)"},
		{api.DeviceAsk{Kind: "gpu", Vendor: "nvidea", Count: 1}, "2 nodes have no nvidea gpu (no node has nvidea gpu, did you mean nvidia gpu?)"},
		{api.DeviceAsk{Kind: "fpga", Count: 1}, "2 nodes have no fpga (no node has fpga)"},
		{api.DeviceAsk{Kind: "gpu", Model: "a100", Count: 2}, "1 node has no gpu a100; 1 node has not 2 gpu a100 free"},
	} {
		r.AddSpec("R1", &api.ServiceSpec{Name: "ml", Devices: []api.DeviceAsk{c.ask}})
		r.Want("ml", api.Want{Release: "R1", Count: 1})
		plan, _ := r.schedule()
		if got := plan.Waiting[key("ml")]; !strings.HasSuffix(got, c.want) {
			t.Errorf("%v: %s", c.ask, got)
		}
	}
}

// TestFarTooManyCopies: the copies that fit are placed, and one sentence says why the others wait.
func TestFarTooManyCopies(t *testing.T) {
	r := newRack()
	for _, id := range []string{"n1", "n2", "n3"} {
		r.AddNode(id, api.Amount{CPU: 4000, Memory: 8 * api.GiB})
	}
	r.AddSpec("R1", &api.ServiceSpec{Name: "web", Scale: api.Scale{Ask: api.Amount{CPU: 250, Memory: api.GiB}}})
	r.Want("web", api.Want{Release: "R1", Count: 1_000_000})
	plan, _ := r.schedule()
	placed := 0
	for _, g := range plan.Place {
		placed += len(g.Copies)
	}
	const says = "999976 waiting: not enough memory on 3 nodes (needs 1 GiB, largest free 0 B); lower scale.memory, stop a service, or add a node"
	if placed != 24 || !strings.HasSuffix(plan.Waiting[key("web")], says) {
		t.Errorf("placed %d: %s", placed, plan.Waiting[key("web")])
	}
}

func TestCapacity(t *testing.T) {
	r := newExplainRack()
	got := Capacity(r)
	if len(got) != 2 || got[0].Pool != "default" || got[1].Pool != "gpu" {
		t.Fatalf("%+v", got)
	}
	d, mem := got[0], api.Bytes(0)
	for i := 5; i < 90; i++ {
		if mem += 4 * api.GiB; i%4 == 3 {
			mem -= 3 * api.GiB
		}
	}
	if d.Nodes != 90 || d.Eligible != 85 || d.Total.CPU != 85*4000 || d.Total.Memory != mem || d.Used.Memory != 20*api.GiB || d.Largest.Memory != 4*api.GiB {
		t.Errorf("%+v", d)
	}
}

// TestAMillionOfThreeNodes: the memory that a plan needs depends on how many copies fit, not on how many are wanted.
func TestAMillionOfThreeNodes(t *testing.T) {
	const million = 1_000_000
	r := newRack()
	for i := range 3 {
		r.AddNode(fmt.Sprint("n", i), api.Amount{CPU: 4000, Memory: 8 * api.GiB})
	}
	s := &api.ServiceSpec{Name: "web", Priority: 50, Spreads: []api.Spread{{Attribute: "node.name", Weight: 50}}}
	s.Scale.Ask = api.Amount{CPU: 100, Memory: api.GiB}
	r.AddSpec("R1", s)
	r.Want("web", api.Want{Release: "R1", Count: million})
	for _, c := range []struct {
		placed int
		says   string
	}{
		{24, "999976 waiting: not enough memory on 3 nodes (needs 1 GiB, largest free 0 B); lower scale.memory, stop a service, or add a node"},
		{0, "999976 waiting: not enough memory on 3 nodes (needs 1 GiB, largest free 0 B); lower scale.memory, stop a service, or add a node"},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		plan, _ := r.schedule()
		runtime.ReadMemStats(&after)
		if took := after.TotalAlloc - before.TotalAlloc; took > 1<<20 {
			t.Errorf("the answer took %d bytes", took)
		}
		if plan.Placed() != c.placed || plan.Waiting[key("web")] != c.says {
			t.Errorf("%d copies are placed, and %q; want %d, and %q", plan.Placed(), plan.Waiting[key("web")], c.placed, c.says)
		}
		r.Apply(plan)
	}
	e, err := NewCluster(r).Explain(r, key("web"))
	if err != nil || e.Wanted != million || e.Alive != 24 || e.Fits != 0 || len(e.Filters) != 1 || e.Filters[0].Removed != 3 {
		t.Errorf("explained as %+v (%v)", e, err)
	}
}
