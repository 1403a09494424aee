package state

import (
	"fmt"
	"testing"

	"slipway/api"
)

// TestOvercommittingPlans: Apply takes more default sizes than fit only from a plan that means it, and never more
// written ones.
func TestOvercommittingPlans(t *testing.T) {
	key, ask := api.ServiceKey{App: "shop", Service: "web"}, api.Amount{CPU: 250, Memory: 512 * api.MiB}
	for _, c := range []struct {
		defaults   api.Defaults
		overcommit bool
		placed     int
	}{
		{api.DefaultsBoth, true, 6}, {api.DefaultsBoth, false, 2}, {api.DefaultsMemory, true, 4},
		{api.DefaultsCPU, true, 2}, {api.DefaultsUnknown, true, 2},
	} {
		g := api.Group{Key: key, Release: "R1", Ask: ask}
		for i := range 6 {
			g.Copies = append(g.Copies, api.Copy{ID: api.ProcessID(fmt.Sprint("p", i)), Slot: i + 1, Node: "n1"})
		}
		web := api.ServiceSpec{Name: "web", Scale: api.Scale{Ask: ask, Defaults: c.defaults}}
		s := New()
		for i, cmd := range []Command{
			RegisterNode{Node: api.Node{ID: "n1", Name: "n1", Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}},
			RaiseFormat{To: FormatNewest}, CreateApp{App: api.App{Name: "shop"}},
			CreateRelease{Release: api.Release{ID: "R1", App: "shop", Services: []api.ServiceSpec{web}}},
			CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}},
			SetWant{Key: key, Want: []api.Want{{Release: "R1", Count: 6}}},
			ApplyPlan{Place: []api.Group{g}, Overcommit: c.overcommit},
		} {
			if r := s.Apply(uint64(i+1), Entry{Command: cmd}); r.Err != nil {
				t.Fatal(r.Err)
			}
		}
		if placed, broken := s.View().Used("n1").Addresses, s.View().Check(); placed != c.placed || len(broken) > 0 {
			t.Errorf("%+v: %d are placed; %v", c, placed, broken)
		}
	}
}
