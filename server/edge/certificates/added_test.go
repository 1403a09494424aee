package certificates

import (
	"testing"

	"slipway/api"
	"slipway/e2e/edge/acmetest"
	"slipway/raftstore/state"
)

// TestAddedNames: the CA hears of an added name only when it leads here. Adding it again ends the wait.
func TestAddedNames(t *testing.T) {
	t.Parallel()
	r, count := newRack(t), &loss{}
	r.apply(state.RaiseFormat{To: state.FormatDomains})
	node, _ := r.View().Node("n1")
	here := *node
	here.Addr = "127.0.0.1"
	r.apply(state.RegisterNode{Node: here})
	r.dns.Set("slipway-check.rack.test", here.Addr)
	r.dns.Set("away.customer.test", "192.0.2.7") // nobody connects to it
	a := r.startCA(acmetest.Config{Before: count.before})
	r.deploy("shop", "*.shop.test")
	add := state.AddDomains{Key: api.ServiceKey{App: "shop", Service: "web"}, Hosts: []string{"away.customer.test", "new.customer.test"}}
	r.apply(add)
	r.lead()
	r.failed("away.customer.test", "leads to 192.0.2.7, and not only to this rack; it needs the record CNAME web.shop.rack.test")
	r.failed("new.customer.test", "has no DNS record")
	r.dns.Set("new.customer.test", "127.0.0.1")
	r.apply(add)
	verify(t, r, a, r.obtained("new.customer.test", 0))
	if n := count.orders.Load(); n != 1 {
		t.Errorf("%d orders", n)
	}
}

// TestUnreachableRack: if the CA cannot reach the rack, a plain name and the address of a service get their
// certificates through the DNS provider.
func TestUnreachableRack(t *testing.T) {
	t.Parallel()
	const host = "www.own.rack.test" // the DNS server has one zone
	r, dir := newRack(t), t.TempDir()
	r.apply(state.RaiseFormat{To: state.FormatDomains})
	r.foreign.Store(true)
	for _, name := range []string{host, "web.shop.rack.test"} {
		r.dns.Set(name, "127.0.0.1")
	}
	r.dns.Zone("rack.test", "127.0.0.1", dir)
	a := r.startCA(acmetest.Config{})
	r.provider(acmetest.Program(t, dir))
	r.deploy("shop", host)
	r.lead()
	r.forward(r.failed(host, "something else answers").Next.Sub(r.now()))
	for _, name := range []string{host, "*.rack.test", "*.shop.rack.test"} {
		verify(t, r, a, r.obtained(name, 0))
	}
}
