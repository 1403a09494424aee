package firewall

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"slipway/agent/network"
	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/internal/isolation"
)

// TestTheKernelDoesWhatThePolicySays tries each pair of processes, on one bridge and between nodes.
func TestTheKernelDoesWhatThePolicySays(t *testing.T) {
	need.Time(t)
	t.Parallel()
	for _, direct := range []network.Direct{network.DirectNever, network.DirectAlways} {
		r := newRack(t, direct)
		var all []*process
		for node := range r.nodes {
			for _, service := range []string{"bank/api", "bank/web", "shop/web", "blog/web"} {
				all = append(all, r.start(node, service))
			}
		}
		confined := allow("bank", "shop", "blog")
		confined.Apps["blog"] = isolation.App{Confined: true}
		whole := allow("bank", "shop")
		whole.Closed = true
		teams := isolation.Policy{Apps: map[api.AppName]isolation.App{"bank": {Team: "red"}, "shop": {Team: "red"}, "blog": {Team: "blue"}}}
		within := allow("bank", "blog")
		within.Apps["bank"] = isolation.App{Team: "red", Allow: within.Apps["bank"].Allow}
		within.Apps["shop"] = isolation.App{Team: "red", Confined: true}
		for _, p := range []isolation.Policy{{}, allow("bank", "shop"), allow("bank"), confined, whole, teams, within,
			{Apps: map[api.AppName]isolation.App{"bank": {Closed: true, Linked: []api.AppName{"blog"}}}}, {}} {
			r.tell(p)
			for _, to := range all {
				for _, from := range all {
					r.expect(from.NetNS, to.at(), p.Refuses(from.Key.App, to.Key) == isolation.None, direct, p, from.Key, from.Addr, to.Key)
				}
				for _, n := range r.nodes { // as routers, checks and scrapes do
					r.expect(n.ns, to.at(), true, direct, p, "node", n.addr)
				}
			}
		}
	}
}

func TestAChangeKeepsTheTable(t *testing.T) {
	t.Parallel()
	r := newRack(t, network.DirectNever)
	handle := func() string {
		first, _, _ := strings.Cut(shell(t, r.nodes[0].ns, "nft -a -t list table ip "+tableOf(r.nodes[0].net.Bridge())), "\n")
		return first
	}
	r.tell(allow("bank"))
	before := handle()
	p := r.start(0, "bank/api")
	r.start(1, "shop/web")
	r.tell(allow("bank", "shop"))
	r.tell(isolation.Policy{Closed: true})
	p.node.do(func() error { return errors.Join(p.node.Remove(t.Context(), p.id), p.node.repair(t.Context())) })
	if now := handle(); now != before || !strings.Contains(now, "handle") {
		t.Errorf("%q has become %q", before, now)
	}
}

func TestClosingEndsOnlyTheConnectionsThatItForbids(t *testing.T) {
	t.Parallel()
	r := newRack(t, network.DirectNever)
	bank := r.start(0, "bank/api")
	open := map[*process]net.Conn{}
	for node := range r.nodes {
		for _, service := range []string{"shop/web", "blog/web"} {
			p := r.start(node, service)
			c, err := dial(p.NetNS, "tcp4", bank.at(), answerWait)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			open[p] = c
		}
	}
	r.tell(allow("bank", "shop"))
	for _, n := range r.nodes {
		n.restart()
	}
	for p, c := range open {
		allowed, limit := p.Key.App == "shop", silence
		if err := exchange(c, answerWait); (err == nil) != allowed || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the connection of %s at %s: %v", p.Key, p.Addr, err)
		}
		r.expect(p.NetNS, bank.at(), allowed, "after a restart without servers", p.Key)
		if allowed {
			limit = answerWait
		}
		if err := call(p.NetNS, "udp4", bank.at(), limit); (err == nil) != allowed {
			t.Errorf("UDP of %s at %s: %v", p.Key, p.Addr, err)
		}
	}
}

