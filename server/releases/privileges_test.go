package releases

import (
	"fmt"
	"strings"
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// TestPrivilegesThatNoNodeGives: they are refused before the build, but only if that is certain.
func TestPrivilegesThatNoNodeGives(t *testing.T) {
	one := api.Scale{Count: 1}
	proc := api.ServiceSpec{Name: "monitor", Scale: one, Volumes: []api.Volume{{Host: "/proc", Path: "/host"}}}
	admin := api.ServiceSpec{Name: "vpn", Scale: one, Security: api.SecurityContext{CapabilitiesAdd: []string{"NET_ADMIN"}}}
	pinned, stopped := proc, proc
	pinned.Constraints, stopped.Scale = []api.Constraint{{Attribute: "node.name", Operator: "=", Value: "n0"}}, api.Scale{}
	for what, c := range map[string]struct {
		nodes []string // what each reports
		spec  api.ServiceSpec
		want  string
	}{
		"a host path":           {[]string{"false", "false"}, proc, "remove the volume /proc from the manifest, or start the agent of a node such as n0"},
		"a capability":          {[]string{"false"}, admin, "remove NET_ADMIN in capabilities.add from"},
		"one node gives them":   {[]string{"false", "true"}, proc, ""},
		"but does not suit":     {[]string{"false", "true"}, pinned, "such as n0"},
		"an older agent":        {[]string{"false", ""}, proc, ""},
		"a pool without a node": {nil, proc, ""},
		"no copy":               {[]string{"false"}, stopped, ""},
		"no privilege":          {[]string{"false"}, api.ServiceSpec{Name: "web", Scale: one}, ""},
	} {
		s := statetest.New(t)
		for i, says := range c.nodes {
			n := api.Node{ID: api.NodeID(fmt.Sprint("n", i)), Name: fmt.Sprint("n", i), Capacity: api.Amount{CPU: 1, Memory: 1}}
			if says != "" {
				n.Attributes = map[string]string{api.AttributePrivileged: says}
			}
			s.Must(state.RegisterNode{Node: n})
		}
		err := CheckPrivileges(s.View(), []api.ServiceSpec{c.spec})
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", what, err, c.want)
		}
	}
}
