package domains

import (
	"fmt"
	"io"
	"net/http"
	"path"
	"strings"
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
)

// TestProof: a name leads here if the rack's token comes back from it, whatever its addresses are.
func TestProof(t *testing.T) {
	dns := records{"slipway-check.apps.test.": {"192.0.2.1"}}
	r := newRack(t, "apps.test", "10.0.0.1", dns)
	toHTTPS := func(w http.ResponseWriter, req *http.Request) {
		http.Redirect(w, req, "https://"+req.Host+req.URL.Path, http.StatusMovedPermanently)
	}
	r.serve("192.0.2.1:80", func(w http.ResponseWriter, req *http.Request) { // a CDN with many customers
		if req.Host == "neighbour.test" {
			http.NotFound(w, req)
			return
		}
		r.router(w, req)
	})
	r.serve("[2001:db8::1]:80", r.router)
	r.serve("198.51.100.1:80", r.router)
	r.serve("198.51.100.2:80", toHTTPS)
	r.serve("198.51.100.2:443", r.router)
	r.serve("198.51.100.3:80", toHTTPS)
	r.serve("198.51.100.3:443", http.NotFound)
	r.serve("[2001:db8::3]:80", http.NotFound)
	r.serve("198.51.100.4:80", func(w http.ResponseWriter, req *http.Request) {
		_, _ = io.WriteString(w, path.Base(req.URL.Path))
	})
	r.serve("198.51.100.5:80", func(w http.ResponseWriter, _ *http.Request) {
		for {
			if _, err := io.WriteString(w, "endless"); err != nil {
				return
			}
		}
	})
	for _, c := range []struct{ host, leads, want, note string }{
		{"proxy.test", "198.51.100.1", "true [198.51.100.1] 0", ""},
		{"*.tenants.test", "198.51.100.1", "true [198.51.100.1] 0", ""},
		{"https.test", "198.51.100.2", "true [198.51.100.2] 0", ""},
		{"both.test", "192.0.2.1 2001:db8::1", "true [2001:db8::1] 0", ""},
		{"silent-ipv6.test", "192.0.2.1 2001:db8::2", "true [] 0", "no answer from 2001:db8::2"},
		{"wrong-ipv6.test", "192.0.2.1 2001:db8::3", "false [] 1", "something else answers at 2001:db8::3"},
		{"neighbour.test", "192.0.2.1", "false [] 0", "something else answers at 192.0.2.1"},
		{"other-site.test", "198.51.100.3", "false [] 1", "something else answers"},
		{"echo.test", "198.51.100.4", "false [] 1", "something else answers"},
		{"endless.test", "198.51.100.5", "false [] 1", "something else answers"},
		{"dead.test", "198.51.100.6", "false [] 1", "no answer from 198.51.100.6"},
	} {
		dns[concrete(c.host)+"."] = strings.Fields(c.leads)
		f := r.check(Name{Host: c.host})[0]
		got := fmt.Sprint(f.Here, f.Through, len(f.Records))
		if got != c.want || !strings.Contains(f.Note, c.note) || c.note == "" && f.Note != "" {
			t.Errorf("%s: %s with the note %q, want %s with %q", c.host, got, f.Note, c.want, c.note)
		}
	}
}

// TestWithoutHairpin: if the rack cannot reach its public address, or its gateway answers there, a name with that
// address may still be ordered. So may one that also has an IPv6 address.
func TestWithoutHairpin(t *testing.T) {
	r := newRack(t, "apps.test", "10.0.0.1", records{
		"slipway-check.apps.test.": {"192.0.2.1"}, "www.test.": {"192.0.2.1"}, "both.test.": {"192.0.2.1", "2001:db8::1"},
	})
	for _, f := range r.check(Name{Host: "www.test"}, Name{Host: "both.test"}) {
		if !f.Here || len(f.Records) > 0 {
			t.Errorf("without an answer: %+v", f)
		}
	}
	r.serve("192.0.2.1:80", http.NotFound)
	if f := r.check(Name{Host: "www.test"})[0]; f.Here || !f.AtEntrance {
		t.Errorf("with the answer of a gateway: %+v", f)
	}
}