// TestAProcessHasOnlyItsOwnAddress gives a process what only NET_ADMIN could do.
func TestAProcessHasOnlyItsOwnAddress(t *testing.T) {
	t.Parallel()
	r := newRack(t, network.DirectNever)
	near, far, shop, blog := r.start(0, "bank/api"), r.start(1, "bank/api"), r.start(0, "shop/web"), r.start(0, "blog/web")
	r.tell(allow("bank", "shop"))
	ears := map[*process]net.PacketConn{}
	for _, p := range []*process{near, far} {
		if err := within(p.NetNS, func() (err error) { ears[p], err = net.ListenPacket("udp", ":99"); return err }); err != nil {
			t.Fatal(err)
		}
		defer ears[p].Close()
	}
	send := func(p *process, from netip.Addr, to, word string) {
		if err := within(p.NetNS, func() error {
			c, err := (&net.Dialer{LocalAddr: &net.UDPAddr{IP: from.AsSlice()}}).Dial("udp", to)
			if err == nil {
				defer c.Close()
				_, err = c.Write([]byte(word))
			}
			return err
		}); err != nil {
			t.Errorf("%s: %v", word, err)
		}
	}
	gateway := strings.TrimSpace(shell(t, r.nodes[0].ns, "ip -br link show "+r.nodes[0].net.Bridge()+" | awk '{print $3}'"))
	shell(t, near.NetNS, "ip addr add fe80::2/64 dev eth0 nodad")
	shell(t, blog.NetNS, fmt.Sprintf(`ip addr add %s/32 dev eth0; ip addr add fe80::3/64 dev eth0 nodad
		ip neigh replace %s lladdr %s dev eth0; ip neigh replace fe80::2 lladdr %[3]s dev eth0
		ip neigh replace 10.88.1.1 lladdr %s dev eth0`, shop.Addr, near.Addr, near.MAC, gateway))
	index, _, _ := strings.Cut(shell(t, blog.NetNS, "ip -o link show eth0"), ":")
	send(blog, netip.Addr{}, "[fe80::2%"+index+"]:99", "over IPv6")
	send(blog, blog.Addr, "10.88.1.255:99", "to all neighbours")
	send(blog, blog.Addr, "255.255.255.255:99", "to everybody")
	for p, ear := range ears {
		send(blog, shop.Addr, p.Addr.String()+":99", "with the address of shop")
		send(shop, shop.Addr, p.Addr.String()+":99", "shop")
		b := make([]byte, 100)
		ear.SetDeadline(time.Now().Add(answerWait))
		if n, _, err := ear.ReadFrom(b); string(b[:n]) != "shop" {
			t.Errorf("bank at %s hears %q first: %v", p.Addr, b[:n], err)
		}
	}
	// With the hardware address of its neighbour, it must not get what is meant for that one.
	shell(t, blog.NetNS, "ip link set eth0 address "+near.MAC.String())
	send(blog, blog.Addr, "10.88.1.1:99", "teaches the bridge")
	r.expect(shop.NetNS, near.at(), true, "shop")
}

// TestAProcessSendsNothingIntoTheOverlay: at an address that the rack does not know, its datagram would arrive with the
// address of its node, and could have a packet of any process in it.
func TestAProcessSendsNothingIntoTheOverlay(t *testing.T) {
	t.Parallel()
	r := newRack(t, network.DirectNever)
	blog, other := r.start(1, "blog/web"), r.nodes[0]
	vni, err := strconv.Atoi(strings.TrimSpace(shell(t, other.ns, `ip -d link show type vxlan | sed -n 's/.*vxlan id \([0-9]*\).*/\1/p'`)))
	if err != nil {
		t.Fatal(err)
	}
	shell(t, other.ns, `ip addr add 10.99.0.99/24 dev eth0
		nft 'add table ip site; add chain ip site seen { type filter hook input priority -10; }
		add rule ip site seen ip daddr 10.99.0.99 udp length 108 counter comment "ours"
		add rule ip site seen ip daddr 10.99.0.99 udp length 109 counter comment "another"'`)
	c, err := dial(blog.NetNS, "udp4", "10.99.0.99:4789", answerWait)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for i := range 2 {
		c.Write(append(binary.BigEndian.AppendUint32([]byte{8, 0, 0, 0}, uint32(vni^i)<<8), make([]byte, 92+i)...))
	}
	seen := ""
	await.Eventually(t, "the datagram for another overlay", func() (string, bool) {
		seen = shell(t, other.ns, "nft list table ip site")
		return seen, strings.Contains(seen, `packets 1 bytes 129 comment "another"`)
	})
	if !strings.Contains(seen, `packets 0 bytes 0 comment "ours"`) {
		t.Error(seen)
	}
}

