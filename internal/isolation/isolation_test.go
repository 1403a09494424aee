package isolation

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"slipway/api"
	"slipway/internal/durable"
)

func key(app api.AppName, service api.ServiceName) api.ServiceKey {
	return api.ServiceKey{App: app, Service: service}
}

func TestRefuses(t *testing.T) {
	p := Policy{Apps: map[api.AppName]App{
		"bank":  {Allow: map[api.ServiceName][]api.AppName{"api": {"shop", "clone"}, "vault": nil}},
		"hr":    {Closed: true, Allow: map[api.ServiceName][]api.AppName{"api": {"shop"}}},
		"cache": {Closed: true, Linked: []api.AppName{"shop", "clone"}},
		"clone": {Confined: true},
	}}
	for _, x := range []struct {
		from         api.AppName
		to           api.ServiceKey
		open, closed Reason // in an open rack, and in a closed one
	}{
		{"blog", key("shop", "web"), None, ByRack},
		{"blog", key("bank", "web"), None, ByRack},
		{"blog", key("bank", "api"), ByManifest, ByManifest},
		{"shop", key("bank", "api"), None, None},
		{"shop", key("bank", "vault"), ByManifest, ByManifest},
		{"bank", key("bank", "vault"), None, None},
		{"shop", key("hr", "web"), ByApp, ByApp},
		{"shop", key("hr", "api"), None, None},
		{"shop", key("cache", "resource-cache"), None, None},
		{"blog", key("cache", "resource-cache"), ByApp, ByApp},
		{"clone", key("shop", "web"), Confined, Confined},
		{"clone", key("bank", "api"), Confined, Confined},
		{"clone", key("cache", "resource-cache"), Confined, Confined},
		{"clone", key("clone", "db"), None, None},
		{"shop", key("clone", "web"), None, ByRack},
	} {
		for closed, want := range map[bool]Reason{false: x.open, true: x.closed} {
			if p.Closed = closed; p.Refuses(x.from, x.to) != want {
				t.Errorf("%s to %s, rack closed %v: %q, want %q", x.from, x.to, closed, p.Refuses(x.from, x.to), want)
			}
		}
	}
}

// byDefault has an app with each kind of service, the other apps of its team, and apps outside that.
func byDefault() Policy {
	ports := []Port{{Number: 80}, {Number: 53, UDP: true}}
	return Policy{ByDefault: true, Apps: map[api.AppName]App{
		"shop": {
			Allow:      map[api.ServiceName][]api.AppName{"vault": {"guest"}},
			Allowances: map[api.ServiceName][]api.AppName{"db": {"old", "clone"}, "vault": {"old"}, "staff": {"old"}},
			Services: map[api.ServiceName]Service{"web": {Ports: ports}, "vault": {Ports: ports}, "staff": {Protected: true},
				"front": {Networks: []string{"a"}}, "app": {Networks: []string{"a", "b"}},
				"back": {Networks: []string{"b"}, Isolated: true}},
		},
		"guest": {Team: "guests", Services: map[api.ServiceName]Service{"web": {Ports: ports}},
			Allow: map[api.ServiceName][]api.AppName{"api": {"shop"}}},
		"host":  {Team: "guests"},
		"clone": {Confined: true},
	}}
}

func TestByDefault(t *testing.T) {
	p := byDefault()
	for _, x := range []struct {
		from, to string
		// at a declared port, at another one, at a public URL, and at one with a whitelist
		want [4]Reason
	}{
		{"blog/web", "shop/web", [4]Reason{None, ByPort, None, ByProtection}},
		{"guest/web", "shop/web", [4]Reason{ByTeam, ByTeam, None, ByProtection}},
		{"blog/web", "guest/web", [4]Reason{ByTeam, ByTeam, ByTeam, ByTeam}},
		{"host/web", "guest/web", [4]Reason{None, ByPort, None, ByProtection}},
		{"host/web", "guest/db", [4]Reason{ByDefault, ByDefault, None, ByProtection}},
		{"blog/web", "shop/db", [4]Reason{ByDefault, ByDefault, None, ByProtection}},
		{"blog/web", "shop/staff", [4]Reason{ByProtection, ByProtection, None, ByProtection}},
		{"old/web", "shop/staff", [4]Reason{}},
		{"old/web", "shop/db", [4]Reason{}},
		{"old/web", "shop/vault", [4]Reason{ByManifest, ByManifest, ByManifest, ByManifest}},
		{"guest/web", "shop/vault", [4]Reason{}},
		{"clone/web", "shop/db", [4]Reason{Confined, Confined, Confined, Confined}},
		{"shop/web", "shop/staff", [4]Reason{}},
		{"shop/front", "shop/app", [4]Reason{}},
		{"shop/db", "shop/back", [4]Reason{}},
		{"shop/front", "shop/back", [4]Reason{ByNetwork, ByNetwork, None, None}},
		{"shop/back", "shop/front", [4]Reason{ByNetwork, ByNetwork, ByNetwork, ByNetwork}},
		{"shop/app", "guest/api", [4]Reason{}},
		{"shop/back", "guest/api", [4]Reason{ByNetwork, ByNetwork, ByNetwork, ByNetwork}},
	} {
		var from, to api.ServiceKey
		if err := errors.Join(from.UnmarshalText([]byte(x.from)), to.UnmarshalText([]byte(x.to))); err != nil {
			t.Fatal(err)
		}
		if got := [4]Reason{p.RefusesConnection(from, to, Port{Number: 80}), p.RefusesConnection(from, to, Port{Number: 53}),
			p.RefusesRequest(from, to, false), p.RefusesRequest(from, to, true)}; got != x.want {
			t.Errorf("%s to %s: %q, want %q", from, to, got, x.want)
		}
	}
}

