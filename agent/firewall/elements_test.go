package firewall

import (
	"maps"
	"net/netip"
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