func TestHostPortsAreNoWayAround(t *testing.T) {
	need.Time(t)
	t.Parallel()
	r := newRack(t, network.DirectNever)
	r.start(0, "bank/api", api.HostPort{Host: 9000, Port: 80, Protocol: api.TCP})
	r.start(0, "bank/web", api.HostPort{Host: 9001, Port: 80, Protocol: api.TCP})
	var callers []*process
	for node := range r.nodes {
		callers = append(callers, r.start(node, "shop/web"), r.start(node, "blog/web"), r.start(node, "clone/web"))
	}
	p := allow("bank", "shop")
	p.Apps["clone"] = isolation.App{Confined: true}
	r.tell(p)
	for _, from := range callers {
		r.expect(from.NetNS, "10.99.0.11:9000", from.Key.App == "shop", from.Key, from.Addr)
		r.expect(from.NetNS, "10.99.0.11:9001", from.Key.App != "clone", from.Key, from.Addr)
	}
	// At an address that the rack does not know, a process arrives with that of its node, as a build does.
	shell(t, r.nodes[0].ns, "ip addr add 10.99.0.99/24 dev eth0")
	r.expect(callers[4].NetNS, "10.99.0.99:9000", false, "blog")
	r.expect(r.nodes[1].ns, "10.99.0.11:9000", false, "a build")
	r.expect(r.nodes[1].ns, "10.99.0.11:9001", true, "a build")
}

func TestWhatANodeDoesNotKnowIsClosed(t *testing.T) {
	t.Parallel()
	r := newRack(t, network.DirectNever)
	bank, blog := r.start(0, "bank/api"), r.start(0, "blog/web")
	policy := allow("bank", "shop")
	r.tell(policy)
	job, young := r.nodes[1].start("shop/job"), r.nodes[1].start("bank/api")
	r.expect(job.NetNS, young.at(), true, "on their own node")
	r.expect(blog.NetNS, young.at(), false, "a process that has just started")
	if err := call(job.NetNS, "tcp4", bank.at(), silence); !errors.Is(err, os.ErrDeadlineExceeded) && !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a caller that is not known must wait, and got: %v", err)
	}
	called := make(chan error)
	go func() { called <- call(job.NetNS, "tcp4", bank.at(), answerWait) }()
	r.list(job)
	r.tell(policy)
	if err := <-called; err != nil {
		t.Errorf("its call does not go on when it is known: %v", err)
	}
}

// TestAnAddressGivenOutAgain has a node that has lost its servers, and still takes the address for that of shop.
func TestAnAddressGivenOutAgain(t *testing.T) {
	t.Parallel()
	r := newRack(t, network.DirectNever)
	bank := r.start(0, "bank/api", api.HostPort{Host: 9000, Port: 80, Protocol: api.TCP})
	p, n, policy := r.start(1, "shop/web"), r.nodes[1], allow("bank", "shop")
	r.tell(policy)
	r.expect(p.NetNS, bank.at(), true, "shop")
	n.do(func() error { return n.Remove(t.Context(), p.id) })
	p.Key.App = "blog"
	soon, cancel := context.WithTimeout(t.Context(), silence)
	defer cancel()
	if err := n.Add(soon, "next", p.Process); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("a process starts at an address that the rack lists for another app: %v", err)
	}
	added := make(chan error)
	go func() { added <- within(n.ns, func() error { return n.Add(t.Context(), "next", p.Process) }) }()
	delete(r.addresses, "shop/web")
	r.tell(policy, n)
	if err := <-added; err != nil {
		t.Fatal(err)
	}
	r.expect(p.NetNS, bank.at(), false, "blog")
	r.addresses[isolation.AwayName] = []netip.AddrPort{netip.AddrPortFrom(r.nodes[0].addr, 0)}
	r.tell(policy, n)
	r.expect(p.NetNS, "10.99.0.11:9000", false, "blog, at the host port of a node that is down")
	if got := r.calls(); !strings.Contains(got, "shop/web bank/api 1 0\n") || !strings.Contains(got, "blog/web bank/api 0 1\n") {
		t.Errorf("the calls of both are not told apart:\n%s", got)
	}
}

