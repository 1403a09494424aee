package aws

import (
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/e2e/awsfake"
	"slipway/e2e/virtual"
	"slipway/raftstore/state"
)

// TestTargetsAreRefused: the rack says once why AWS does not take the nodes, asks now and then, and goes on when it may.
func TestTargetsAreRefused(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const register = "elasticloadbalancing:RegisterTargets"
		f := newFleet(t, 1, awsfake.Group{Max: 5})
		f.honest, f.wanted = true, 1
		f.cloud.SetFault(func(action string) awsfake.Fault {
			if action == register {
				return awsfake.Denied
			}
			return awsfake.None
		})
		f.lead(10 * time.Minute)
		told := 0
		for _, e := range f.View().Events() {
			if e.Type == "targets.problem" {
				told++
			}
		}
		if of := f.cloudOf(); told != 1 || !strings.Contains(of.Problem, "give them the rights that `slipway rack aws policy` prints") {
			t.Errorf("told %d times: %s", told, of.Problem)
		}
		if n := f.cloud.Calls()[register]; n < 5 || n > 20 {
			t.Errorf("AWS was asked %d times in ten minutes", n)
		}
		f.cloud.SetFault(nil)
		f.lead(time.Minute)
		f.has(1)
	})
}

// TestAddressesOfDeadNodes: the address of a node that is replaced leaves the group, also under another leader.
func TestAddressesOfDeadNodes(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newFleet(t, 1, awsfake.Group{Max: 5})
		f.honest, f.wanted, f.group = true, 2, f.cloud.AddTargetGroup("slipway-addresses", "ip")
		f.Must(state.SetTargets{Pool: "web", Groups: []string{f.group}})
		f.lead(10 * time.Minute)
		f.cloud.Terminate(f.cloud.Machines()[0].ID)
		f.lead(40 * time.Minute)
		want := []string{"10.0.0.2", "10.0.0.3"}
		if got := f.cloud.Targets(f.group); !slices.Equal(got, want) || !slices.Equal(f.cloudOf().Addresses, want) {
			t.Errorf("the targets are %q, and the rack remembers %q", got, f.cloudOf().Addresses)
		}
	})
}
