package firewall

import (
	"testing"

	"slipway/agent/network"
	"slipway/e2e/need"
	"slipway/internal/isolation"
)

func TestOnlyOtherFirewallsFailTheTestOfForwarding(t *testing.T) {
	need.Time(t)
	t.Parallel()
	r := newRack(t, network.DirectNever)
	n := r.nodes[0]
	expect := func(what string, tested, blocked bool) {
		t.Helper()
		n.do(func() error {
			if a, b := n.TestForwarding(); a != tested || b != blocked {
				t.Errorf("%s: tested is %v, blocked is %v", what, a, b)
			}
			return nil
		})
	}
	expect("no process", false, false)
	r.start(0, "shop/api")
	expect("no other firewall", true, false)
	r.tell(allow("shop"))
	expect("a closed service", true, false)
	r.tell(isolation.Policy{Closed: true})
	expect("a closed rack", true, false)
	if calls := r.calls(); calls != "" {
		t.Errorf("test packets count as calls: %s", calls)
	}
	shell(t, n.ns, `nft 'add table inet site; add chain inet site through { type filter hook forward priority 0; policy drop; }
		add rule inet site through ct state established,related accept'`)
	expect("a firewall that drops new connections", true, true)
	shell(t, n.ns, "nft add rule inet site through ip saddr 10.88.0.0/16 accept")
	expect("a firewall with a rule for the rack's network", true, false)
}
