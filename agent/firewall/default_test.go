package firewall

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"testing"
	"time"

	"slipway/agent/network"
	"slipway/api"
	"slipway/e2e/need"
	"slipway/internal/isolation"
)

// byDefault returns a policy in which the services web declare TCP port 80, and bank has networks.
func byDefault() isolation.Policy {
	web := isolation.Service{Ports: []isolation.Port{{Number: 80}, {Number: 81, UDP: true}}}
	return isolation.Policy{ByDefault: true, Apps: map[api.AppName]isolation.App{
		"shop": {Services: map[api.ServiceName]isolation.Service{"web": web},
			Allowances: map[api.ServiceName][]api.AppName{"db": {"bank"}}},
		"guest": {Team: "guests", Services: map[api.ServiceName]isolation.Service{"web": web}},
		"host":  {Team: "guests"},
		"clone": {Confined: true},
		"bank": {Services: map[api.ServiceName]isolation.Service{"front": {Networks: []string{"a"}},
			"api": {Networks: []string{"a", "b"}, Protected: true}, "vault": {Networks: []string{"b"}, Isolated: true}}},
	}}
}

// check makes the servers say that a node enforces the policy.
func (r *rack) check(n *node) {
	first := netip.AddrPortFrom(n.net.Subnet().Addr(), 0)
	r.addresses[isolation.CheckingName] = append(r.addresses[isolation.CheckingName], first)
}

// TestOnlyDeclaredPortsAreOpen tries each pair of processes at three ports, on one bridge and between nodes.
func TestOnlyDeclaredPortsAreOpen(t *testing.T) {
	need.Time(t)
	t.Parallel()
	r, p := newRack(t, network.DirectNever), byDefault()
	r.tell(p) // so that the elements arrive as changes; the restart writes them as text
	var all []*process
	for i, service := range []string{"shop/web", "shop/db", "blog/web", "blog/web", "guest/web", "host/web", "clone/web",
		"bank/front", "bank/api", "bank/api", "bank/vault", "bank/mail"} {
		all = append(all, r.start(i%2, service))
		if err := within(all[i].NetNS, func() error { return echo(t, ":81") }); err != nil {
			t.Fatal(err)
		}
	}
	r.tell(p)
	for range 2 {
		for _, to := range all {
			for _, from := range all {
				for _, port := range []uint16{80, 81} {
					allowed := p.RefusesConnection(from.Key, to.Key, isolation.Port{Number: port}) == isolation.None
					r.expect(from.NetNS, netip.AddrPortFrom(to.Addr, port).String(), allowed, from.Key, to.Key)
				}
				if p.RefusesConnection(from.Key, to.Key, isolation.Port{Number: 81, UDP: true}) != isolation.None {
					continue
				}
				if err := call(from.NetNS, "udp4", to.Addr.String()+":81", answerWait); err != nil {
					t.Errorf("UDP from %s to %s: %v", from.Key, to.Key, err)
				}
			}
		}
		if call(all[2].NetNS, "udp4", all[0].at(), silence) == nil {
			t.Error("a port that is declared for TCP is open for UDP")
		}
		for _, n := range r.nodes {
			n.restart()
		}
	}
}

func TestHostPortsFollowWhatIsDeclared(t *testing.T) {
	t.Parallel()
	r := newRack(t, network.DirectNever)
	r.start(0, "shop/web", api.HostPort{Host: 9000, Port: 80, Protocol: api.TCP})
	r.start(0, "bank/api", api.HostPort{Host: 9001, Port: 80, Protocol: api.TCP})
	var callers []*process
	for node := range r.nodes {
		callers = append(callers, r.start(node, "blog/web"), r.start(node, "guest/web"), r.start(node, "bank/front"))
	}
	// Nothing is closed that an old table could open, so a node that has lost its servers still gets calls.
	p := byDefault()
	delete(p.Apps, "clone")
	delete(p.Apps, "guest")
	delete(p.Apps, "host")
	r.addresses[isolation.AwayName] = []netip.AddrPort{netip.AddrPortFrom(r.nodes[0].addr, 0)}
	r.tell(p)
	r.expect(callers[3].NetNS, "10.99.0.11:9000", true, "at a node that is away")
	delete(r.addresses, isolation.AwayName)
	r.tell(byDefault())
	for _, from := range callers {
		r.expect(from.NetNS, "10.99.0.11:9000", from.Key.App != "guest", from.Key, from.Addr)
		r.expect(from.NetNS, "10.99.0.11:9001", from.Key.App == "bank", from.Key, from.Addr)
	}
	r.expect(r.nodes[1].ns, "10.99.0.11:9000", true, "another node")
	r.expect(r.nodes[1].ns, "10.99.0.11:9001", false, "another node")
}

