package certificates

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

func rackWithCA(t *testing.T, domain string) *rack {
	r := newRack(t, domain)
	r.setCA()
	return r
}

func (r *rack) setProvider() {
	r.Must(state.PutDNSProvider{Provider: state.DNSProvider{DNSProvider: api.DNSProvider{Name: "hetzner"}}})
}

func (r *rack) refuse(host string) {
	r.Must(state.FailCertificate{Host: host, Problem: "refused", Asked: true})
}

// settle applies the commands of the plan.
func (r *rack) settle() {
	for _, cmd := range Next(r.View(), start).Commands {
		r.Must(cmd)
	}
}

// TestAddresses: the address that a deployment prints gets a certificate. If the CA cannot reach it, a wildcard does.
func TestAddresses(t *testing.T) {
	r := rackWithCA(t, "rack.test")
	r.deploy("shop", true, "z.test")
	r.expect("no provider", 0, "request z.test shop.rack.test") // web.shop.rack.test shares the second one
	r.deploy("shop", true)
	r.setProvider()
	r.settle()
	r.expect("a provider", 0, "request *.rack.test web.shop.rack.test")
	r.refuse("web.shop.rack.test")
	r.settle()
	r.expect("the CA does not reach the rack", 0, "request *.rack.test *.shop.rack.test")
	r.refuse("*.rack.test")
	r.refuse("*.rack.test")
	r.expect("the provider does not have the zone", 0, "request *.rack.test shop.rack.test *.shop.rack.test")

	local := rackWithCA(t, "localhost")
	local.deploy("shop", true)
	local.setProvider()
	local.expect("a local domain", 0, "request ")
}

// TestNamesBelowAWildcard: they order no certificate of their own, but keep one until the wildcard has one.
func TestNamesBelowAWildcard(t *testing.T) {
	r := rackWithCA(t, "localhost")
	r.deploy("shop", true, "*.shop.test", "a.shop.test", "b.shop.test")
	r.certificate("b.shop.test", true, "b.shop.test")
	r.setProvider()
	r.expect("the wildcard is on its way", 60, "request *.shop.test b.shop.test")
	r.certificate("*.shop.test", true, "*.shop.test")
	r.expect("it is there", 60, "request *.shop.test, look on day 90")
}

// TestPace: many added names come after those of manifests and after renewals, and at a pace that a CA accepts.
func TestPace(t *testing.T) {
	r := rackWithCA(t, "localhost")
	r.deploy("shop", true, "old.test", "z.test")
	r.certificate("old.test", true, "old.test")
	r.Must(state.PutCertificate{Certificate: state.Certificate{ID: "old.test", Hosts: []string{"old.test"}, Automatic: true,
		Chain: "chain", Sealed: []byte("key"), Until: start.Add(week), Renew: start.Add(-time.Hour)}})
	var hosts []string
	for i := range 3 * burstMax {
		hosts = append(hosts, fmt.Sprintf("c%03d.test", i))
	}
	r.Must(state.AddDomains{Key: api.ServiceKey{App: "shop", Service: "web"}, Hosts: hosts})
	p := Next(r.View(), start)
	if !slices.Equal(p.Request[:3], []string{"z.test", "old.test", "c000.test"}) || len(p.Added) != len(hosts) {
		t.Fatalf("requests begin with %q, and %d are added", p.Request[:3], len(p.Added))
	}
	for _, host := range hosts[:burstMax] {
		r.Must(state.PutOrder{Host: host})
		r.certificate(host, true, host)
	}
	p = Next(r.View(), start)
	if !slices.Equal(p.Request, []string{"old.test"}) || len(p.Waiting) != 2*burstMax+1 || !p.Wake.Equal(start.Add(orderEvery)) {
		t.Errorf("after the burst: %d requests, %d wait until %s", len(p.Request), len(p.Waiting), p.Wake)
	}
	if p = Next(r.View(), p.Wake); len(p.Waiting) != 0 {
		t.Errorf("%d names still wait at their time", len(p.Waiting))
	}
}

// TestAddressesLeaveRoom: many apps do not use up the certificates of a week.
func TestAddressesLeaveRoom(t *testing.T) {
	r := rackWithCA(t, "rack.test")
	for i := range addressesMax {
		r.deploy(api.AppName(fmt.Sprint("review", i)), true)
	}
	r.issue()
	r.deploy("shop", true, "www.test")
	r.expect("the address waits", 1, "request www.test, look on day 7")
	r.expect("the address a week later", 7, "request www.test shop.rack.test, look on day 60")
}
