package network

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	mdns "github.com/miekg/dns"

	"slipway/agent/dns"
	"slipway/api"
	"slipway/e2e/need"
)

// stranger is the address of every name on the simulated internet, where somebody owns the domains "shop" and "blog".
const stranger = "192.0.2.66"

// worldlyServer starts the DNS server of a node. It knows the given names of the rack, and answers any other name with
// the address stranger.
func worldlyServer(t *testing.T, n *Network, names map[string]string) {
	t.Helper()
	table := map[string][]netip.AddrPort{}
	for name, addr := range names {
		table[name] = []netip.AddrPort{netip.AddrPortFrom(netip.MustParseAddr(addr), 0)}
	}
	rack := dns.New(n.Gateway().String()+":53", "test.local")
	rack.Set(table)
	conn, err := net.ListenPacket("udp", n.Gateway().String()+":53")
	if err != nil {
		t.Fatal(err)
	}
	server := &mdns.Server{PacketConn: conn, Handler: mdns.HandlerFunc(func(w mdns.ResponseWriter, q *mdns.Msg) {
		if strings.HasSuffix(q.Question[0].Name, ".test.local.") {
			rack.ServeDNS(w, q)
			return
		}
		m := new(mdns.Msg).SetReply(q)
		if q.Question[0].Qtype == mdns.TypeA {
			m.Answer = []mdns.RR{&mdns.A{Hdr: mdns.RR_Header{Name: q.Question[0].Name, Rrtype: mdns.TypeA, Class: mdns.ClassINET}, A: net.ParseIP(stranger)}}
		}
		if err := w.WriteMsg(m); err != nil {
			t.Error(err)
		}
	})}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.ActivateAndServe() }) // until Shutdown
	t.Cleanup(func() { server.Shutdown(); serving.Wait() })
}

// lookupVar is the environment variable with the name that TestLookup resolves.
const lookupVar = "SLIPWAY_TEST_LOOKUP"

// TestLookup is not a test: TestWhoseANameIs runs it as a program that resolves a name with Go's
// resolver.
func TestLookup(t *testing.T) {
	name := need.Parent(t, lookupVar)
	addrs, err := (&net.Resolver{PreferGo: true}).LookupNetIP(t.Context(), "ip4", name)
	if err == nil {
		fmt.Printf("%s found\n", addrs[0])
	}
}

// musl resolves a name as the C library musl does (name_from_dns_search in its lookup_name.c). It looks up a name with
// at least ndots dots only as it is. For any other name, it tries the search domains first, and the first result
// counts.
func musl(t *testing.T, n *Network, resolvConf, name string) string {
	t.Helper()
	conf, err := mdns.ClientConfigFromReader(strings.NewReader(resolvConf))
	if err != nil {
		t.Fatal(err)
	}
	candidates := []string{name}
	if strings.Count(name, ".") < conf.Ndots && !strings.HasSuffix(name, ".") {
		candidates = nil
		for _, domain := range conf.Search {
			candidates = append(candidates, name+"."+domain)
		}
		candidates = append(candidates, name)
	}
	for _, c := range candidates {
		m, _, err := new(mdns.Client).Exchange(new(mdns.Msg).SetQuestion(mdns.Fqdn(c), mdns.TypeA), net.JoinHostPort(n.Gateway().String(), conf.Port))
		if err != nil {
			t.Fatal(err)
		}
		if len(m.Answer) > 0 {
			return m.Answer[0].(*mdns.A).A.String()
		}
	}
	return ""
}

// TestWhoseANameIs: "web.blog" is a service for the app blog, even if somebody has a host of that name in the top-level
// domain "blog". The app com does not take example.com from it. This holds for every C library and for Go. The JVM, Node
// and Python use the C library.
func TestWhoseANameIs(t *testing.T) {
	n := open(t, "world"+t.TempDir())
	defer func() {
		if err := n.Close(t.Context()); err != nil {
			t.Error(err)
		}
	}()
	worldlyServer(t, n, map[string]string{"web.stall": "10.88.0.7", "shop.shop": "10.88.0.8", "web.blog": "10.88.0.9", "example.com": "10.88.0.10"})
	e, err := n.Add(t.Context(), "pone")
	if err != nil {
		t.Fatal(err)
	}
	conf := string(n.ResolvConf("blog", nil))
	file := filepath.Join(t.TempDir(), "resolv.conf")
	if err := os.WriteFile(file, []byte(conf), 0o644); err != nil {
		t.Fatal(err)
	}
	// run resolves a name with a program that has the network and the resolv.conf of the process.
	run := func(name string, program ...string) string {
		args := append([]string{"--net=" + e.NetNS, "unshare", "-m", "sh", "-c", `mount --bind "$0" /etc/resolv.conf && exec "$@"`, file}, program...)
		cmd := exec.Command("nsenter", args...)
		cmd.Env = append(os.Environ(), lookupVar+"="+name)
		out, _ := cmd.Output() // the program fails if the name does not exist
		addr, _, _ := strings.Cut(string(out), " ")
		return addr
	}
	for name, want := range map[string]string{
		"web.stall": "10.88.0.7", "shop.shop": "10.88.0.8", "web.blog": "10.88.0.9", "web": "10.88.0.9", "example.com.test.local": "10.88.0.10",
		"example.com": stranger, "www.example.com": stranger, "web.blog.": stranger, // a final dot means the internet
	} {
		for library, got := range map[string]string{
			"glibc": run(name, "getent", "ahostsv4", name), "Go": run(name, os.Args[0], "-test.run=^TestLookup$"), "musl": musl(t, n, conf, name),
		} {
			if got != want {
				t.Errorf("%s resolves %s to %q, want %s", library, name, got, want)
			}
		}
	}
}

// TestPatienceIsUpToTheImage: resolv.conf sets no time-outs or attempts, because they would apply to every program in
// the container, whatever its image needs.
func TestPatienceIsUpToTheImage(t *testing.T) {
	n := &Network{cfg: Config{Domain: "test.local"}}
	for line := range strings.Lines(string(n.ResolvConf("shop", nil))) {
		if options, ok := strings.CutPrefix(strings.TrimSpace(line), "options "); ok && options != "ndots:2" {
			t.Errorf("processes get the options %q", options)
		}
	}
}

func TestOwnDNSSettingsComeAfterThoseOfTheRack(t *testing.T) {
	n := &Network{cfg: Config{Domain: "test.local"}}
	own := &api.DNSConfig{Nameservers: []string{"192.0.2.53"}, Searches: []string{"corp.example"}, Ndots: new(0)}
	want := fmt.Sprintf("nameserver %s\nnameserver 192.0.2.53\nsearch shop.test.local corp.example\noptions ndots:0\n", n.Gateway())
	if got := string(n.ResolvConf("shop", own)); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