// TestANewProcessNeedNotWaitForOtherNodes sends one datagram, which nothing would send again.
func TestANewProcessNeedNotWaitForOtherNodes(t *testing.T) {
	t.Parallel()
	r := newRack(t, network.DirectNever)
	db := r.start(0, "shop/db")
	r.check(r.nodes[1])
	r.tell(byDefault())
	own, other := r.nodes[1].start("shop/job"), r.nodes[1].start("blog/job")
	if err := call(own.NetNS, "udp4", db.at(), answerWait); err != nil || r.nodes[1].MustAnnounce() {
		t.Errorf("a process that only its own node knows must wait: %v", err)
	}
	r.expect(other.NetNS, db.at(), false, "a new process of another app")
	delete(r.addresses, isolation.CheckingName)
	r.tell(byDefault())
	if call(own.NetNS, "udp4", db.at(), silence) == nil || !r.nodes[1].MustAnnounce() {
		t.Error("an unknown process gets through from a node that may not check it")
	}
}

func TestAnIsolatedServiceReachesNothingOutside(t *testing.T) {
	t.Parallel()
	r := newRack(t, network.DirectNever)
	vault, front, helper, n := r.start(0, "bank/vault"), r.start(0, "bank/front"), r.start(0, "bank/vault"), r.nodes[0]
	helper.Helper = true
	r.tell(byDefault())
	n.do(func() error { return n.Add(t.Context(), helper.id, helper.Process) })
	shell(t, r.nodes[1].ns, "ip addr add 10.99.0.99/24 dev eth0") // stands for a server outside the rack
	if err := within(r.nodes[1].ns, func() error { return echo(t, "10.99.0.99:2049") }); err != nil {
		t.Fatal(err)
	}
	for p, allowed := range map[*process]bool{vault: false, front: true, helper: true} {
		r.expect(p.NetNS, "10.99.0.99:2049", allowed, p.Key, p.Helper)
	}
}

func TestBroadcastsStayInTheirApp(t *testing.T) {
	t.Parallel()
	r := newRack(t, network.DirectNever)
	sender := r.start(0, "bank/front")
	hears := map[*process]bool{r.start(0, "bank/front"): true, r.start(0, "bank/api"): true,
		r.start(0, "bank/vault"): false, r.start(0, "blog/web"): false}
	r.tell(byDefault())
	group, ears := &net.UDPAddr{IP: net.IPv4(239, 1, 2, 3), Port: 99}, map[*process]*net.UDPConn{}
	for p := range hears {
		if err := within(p.NetNS, func() (err error) { ears[p], err = net.ListenMulticastUDP("udp4", nil, group); return err }); err != nil {
			t.Fatal(err)
		}
		defer ears[p].Close()
	}
	for _, to := range []string{group.String(), "10.88.1.255:99", "255.255.255.255:99"} {
		c, err := dial(sender.NetNS, "udp4", to, answerWait)
		if err != nil {
			t.Fatal(err)
		}
		c.Write([]byte(to))
		c.Close()
		for p, want := range hears {
			ears[p].SetDeadline(time.Now().Add(map[bool]time.Duration{true: 5 * time.Second, false: silence}[want]))
			if _, err := ears[p].Read(make([]byte, 100)); want && err != nil || !want && !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("%s, a packet for %s: %v; it should get it: %v", p.Key, to, err, want)
			}
		}
	}
}
