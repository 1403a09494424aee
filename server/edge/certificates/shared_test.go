package certificates

import (
	"slices"
	"testing"

	"slipway/e2e/edge/acmetest"
	"slipway/raftstore/state"
)

// TestAddressesShareACertificate: one order covers an app's addresses. A name without a DNS record does not hold the
// others back, and gets a problem of its own.
func TestAddressesShareACertificate(t *testing.T) {
	t.Parallel()
	r, count := newRack(t), &loss{}
	for _, name := range []string{"shop.rack.test", "web.shop.rack.test", "blog.rack.test"} {
		r.dns.Set(name, "127.0.0.1")
	}
	a := r.startCA(acmetest.Config{Before: count.before})
	r.deploy("shop", "*.shop.test")
	r.deploy("blog", "*.blog.test")
	r.lead()
	shop := r.obtained("shop.rack.test", 0)
	verify(t, r, a, shop)
	names := slices.Sorted(slices.Values(leaf(shop.Chain).DNSNames))
	if want := []string{"shop.rack.test", "web.shop.rack.test"}; !slices.Equal(names, want) || !slices.Equal(shop.Hosts, want) {
		t.Errorf("the certificate has %q, and its record %q", names, shop.Hosts)
	}
	verify(t, r, a, r.obtained("blog.rack.test", 0))
	r.failed("web.blog.rack.test", "has no DNS record")
	r.Must(state.RenewCertificate{ID: shop.ID})
	if again := r.obtained(shop.ID, shop.Version); !slices.Equal(again.Hosts, shop.Hosts) {
		t.Errorf("the renewal has %q", again.Hosts)
	}
	if n := count.orders.Load(); n != 3 {
		t.Errorf("%d orders", n)
	}
}
