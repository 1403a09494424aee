package certificates

import (
	"fmt"
	"testing"

	"slipway/api"
	"slipway/e2e/bind"
	"slipway/e2e/edge/acmetest"
	"slipway/e2e/need"
	"slipway/e2e/ports"
	"slipway/raftstore/state"
)

// TestWildcardCNAME: with BIND, lego and Pebble, a wildcard gets its certificate although a wildcard CNAME record also
// answers for _acme-challenge. Delegations of the challenge are still followed, and no TXT record stays behind.
func TestWildcardCNAME(t *testing.T) {
	need.Time(t)
	server := bind.Start(t, nil, fmt.Sprint(ports.For(t, 1)[0]),
		"*.apps CNAME balancer.cloud.test.",
		"*.below CNAME balancer.cloud.test.",
		"*.delegated CNAME balancer.cloud.test.",
		"_acme-challenge.delegated CNAME proofs",
		"_acme-challenge.twice CNAME between",
		"between CNAME last",
		"_acme-challenge.covered CNAME _acme-challenge.covered.below",
		"_acme-challenge.refused CNAME refused.apps",
	)
	r := newRack(t)
	r.dns.Addr = server.Addr
	a := r.startCA(acmetest.Config{})
	p := state.DNSProvider{DNSProvider: api.DNSProvider{Name: "rfc2136"}}
	if err := r.secrets.SealDNSProvider(&p, server.Variables()); err != nil {
		t.Fatal(err)
	}
	r.Must(state.PutDNSProvider{Provider: p})
	r.lead()
	for i, c := range []struct{ domain, record string }{
		{"apps", "_acme-challenge.apps"},
		{"deep.below", "_acme-challenge.deep.below"},
		{"delegated", "proofs"},
		{"twice", "last"},
		{"covered", "_acme-challenge.covered.below"},
	} {
		wildcard := "*." + c.domain + "." + bind.Zone
		r.deploy(api.AppName(fmt.Sprint("app", i)), wildcard)
		verify(t, r, a, r.obtained(wildcard, 0))
		if left := server.Records(c.record + "." + bind.Zone); len(left) > 0 {
			t.Errorf("%s still has the records %v", c.record, left)
		}
	}
	r.deploy("refused", "*.refused."+bind.Zone)
	r.failed("*.refused."+bind.Zone, "is delegated to refused.apps.example.test, which a wildcard CNAME record covers")
}