func TestRulesComeBack(t *testing.T) {
	t.Parallel()
	r := newRack(t, network.DirectNever)
	bank, blog, n := r.start(0, "bank/api"), r.start(0, "blog/web"), r.nodes[0]
	r.tell(allow("bank", "blog"))
	shell(t, n.ns, "nft list ruleset >"+n.dir+"/old")
	r.tell(allow("bank"))
	table := tableOf(n.net.Bridge())
	for _, damage := range []string{"nft flush table ip " + table, "nft delete table bridge " + table,
		"nft flush ruleset; nft -f " + n.dir + "/old", "nft flush ruleset"} {
		if shell(t, n.ns, damage); n.kernel.intact() {
			t.Errorf("%s is not noticed", damage)
		}
		n.do(func() error { return n.repair(t.Context()) })
		r.expect(blog.NetNS, bank.at(), false, damage)
	}
	r.tell(allow("bank", "blog"))
	if err := os.WriteFile(TableFile(n.dir), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	n.restart()
	r.expect(blog.NetNS, bank.at(), false, "with a damaged file")
	n.do(func() error { return Remove(t.Context(), n.net.Bridge()) })
	if left := shell(t, n.ns, "nft list tables"); strings.Contains(left, table) {
		t.Errorf("left: %s", left)
	}
}

func TestANodeThatCannotEnforceSaysSo(t *testing.T) {
	t.Parallel()
	r := newRack(t, network.DirectNever)
	n, bank, blog := r.nodes[0], r.start(0, "bank/api"), r.start(1, "blog/web")
	report := func() (err error) {
		n.do(func() error { _, err = n.Report(t.Context()); return nil })
		return err
	}
	n.cfg.Dir = n.dir + "/missing" // as a full disk
	r.tell(allow("bank"))
	r.expect(blog.NetNS, bank.at(), false, "without the file")
	n.do(func() error {
		if n.Add(t.Context(), bank.id, bank.Process) == nil {
			t.Error("a process starts although the router does not know it")
		}
		return nil
	})
	if report() == nil {
		t.Error("the node reports rules that its router cannot read")
	}
	if n.cfg.Dir = n.dir; report() != nil {
		t.Errorf("with room again: %v", report())
	}
	n.cfg.RouterCalls = func(context.Context) ([]isolation.Count, error) { return nil, errors.New("404") }
	if report() == nil {
		t.Error("the node reports rules that its old router does not know")
	}
}

func TestEachCallIsCountedOnce(t *testing.T) {
	t.Parallel()
	r := newRack(t, network.DirectNever)
	bank, own, shop, blog := r.start(0, "bank/api"), r.start(1, "bank/web"), r.start(0, "shop/web"), r.start(1, "blog/web")
	r.nodes[1].SetNames(map[string][]netip.AddrPort{"api.bank": {netip.AddrPortFrom(bank.Addr, 80)}})
	all := func(allowed ...*process) {
		for _, p := range []*process{own, shop, blog} {
			r.expect(p.NetNS, bank.at(), slices.Contains(allowed, p), p.Key)
		}
	}
	all(own, shop, blog)
	if got, want := r.calls(), "shop/web bank/api 1 0\nblog/web bank/api 1 0\n"; got != want {
		t.Errorf("while all is open:\n%swant\n%s", got, want)
	}
	r.tell(allow("bank", "shop"))
	all(own, shop)
	r.calls()
	all(own, shop) // no agent sees these before the restart
	for _, n := range r.nodes {
		n.restart()
	}
	all(own, shop)
	if got, want := r.calls(), "shop/web bank/api 4 0\nblog/web bank/api 1 3\n"; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestDNSIsTestedAsAProcessWould(t *testing.T) {
	need.Time(t)
	t.Parallel()
	r := newRack(t, network.DirectNever)
	n := r.nodes[0]
	at := netip.AddrPortFrom(n.net.Gateway(), 53)
	await := func(what string, tested, blocked bool) {
		t.Helper()
		await.Eventually(t, what, func() (string, bool) {
			var a, b bool
			n.do(func() error { a, b = n.TestDNS(at, "test.local"); return nil })
			return fmt.Sprint(a, b), a == tested && b == blocked
		})
	}
	await("no result without a process", false, false)
	r.start(0, "shop/web")
	await("no result without a server", false, false)
	n.do(func() error {
		c, err := net.ListenPacket("udp4", at.String())
		if err == nil {
			t.Cleanup(func() { c.Close() })
			go dns.ActivateAndServe(nil, c, dns.HandlerFunc(dns.HandleFailed))
		}
		return err
	})
	await("an answer", true, false)
	shell(t, n.ns, `nft 'add table inet site; add chain inet site in_ { type filter hook input priority 0; policy drop; }
		add rule inet site in_ iifname lo accept'`)
	await("the other firewall", true, true)
	shell(t, n.ns, `nft 'insert rule inet site in_ iifname "slw*" accept'`)
	await("an answer with its rule", true, false)
}
