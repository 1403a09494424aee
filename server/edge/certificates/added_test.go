package certificates

import (
	"fmt"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/edge/acmetest"
	"slipway/raftstore/state"
)

// TestAddedNames: the CA hears of an added name only when it leads here. Adding it again ends the wait.
func TestAddedNames(t *testing.T) {
	t.Parallel()
	r, count := newRack(t), &loss{}
	node, _ := r.View().Node("n1")
	here := *node
	here.Addr = "127.0.0.1"
	r.Must(state.RegisterNode{Node: here})
	r.dns.Set("slipway-check.rack.test", here.Addr)
	r.dns.Set("away.customer.test", "192.0.2.7") // dial refuses it
	a := r.startCA(acmetest.Config{Before: count.before})
	r.deploy("shop", "*.shop.test")
	add := state.AddDomains{Key: api.ServiceKey{App: "shop", Service: "web"}, Hosts: []string{"away.customer.test", "new.customer.test"}}
	r.Must(add)
	r.lead()
	r.failed("away.customer.test", "leads to 192.0.2.7, and not only to this rack; it needs the record CNAME shop.rack.test")
	r.failed("new.customer.test", "has no DNS record")
	r.dns.Set("new.customer.test", "127.0.0.1")
	r.Must(add)
	verify(t, r, a, r.obtained("new.customer.test", 0))
	if n := count.orders.Load(); n != 1 {
		t.Errorf("%d orders", n)
	}
}

// trustLoopback makes the address of all test domains that of a proxy, to which the rack may send requests.
func (r *rack) trustLoopback() {
	r.t.Helper()
	settings := api.RackSettings{RouterSettings: api.RouterSettings{TrustedProxies: []string{"127.0.0.1"}}}
	r.Must(state.PutSettings{Settings: settings})
}

// addDomain deploys an app, and adds a name to it that leads to the router.
func (r *rack) addDomain(name string) {
	r.t.Helper()
	r.dns.Set(name, "127.0.0.1")
	r.deploy("shop", "*.shop.test")
	r.Must(state.AddDomains{Key: api.ServiceKey{App: "shop", Service: "web"}, Hosts: []string{name}})
}

// TestAddedNameBehindAProxy: a name whose address is not the rack's gets its certificate once the rack answers there.
// Its renewal goes to the CA even if the proxy then refuses the rack's own requests.
func TestAddedNameBehindAProxy(t *testing.T) {
	t.Parallel()
	const name = "cdn.customer.test"
	r, count := newRack(t), &loss{}
	r.trustLoopback()
	a := r.startCA(acmetest.Config{Before: count.before})
	r.addDomain(name)
	r.foreign.Store(true)
	r.lead()
	c := r.failed(name, "something else answers at 127.0.0.1")
	if n := count.orders.Load(); n != 0 {
		t.Errorf("%d orders for a name that leads elsewhere", n)
	}
	r.foreign.Store(false)
	r.forward(c.Next.Sub(r.now()) + time.Second)
	first := r.obtained(name, 0)
	verify(t, r, a, first)

	r.onlyCA.Store(true)
	r.forward(first.Renew.Sub(r.now()) + time.Second)
	if second := r.await(name, "a renewal or a problem", func(c *state.Certificate) bool {
		return c.Version > first.Version || c.Problem != ""
	}); second.Problem != "" {
		t.Errorf("the renewal failed: %s", second.Problem)
	}
	await.For(t, "routers without tokens", time.Minute, func() (string, bool) {
		r.forward(tokensFor)
		left := r.View().RouteTable().Challenges
		return fmt.Sprint(left), len(left) == 0
	})
}

// TestFormerCustomer: some time after its certificate has expired, a name that leads elsewhere costs no more orders.
func TestFormerCustomer(t *testing.T) {
	t.Parallel()
	const name = "gone.customer.test"
	r, count := newRack(t), &loss{}
	r.trustLoopback()
	r.startCA(acmetest.Config{Before: count.before})
	r.addDomain(name)
	r.lead()
	first := r.obtained(name, 0)
	r.foreign.Store(true)
	r.forward(first.Until.Add(renewedFor).Sub(r.now()) + time.Second)
	r.failed(name, "something else answers at 127.0.0.1")
	if n := count.orders.Load(); n != 1 {
		t.Errorf("%d orders", n)
	}
}

// TestNoHairpin: a rack that cannot reach its own public address still gets certificates for the names there.
func TestNoHairpin(t *testing.T) {
	t.Parallel()
	const name = "www.customer.test"
	r := newRack(t)
	r.dns.Set("slipway-check.rack.test", "127.0.0.1")
	node, _ := r.View().Node("n1")
	inside := *node
	inside.Addr = "127.0.0.2"
	r.Must(state.RegisterNode{Node: inside})
	r.noHairpin.Store(true)
	a := r.startCA(acmetest.Config{})
	r.addDomain(name)
	r.dns.Set("blog.test", "127.0.0.1")
	r.deploy("blog", "blog.test")
	r.lead()
	verify(t, r, a, r.obtained(name, 0))
	verify(t, r, a, r.obtained("blog.test", 0))
}

// TestUnreachableRack: if the CA cannot reach the rack, a plain name and the address of a service get their
// certificates through the DNS provider.
func TestUnreachableRack(t *testing.T) {
	t.Parallel()
	const host = "www.own.rack.test" // the DNS server has one zone
	r, dir := newRack(t), t.TempDir()
	r.trustLoopback()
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