// TestInternalAddresses: neither a DNS record nor a redirect makes the rack connect to an internal address. The test's
// dial only records these attempts.
func TestInternalAddresses(t *testing.T) {
	dns := records{"redirect.test.": {"198.51.100.1"}, "proxy.test.": {"10.1.1.7"}}
	r := newRack(t, "apps.test", "10.0.0.1", dns)
	trusted := api.RouterSettings{TrustedProxies: []string{"10.1.1.0/24", "0.0.0.0/0", "169.254.0.0/24"}}
	r.Must(state.PutSettings{Settings: api.RackSettings{RouterSettings: trusted}})
	for _, addr := range []string{
		"127.0.0.1", "::1", "0.0.0.0", "0.0.0.7", "10.0.0.2", "172.16.0.1", "192.168.0.1", "100.64.0.1", "169.254.0.7",
		"fe80::7", "fd00::7", "fec0::7", "::ffff:10.0.0.2", "::ffff:0.0.0.0", "64:ff9b::a00:2", "2002:a00:2::", "224.0.0.1",
	} {
		dns["inside.test."] = []string{addr}
		if f := r.check(Name{Host: "inside.test"})[0]; f.Here || len(r.attempts()) > 0 {
			t.Fatalf("%s: %+v, after connections to %v", addr, f, r.attempts())
		}
	}
	r.serve("198.51.100.1:80", func(w http.ResponseWriter, req *http.Request) {
		http.Redirect(w, req, "http://10.1.1.7"+req.URL.Path, http.StatusFound)
	})
	r.serve("10.1.1.7:80", r.router)
	if f := r.check(Name{Host: "redirect.test"})[0]; f.Here || strings.Contains(fmt.Sprint(r.attempts()), "10.1.1.7") {
		t.Errorf("a redirect: %+v, after connections to %v", f, r.attempts())
	}
	if f := r.check(Name{Host: "proxy.test"})[0]; !f.Here {
		t.Errorf("a trusted proxy: %+v", f)
	}
}

// TestRouterWithoutToken: a router that lacks the token is not taken for somebody else's server.
func TestRouterWithoutToken(t *testing.T) {
	r := newRack(t, "apps.test", "10.0.0.1", records{
		"slipway-check.apps.test.": {"192.0.2.1"}, "www.test.": {"192.0.2.1"}, "proxy.test.": {"198.51.100.1"},
	})
	r.stuck = true
	r.serve("192.0.2.1:80", r.router)
	r.serve("198.51.100.1:80", r.router)
	found := r.check(Name{Host: "www.test"}, Name{Host: "proxy.test"})
	if !found[0].Here || found[1].Here || !strings.Contains(found[1].Note, "could not check") {
		t.Errorf("%+v", found)
	}
}

// TestManyNames: the most names that a rack can have, with many addresses each, cost a limited number of connections
// and tokens. Checking names again, or those that were announced, does not change the route table.
func TestManyNames(t *testing.T) {
	dns, addrs := records{}, []string{}
	for i := range 10 {
		addrs = append(addrs, fmt.Sprint("198.51.100.", i+1))
	}
	var names []Name
	var hosts []string
	for i := range api.AddedDomainsMax {
		host := fmt.Sprintf("customer-%d.test", i)
		dns[host+"."], names, hosts = addrs, append(names, Name{Host: host}), append(hosts, host)
	}
	r := newRack(t, "apps.test", "10.0.0.1", dns)
	r.prover.Check(t.Context(), r.View(), names[:1], hosts...)
	before := len(r.attempts())
	found := r.check(names...)
	connections, tokens := len(r.attempts())-before, len(r.View().RouteTable().Challenges)
	if connections > tokensMax*addressesMax*2 || tokens != tokensMax || r.tables != 1 {
		t.Errorf("%d connections, %d tokens, %d route tables", connections, tokens, r.tables)
	}
	if last := found[len(found)-1]; last.Here || !strings.Contains(last.Note, "could not check") {
		t.Errorf("a name beyond the limit: %+v", last)
	}
}