func TestAWhitelistDoesNotAdmitAppsByItsRange(t *testing.T) {
	addr, prefix := netip.MustParseAddr, netip.MustParsePrefix
	blog, old, young, node := addr("10.88.1.2"), addr("10.88.1.3"), addr("10.88.1.4"), addr("10.0.0.12")
	table := Table{Policy: byDefault(), Network: prefix("10.88.0.0/16"), SubnetBits: 24, Nodes: []netip.Addr{node},
		Processes: map[api.ServiceKey][]netip.Addr{key("blog", "web"): {blog}, key("old", "web"): {old}}}
	delete(table.Policy.Apps, "clone")
	delete(table.Policy.Apps["shop"].Services, "back")
	doc, _ := json.Marshal(table)
	file := filepath.Join(t.TempDir(), "table")
	if err := os.WriteFile(file, doc, 0o600); err != nil {
		t.Fatal(err)
	}
	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	g, staff := NewGate(file), key("shop", "staff")
	for list, want := range map[string][4]bool{ // for blog, old, young and node
		"": {true, true, true, true}, "0.0.0.0/0": {true, true, true, true}, "10.0.0.0/8": {false, true, false, false},
		"10.0.0.0/8 10.0.0.12/32": {false, true, false, true},
	} {
		var whitelist []netip.Prefix
		for network := range strings.FieldsSeq(list) {
			whitelist = append(whitelist, prefix(network))
		}
		for i, client := range []netip.Addr{blog, old, young, node} {
			if got := g.Admits(impatient, client, staff, whitelist); got != want[i] {
				t.Errorf("%s with the whitelist %q: admitted is %v", client, list, got)
			}
			if got := g.AdmitsProxy(impatient, client, staff, whitelist); got != (want[i] || client == node) {
				t.Errorf("%s as a proxy, with the whitelist %q: admitted is %v", client, list, got)
			}
		}
	}
}

func TestGate(t *testing.T) {
	addr := netip.MustParseAddr
	shop, blog, bank, node, visitor := addr("10.88.1.2"), addr("10.88.2.2"), addr("10.88.2.3"), addr("10.0.0.12"), addr("203.0.113.9")
	closed, file := key("bank", "api"), filepath.Join(t.TempDir(), "table")
	table := Table{Network: netip.MustParsePrefix("10.88.0.0/16"), SubnetBits: 24}
	write := func() {
		doc, _ := json.Marshal(table)
		if err := durable.WriteFile(file, doc); err != nil {
			t.Fatal(err)
		}
	}
	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	g := NewGate(file)
	admits := func(client netip.Addr, public, want bool) {
		t.Helper()
		var whitelist []netip.Prefix
		if !public {
			whitelist = append(whitelist, netip.PrefixFrom(client, 8))
		}
		if got := g.Admits(impatient, client, closed, whitelist); got != want {
			t.Errorf("%s, public %v: admitted is %v", client, public, got)
		}
	}
	admits(blog, true, true) // without a file
	write()
	admits(blog, true, true)
	table.Policy.Apps = map[api.AppName]App{"bank": {Allow: map[api.ServiceName][]api.AppName{"api": {"shop"}}}}
	table.Processes = map[api.ServiceKey][]netip.Addr{key("shop", "web"): {shop}, key("blog", "web"): {blog}, closed: {bank}}
	table.Nodes = []netip.Addr{node}
	write()
	admits(blog, true, false) // at once
	if got, want := fmt.Sprint(g.Take(), g.Take()), "[{{10.88.2.2 bank/api} 1 1}] []"; got != want {
		t.Errorf("counted %s, want %s", got, want)
	}
	admits(addr("::ffff:10.88.2.2"), true, false)
	admits(shop, true, true)
	admits(addr("10.88.2.9"), true, false) // nobody knows it
	admits(addr("10.88.2.1"), true, true)  // a gateway
	admits(visitor, false, true)
	admits(node, true, true)
	admits(node, false, false)
	if g.CheckAddress("blog", bank, Port{}) == nil || g.CheckService("blog", closed, Port{}) == nil || !g.Protects(bank) {
		t.Error("the node connects to bank for blog")
	}
	if g.CheckAddress("shop", bank, Port{}) != nil || g.CheckService("shop", closed, Port{}) != nil || g.CheckAddress("blog", visitor, Port{}) != nil || g.Protects(visitor) {
		t.Error("the node does not connect where it may")
	}

	if err := os.WriteFile(file, []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	admits(shop, true, true) // the last table holds
	admits(blog, true, false)
	g = NewGate(file)
	admits(blog, true, false)
	admits(visitor, true, true)
}
