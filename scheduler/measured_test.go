package scheduler

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"slipway/api"
	"slipway/internal/room"
)

// drawCrowded returns a few small nodes, and services with written and default sizes.
func drawCrowded(t *rapid.T) *rack {
	r := newRack()
	r.Overcommit = true
	for i := range rapid.IntRange(1, 3).Draw(t, "nodes") {
		n := r.AddNode(fmt.Sprint("n", i), api.Amount{CPU: 1000, Memory: api.GiB})
		n.Labels["zone"] = fmt.Sprint(i % 2)
	}
	for i := range rapid.IntRange(1, 6).Draw(t, "services") {
		s := &api.ServiceSpec{Name: api.ServiceName(fmt.Sprint("s", i)), Priority: rapid.IntRange(45, 65).Draw(t, "priority")}
		s.Scale.Ask = api.Amount{CPU: 250, Memory: api.Bytes(rapid.IntRange(1, 4).Draw(t, "size")) * 128 * api.MiB}
		s.Scale.Defaults = api.DefaultsOf(rapid.Bool().Draw(t, "cpu"), rapid.Bool().Draw(t, "memory"))
		switch rapid.IntRange(0, 5).Draw(t, "kind") {
		case 1:
			s.Agent = true
		case 2:
			s.Constraints = []api.Constraint{{Operator: api.DistinctHosts}}
		case 3:
			s.Spreads = []api.Spread{{Attribute: "node.label.zone"}}
		case 4:
			s.Volumes = []api.Volume{{Name: "data", Path: "/data"}}
		}
		r.AddSpec("R1", s)
		r.Want(string(s.Name), api.Want{Release: "R1", Count: rapid.IntRange(0, 5).Draw(t, "count")})
	}
	return r
}

// TestOvercommittedRacks: whatever crashes and however use changes, written sizes fit, constraints hold, and a kept
// cluster plans like a new one.
func TestOvercommittedRacks(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := drawCrowded(t)
		kept := NewCluster(r)
		for range 12 {
			fresh, _ := r.schedule()
			plan, _ := kept.Schedule(r, r.Keys(), nil, Input{Now: r.Now, IDs: api.NewIDs(uint64(len(r.Processes)))})
			if !reflect.DeepEqual(plan, fresh) {
				t.Fatalf("the kept cluster plans %+v, a new one %+v", plan, fresh)
			}
			r.Apply(plan)
			r.checkWritten(t)
			r.Now = r.Now.Add(time.Second)
			svc := r.Services[rapid.SampledFrom(r.Keys()).Draw(t, "service")]
			svc.Measured.Copy = api.Bytes(rapid.IntRange(1, 300).Draw(t, "use")) * api.MiB
			for _, p := range r.Processes {
				if p.Live() && (p.Desired != api.DesiredRun || rapid.IntRange(0, 15).Draw(t, "crash") == 7) {
					p.Observed = api.ProcessStatus{State: api.StateExited, ExitCode: 1, Started: r.Now, Finished: r.Now}
					kept.Update(r, []api.NodeID{p.Node})
				}
			}
		}
	})
}

func (r *rack) checkWritten(t *rapid.T) {
	for _, n := range r.All {
		var written api.Amount
		copies := map[api.ServiceName]int{}
		for p := range r.ProcessesOn(n.ID) {
			spec, _ := r.Spec(p.Release, p.Service)
			written = written.Add(room.Written(p.Ask, spec.Scale.Defaults))
			if p.HoldsSlot() {
				copies[p.Service]++
			}
			if copies[p.Service] > 1 && (spec.Agent || len(spec.Constraints) > 0) {
				t.Fatalf("node %s has two copies of %s", n.ID, p.Service)
			}
		}
		if !written.Fits(n.Available()) {
			t.Fatalf("the written sizes on node %s are %v", n.ID, written)
		}
	}
}

// TestMeasuredUseOnlyAddsPlaces: if everything fits in full, the plan is the same as without measured use. Otherwise
// no more is placed than measured use allows.
func TestMeasuredUseOnlyAddsPlaces(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := drawCrowded(t)
		plan, _ := r.schedule()
		r.Overcommit = false
		strict, _ := r.schedule()
		waits := slices.ContainsFunc(r.Keys(), func(k api.ServiceKey) bool { return strict.Waiting[k] != "" })
		if !waits && !reflect.DeepEqual(plan, strict) {
			t.Fatalf("there is room, but the plan is %+v instead of %+v", plan, strict)
		}
		r.Apply(plan)
		for _, n := range r.All {
			if free := room.Free(r, n); free != room.Positive(free) {
				t.Fatalf("node %s has %v free", n.ID, free)
			}
			if !r.Used(n.ID).Amount.Fits(n.Available()) && !plan.Overcommits {
				t.Fatalf("the plan does not say that it overcommits node %s", n.ID)
			}
		}
	})
}
