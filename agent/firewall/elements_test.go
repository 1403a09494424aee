package firewall

import (
	"maps"
	"net/netip"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"slipway/api"
	"slipway/internal/isolation"
)

// TestChangesLeadToTheRulesOfEachProcess: after each change, the sets have the elements of all processes with one
// owner, and no others. The kernel is never asked to add what it has, or to remove what it has not.
func TestChangesLeadToTheRulesOfEachProcess(t *testing.T) {
	names, services := rapid.SampledFrom([]api.AppName{"a", "b", "c"}), rapid.SampledFrom([]api.ServiceName{"x", "y"})
	apps := rapid.Custom(func(t *rapid.T) isolation.App {
		return isolation.App{Closed: rapid.Bool().Draw(t, "closed"), Confined: rapid.Bool().Draw(t, "confined"),
			Team:  rapid.SampledFrom([]api.TeamName{"", "red", "blue"}).Draw(t, "team"),
			Allow: rapid.MapOf(services, rapid.SliceOfN(names, 0, 2)).Draw(t, "allow")}
	})
	addrs := rapid.SliceOfN(rapid.Map(rapid.ByteRange(2, 9), func(b byte) netip.Addr {
		return netip.AddrFrom4([4]byte{10, 88, 1, b})
	}), 0, 3)
	rapid.Check(t, func(t *rapid.T) {
		table := isolation.Table{Policy: isolation.Policy{Apps: map[api.AppName]isolation.App{}},
			Processes: map[api.ServiceKey][]netip.Addr{}}
		n, sets, last := numbers{}, map[element]bool{}, contents{}
		for range 12 {
			switch key := (api.ServiceKey{App: names.Draw(t, "app"), Service: services.Draw(t, "service")}); rapid.IntRange(0, 3).Draw(t, "step") {
			case 0:
				table.Policy.Apps[key.App] = apps.Draw(t, "policy")
			case 1:
				delete(table.Processes, key)
			default:
				table.Processes[key] = addrs.Draw(t, "processes")
			}
			next := contentsOf(&table, table.Owners(), nil, n)
			remove, add := last.changesTo(next)
			for _, e := range add {
				if sets[e] {
					t.Fatalf("%s has %s already", e.set, e)
				}
				sets[e] = true
			}
			for _, e := range remove {
				if !sets[e] {
					t.Fatalf("%s does not have %s", e.set, e)
				}
				delete(sets, e)
			}
			want := map[element]bool{}
			for a, key := range table.Owners() {
				for _, e := range ruleOf(&table.Policy, key, n).elements(a) {
					want[e] = true
				}
			}
			if last = next; !maps.Equal(sets, want) {
				t.Fatalf("the sets have %v, want %v", sets, want)
			}
		}
	})
}

// TestTheSetsSayWhatThePolicySays fails if the policy learns something that the elements do not tell the kernel.
func TestTheSetsSayWhatThePolicySays(t *testing.T) {
	names, services := rapid.SampledFrom([]api.AppName{"a", "b", "c"}), rapid.SampledFrom([]api.ServiceName{"x", "y"})
	ports := rapid.SampledFrom([]isolation.Port{{Number: 80}, {Number: 80, UDP: true}})
	lists := rapid.MapOf(services, rapid.SliceOfN(names, 0, 2))
	declared := rapid.MapOf(services, rapid.Custom(func(t *rapid.T) isolation.Service {
		return isolation.Service{Ports: rapid.SliceOfN(ports, 0, 1).Draw(t, "ports"), Protected: rapid.Bool().Draw(t, "protected"),
			Networks: rapid.SliceOfN(rapid.SampledFrom([]string{"front", "back"}), 0, 2).Draw(t, "networks"),
			Isolated: rapid.Bool().Draw(t, "isolated")}
	}))
	rapid.Check(t, func(t *rapid.T) {
		p := isolation.Policy{Closed: rapid.IntRange(0, 5).Draw(t, "rack") == 5, ByDefault: rapid.Bool().Draw(t, "default")}
		p.Apps = rapid.MapOf(names, rapid.Custom(func(t *rapid.T) isolation.App {
			app := isolation.App{Closed: rapid.Bool().Draw(t, "closed"), Confined: rapid.Bool().Draw(t, "confined"),
				Team: rapid.SampledFrom([]api.TeamName{"", "red", "blue"}).Draw(t, "team"), Allow: lists.Draw(t, "allow"),
				Linked: rapid.SliceOfN(names, 0, 1).Draw(t, "linked")}
			if p.ByDefault {
				app.Services, app.Allowances = declared.Draw(t, "services"), lists.Draw(t, "allowances")
			}
			return app
		})).Draw(t, "apps")
		from := api.ServiceKey{App: names.Draw(t, "from"), Service: services.Draw(t, "caller")}
		to, port := api.ServiceKey{App: names.Draw(t, "to"), Service: services.Draw(t, "callee")}, ports.Draw(t, "port")
		n := numbers{}
		caller, callee := ruleOf(&p, from, n), ruleOf(&p, to, n)
		passes := !p.ByDefault && !callee.closed && !caller.confined ||
			slices.Contains(callee.callers, caller.app) || slices.Contains(callee.callers, caller.team) ||
			!caller.confined && caller.team == callee.owner && slices.Contains(callee.ports, port)
		if why := p.RefusesConnection(from, to, port); passes != (why == isolation.None) {
			t.Fatalf("a firewall lets it pass: %v; the policy says %q", passes, why)
		}
	})
}
