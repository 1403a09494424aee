package builds

import (
	"fmt"
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// TestABuildIsMadeForWhereItsAppRuns: a build is made for one platform. It is the one on which most of the built
// services can run or, if several are equal, the one with the most processors.
func TestABuildIsMadeForWhereItsAppRuns(t *testing.T) {
	built := func(change func(*api.ServiceSpec)) api.ServiceSpec {
		s := api.ServiceSpec{Name: "web", Build: &api.BuildSpec{Path: "."}}
		change(&s)
		return s
	}
	on := func(arch string) func(*api.ServiceSpec) {
		return func(s *api.ServiceSpec) {
			s.Constraints = []api.Constraint{{Attribute: "node.arch", Operator: "=", Value: arch}}
		}
	}
	anywhere := built(func(*api.ServiceSpec) {})
	for name, c := range map[string]struct {
		nodes    string // their architectures, a letter each; the last is in the pool "small"
		services []api.ServiceSpec
		want     string
	}{
		"alike":             {"xx", []api.ServiceSpec{anywhere}, ""},
		"the larger part":   {"xaax", []api.ServiceSpec{anywhere}, "linux/arm64"},
		"a constraint":      {"xaax", []api.ServiceSpec{anywhere, built(on("amd64"))}, "linux/amd64"},
		"a pool":            {"aax", []api.ServiceSpec{built(func(s *api.ServiceSpec) { s.Pool = "small" })}, "linux/amd64"},
		"images are copied": {"xa", []api.ServiceSpec{{Name: "cache", Image: "redis"}}, ""},
		"nowhere":           {"xa", []api.ServiceSpec{built(on("riscv64"))}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := statetest.New(t)
			for i, letter := range c.nodes {
				id := api.NodeID(fmt.Sprint("n", i))
				s.Must(state.RegisterNode{Node: api.Node{
					ID: id, Name: string(id), Capacity: api.Amount{CPU: 1000, Memory: api.GiB}, Attributes: map[string]string{"arch": map[rune]string{'x': "amd64", 'a': "arm64"}[letter]},
				}})
				if i == len(c.nodes)-1 && i > 0 {
					pool := api.PoolName("small")
					s.Must(state.UpdateNode{Node: id, Pool: &pool})
				}
			}
			if got := platform(s.View(), &api.Build{App: "shop", Services: c.services}); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
