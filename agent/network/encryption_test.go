package network

import (
	"bufio"
	"flag"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.zx2c4.com/wireguard/wgctrl/wgtypes"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/hosts"
	"slipway/e2e/need"
)

var inKernel = flag.Bool("kernel", false, "fail unless it is the kernel that encrypts")

const (
	off, starting, on = api.EncryptionOff, api.EncryptionStarting, api.EncryptionOn
	opening, stopping = api.EncryptionOpening, api.EncryptionStopping
)

// secret is what connections send.
const secret = "a word that nobody may read"

// connection is an open connection to answer.
type connection struct {
	net.Conn
	lines *bufio.Reader
}

// connect opens a connection, and checks that the other end sees an address.
func connect(t *testing.T, from, to string, seen netip.Addr) *connection {
	t.Helper()
	c := &connection{}
	if err := inNamespace(t, from, func() (err error) { c.Conn, err = net.DialTimeout("tcp4", to, time.Minute); return err }); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(time.Minute))
	c.lines = bufio.NewReader(c)
	if line, err := c.lines.ReadString('\n'); err != nil || !strings.Contains(line, " "+seen.String()+":") {
		t.Fatalf("%s says %q, %v; want that it sees %s", to, line, err, seen)
	}
	return c
}

// talk sends the secret, in more than one packet, and reads it back.
func talk(t *testing.T, when string, all ...*connection) {
	t.Helper()
	sent := strings.Repeat(secret, 300) + "\n"
	for _, c := range all {
		c.SetDeadline(time.Now().Add(time.Minute))
		fmt.Fprint(c, sent)
		if got, err := c.lines.ReadString('\n'); err != nil || got != sent {
			t.Fatalf("%s: %d bytes came back from %s, of %d: %v", when, len(got), c.RemoteAddr(), len(sent), err)
		}
	}
}

// readable reports whether the secret can be read on the link of a host, while f runs.
func (h *host) readable(f func()) bool {
	h.t.Helper()
	var c *hosts.Capture
	h.do(func() (err error) { c, err = hosts.NewCapture("eth0"); return err })
	defer c.Close()
	f()
	frames, with, err := c.Count(secret)
	if err != nil || frames == 0 {
		h.t.Fatalf("%d frames: %v", frames, err)
	}
	return with > 0
}

// TestEncryptionOnAndOff: connections of processes, of routers and to host ports go through all phases, with their own
// addresses. Nothing is left afterwards.
func TestEncryptionOnAndOff(t *testing.T) {
	need.Time(t)
	for _, mode := range modes {
		t.Run(mode.name, func(t *testing.T) {
			t.Parallel()
			m := newMesh(t, machines(t, 2, mode.first))
			one, two := m.hosts[0], m.hosts[1]
			a, b := one.process("pone"), two.process("ptwo", hostPorts(8080, 80)...)
			web, port := b.Addr.String()+":80", two.cfg.Underlay.String()+":8080"
			open := []*connection{connect(t, a.NetNS, web, a.Addr), connect(t, one.ns, web, one.Gateway()),
				connect(t, a.NetNS, port, a.Addr), connect(t, b.NetNS, a.Addr.String()+":80", b.Addr)}
			routes := func() string { return commands(t, one.ns, "ip -4 rule", "ip -4 route show proto 83") }
			before := routes()
			for _, phase := range []api.EncryptionPhase{off, starting, on, opening, stopping, off} {
				m.tell(0, phase)
				if mode.first == DirectNever { // on a direct route, the strict filter of the hosts drops while only one has switched
					talk(t, fmt.Sprintf("one node in phase %q", phase), open...)
				}
				m.enter(phase)
				plain := one.readable(func() { talk(t, string(phase), open...) })
				if plain != (phase == off || phase == stopping) {
					t.Errorf("phase %q: plain text on the link: %v", phase, plain)
				}
				if mtu := mtuOf(t, a.NetNS, "eth0"); mtu != map[bool]int{true: 1450, false: 1420}[phase == off] {
					t.Errorf("phase %q: a running process has MTU %d", phase, mtu)
				}
				if phase != on {
					continue
				}
				if *inKernel && !one.WireGuard().Kernel {
					t.Error("it is not the kernel that encrypts")
				}
				talk(t, "new connections", connect(t, a.NetNS, web, a.Addr), connect(t, a.NetNS, port, a.Addr))
				talk(t, "from a node to a host port", connect(t, one.ns, port, one.cfg.Underlay))
				serve(t, two, 22, "program")
				if name, _, err := ask(t, a.NetNS, api.TCP, two.cfg.Underlay.String()+":22"); err == nil {
					t.Errorf("a process reaches a program of another node: %q", name)
				}
			}
			if now := routes(); now != before || strings.Contains(one.state(), one.tunnel.name) {
				t.Errorf("before:\n%s\nafterwards:\n%s", before, one.state())
			}
			if _, err := os.Stat(socketDir + one.tunnel.name + ".sock"); err == nil {
				t.Error("the control socket is left")
			}
		})
	}
}

// TestPlainPacketsAreRefused: when all have switched, a node neither takes nor sends a plain packet of a process.
func TestPlainPacketsAreRefused(t *testing.T) {
	need.Time(t)
	for _, mode := range modes {
		t.Run(mode.name, func(t *testing.T) {
			t.Parallel()
			m := newMesh(t, machines(t, 2, mode.first))
			one, two := m.hosts[0], m.hosts[1]
			a, b := one.process("pone"), two.process("ptwo", hostPorts(8080, 80)...)
			commands(t, two.ns, "sysctl -q -w net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.eth0.rp_filter=0")
			inbox := listen(t, b.NetNS, ":81")
			send := func(to string) {
				err := inNamespace(t, a.NetNS, func() error {
					c, err := net.Dial("udp4", to)
					if err == nil {
						fmt.Fprint(c, secret)
						c.Close()
					}
					return err
				})
				if err != nil {
					t.Fatal(err)
				}
			}
			m.enter(starting, on)
			m.tell(0, off) // like a node of an older version
			if send(b.Addr.String() + ":81"); heard(inbox, secret) {
				t.Error("a plain packet has arrived")
			}
			m.tell(1, opening)
			eventually(t, "a plain packet, when that is accepted", func() string {
				send(b.Addr.String() + ":81")
				return fmt.Sprint(heard(inbox, secret))
			}, "true")

			m.enter(off, starting, on)
			commands(t, one.ns, "ip link del "+one.tunnel.name, fmt.Sprint("ip route add ", two.Subnet(), " via ", two.cfg.Underlay))
			if one.readable(func() {
				send(b.Addr.String() + ":81")
				send(two.cfg.Underlay.String() + ":8080")
				connect(t, one.ns, two.cfg.Underlay.String()+":8080", one.cfg.Underlay) // later frames, which the capture must have
			}) {
				t.Error("without its tunnel, a node sends plain packets")
			}
		})
	}
}

// TestEncryptionIsRepaired: a connection stays, and stays encrypted, whatever happens to the agent, the rules, the
// routes, the device and its process.
func TestEncryptionIsRepaired(t *testing.T) {
	need.Time(t)
	t.Parallel()
	m := newMesh(t, machines(t, 2, DirectAuto))
	one, two := m.hosts[0], m.hosts[1]
	a, b := one.process("pone"), two.process("ptwo")
	m.enter(starting, on)
	c, key := connect(t, a.NetNS, b.Addr.String()+":80", a.Addr), one.WireGuard().Key
	for _, damage := range []struct {
		what string
		do   func()
	}{
		{"a new agent", one.open},
		{"flushed rules", func() { commands(t, one.ns, "nft flush ruleset") }},
		{"flushed routes", func() { commands(t, one.ns, "ip route flush proto 83") }},
		{"a link that is down", func() { commands(t, one.ns, "ip link set "+one.tunnel.name+" down") }},
		{"a killed process", func() { one.cfg.WireGuard.Process.Stop() }},
		{"a removed device", func() { commands(t, one.ns, "ip link del "+one.tunnel.name) }},
	} {
		one.do(func() error { one.repair(t.Context()); return nil }) // which remembers the rules
		plain := two.readable(func() {
			damage.do()
			one.do(func() error { one.repair(t.Context()); return nil })
			m.enter(on)
			talk(t, damage.what, c)
		})
		if plain || one.WireGuard().Key != key || !strings.Contains(commands(t, one.ns, "nft list ruleset"), "plain_in") {
			t.Errorf("after %s: plain text %v, report %+v", damage.what, plain, one.WireGuard())
		}
	}
}

// TestKeysComeAndGo: a node makes a new key if its file is gone, and the device forgets a node that was removed.
func TestKeysComeAndGo(t *testing.T) {
	need.Time(t)
	t.Parallel()
	m := newMesh(t, machines(t, 2, DirectNever))
	one, two := m.hosts[0], m.hosts[1]
	a, b := one.process("pone"), two.process("ptwo")
	m.enter(starting, on)
	c, old, file := connect(t, a.NetNS, b.Addr.String()+":80", a.Addr), two.WireGuard().Key, two.cfg.WireGuard.KeyFile
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	two.open()
	m.enter(on)
	talk(t, "with a new key", c)
	if info, err := os.Stat(file); err != nil || info.Mode() != 0o600 || two.WireGuard().Key == old {
		t.Errorf("the key is the old one, or others can read it: %v, %v", info, err)
	}
	one.set([]Peer{{Node: "n9", Addr: netip.MustParseAddr("10.99.0.99"), Subnet: netip.MustParsePrefix("10.88.99.0/24")}})
	if device, err := one.readTunnel(); err != nil || len(device.Peers) > 0 {
		t.Errorf("peers are left: %v", err)
	}
}

// TestANodeAlonePaysNothing: without peers there is no device, no process and no smaller MTU. A process from that time
// sends packets of full size, encrypted, after another node has joined.
func TestANodeAlonePaysNothing(t *testing.T) {
	t.Parallel()
	both := machines(t, 2, DirectAuto)
	one, two := both[0], both[1]
	m := newMesh(t, both[:1])
	checkAlone := func(when string) {
		t.Helper()
		if w := one.WireGuard(); w.Phase != on || w.Problem != "" || strings.Contains(one.state(), one.tunnel.name+":") {
			t.Fatalf("%s: report %+v, and:\n%s", when, w, one.state())
		}
		if c := one.cfg.WireGuard.Process.(*child); c.cmd != nil && c.cmd.ProcessState == nil {
			t.Errorf("%s: wireguard-go runs", when)
		}
	}
	m.enter(on)
	a := one.process("pone")
	if checkAlone("at first"); mtuOf(t, a.NetNS, "eth0") != 1500 {
		t.Errorf("a process has MTU %d", mtuOf(t, a.NetNS, "eth0"))
	}

	two.cfg.Rack, two.cfg.Name = one.cfg.Rack, two.cfg.Name+"1"
	two.cfg.WireGuard.KeyFile, two.cfg.WireGuard.Process = filepath.Join(t.TempDir(), "key"), &child{ns: two.ns}
	two.open()
	m.hosts = both
	plain := one.readable(func() {
		m.enter(on)
		b := two.process("ptwo")
		talk(t, "after the join", connect(t, a.NetNS, b.Addr.String()+":80", a.Addr),
			connect(t, b.NetNS, a.Addr.String()+":80", b.Addr))
	})
	if mtu := mtuOf(t, a.NetNS, "eth0"); plain || mtu != 1420 {
		t.Errorf("after the join: plain text %t, MTU %d", plain, mtu)
	}

	m.hosts = both[:1]
	m.enter(on)
	checkAlone("after the other node has left")
}

// TestTheTestChangesNoTraffic: nodes find out whether their port is open, while packets keep their routes and size.
func TestTheTestChangesNoTraffic(t *testing.T) {
	need.Time(t)
	t.Parallel()
	m := newMesh(t, machines(t, 2, DirectAuto))
	one, two := m.hosts[0], m.hosts[1]
	a, b := one.process("pone"), two.process("ptwo")
	c := connect(t, a.NetNS, b.Addr.String()+":80", a.Addr)
	commands(t, two.ns, "nft add table ip t", "nft add chain ip t in { type filter hook input priority 0 ; }",
		"nft add rule ip t in udp dport 7425 drop")
	m.until(api.EncryptionTesting, func(i int, w *api.WireGuard) bool { return w.Problem == "" && !w.Reaches(idOf(1-i)) })
	talk(t, "with a closed port", c)
	commands(t, two.ns, "nft delete table ip t")
	m.enter(api.EncryptionTesting)
	if !one.readable(func() { talk(t, "with an open port", c) }) || mtuOf(t, a.NetNS, "eth0") != 1450 {
		t.Error("the test has changed the route or the MTU")
	}

	received := func() int64 { return two.tunnel.sessions[one.tunnel.key.PublicKey()].received }
	before := received()
	one.do(func() error { one.nudge(); return nil })
	eventually(t, "a packet that keeps the session alive", func() string {
		m.tell(1, api.EncryptionTesting)
		return fmt.Sprint(received() > before)
	}, "true")
	m.enter(starting, on)
	if one.readable(func() { talk(t, "after the switch", c) }) {
		t.Error("plain text after the switch")
	}
}

func TestCheckConnected(t *testing.T) {
	unreached := map[api.NodeID]api.WireGuardLink{"b": {Unreached: true}}
	for _, c := range []struct {
		phase api.EncryptionPhase
		own   api.WireGuard
		other Member
		want  string
	}{
		{on, api.WireGuard{Phase: on}, Member{}, "<nil>"},
		{on, api.WireGuard{}, Member{}, "open UDP port 7425"},
		{on, api.WireGuard{Phase: on, Links: unreached}, Member{}, "open UDP port 7425"},
		{on, api.WireGuard{Phase: on, Problem: "no TUN"}, Member{}, "no TUN"},
		{on, api.WireGuard{Phase: on, Links: unreached}, Member{Silent: true}, "<nil>"},
		{starting, api.WireGuard{Phase: starting, Links: unreached}, Member{}, "<nil>"},
	} {
		e := Encryption{Phase: c.phase, Self: "a", Nodes: map[api.NodeID]Member{"a": {WireGuard: c.own}, "b": c.other}}
		if got := fmt.Sprint(e.checkConnected()); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

// TestBothChooseTheSameThird: it is the first node that hears both, and none while the two may still find each other.
func TestBothChooseTheSameThird(t *testing.T) {
	nodes := map[api.NodeID]Member{}
	set := func(id api.NodeID, down bool, links map[api.NodeID]api.WireGuardLink, want api.NodeID) {
		t.Helper()
		nodes[id] = Member{WireGuard: api.WireGuard{Phase: on, Links: links}, Down: down}
		a, b := Encryption{Self: "a", Nodes: nodes}.relay("b"), Encryption{Self: "b", Nodes: nodes}.relay("a")
		if a != want || b != want {
			t.Errorf("with %+v: %q and %q, want %q", nodes, a, b, want)
		}
	}
	for _, id := range []api.NodeID{"a", "b", "c", "d"} {
		set(id, false, nil, "")
	}
	set("a", false, map[api.NodeID]api.WireGuardLink{"b": {Unreached: true}}, "")
	set("a", false, map[api.NodeID]api.WireGuardLink{"b": {Unreached: true, Silent: true}}, "c")
	set("c", true, nil, "d")
	set("d", false, map[api.NodeID]api.WireGuardLink{"b": {Unreached: true}}, "")
}

// TestNodesBehindNAT: they reach a node with a known address, and each other through that one.
func TestNodesBehindNAT(t *testing.T) {
	need.Time(t)
	t.Parallel()
	all := machines(t, 3, DirectAuto)
	commands(t, all[0].ns, "ip route add default via 10.99.0.1")
	all[1].behindNAT(1)
	all[2].behindNAT(2)
	m := newMesh(t, all)
	var processes []Endpoint
	for i, h := range all {
		processes = append(processes, h.process(api.ProcessID(fmt.Sprint("p", i)), hostPorts(8080, 80)...))
	}
	m.until(starting, func(i int, w *api.WireGuard) bool {
		return i == 0 && w.Links["n2"].NAT && w.Links["n3"].NAT || i > 0 && !w.Links["n1"].Unreached
	})
	all[1].giveUp("n3")
	m.enter(starting, on)
	if there, back := all[1].WireGuard().Links["n3"], all[2].WireGuard().Links["n2"]; there.Via != "n1" || back.Via != "n1" {
		t.Errorf("links %+v and %+v", there, back)
	}
	var open []*connection
	for i, from := range processes {
		for k, to := range processes {
			if i != k {
				open = append(open, connect(t, from.NetNS, to.Addr.String()+":80", from.Addr),
					connect(t, from.NetNS, all[k].cfg.Underlay.String()+":8080", from.Addr),
					connect(t, all[i].ns, to.Addr.String()+":80", all[i].Gateway()))
			}
		}
	}
	if all[0].readable(func() { talk(t, "behind NAT", open...) }) {
		t.Error("plain text on the link")
	}
	eventually(t, "an answer to the test packet that is relayed", func() string {
		all[1].do(func() error { return all[1].testPaths(time.Now()) })
		return fmt.Sprint(len(all[1].pathWatch.suspects))
	}, "0")
	for _, h := range all {
		h.open()
	}
	all[0].cfg.WireGuard.Process.Stop()
	m.enter(on)
	talk(t, "with new agents and a new process", open...)
}

// TestAPortInUse: a second rack on a machine says which port it lacks. Its traffic goes on, and it works with another.
func TestAPortInUse(t *testing.T) {
	need.Time(t)
	t.Parallel()
	m := newMesh(t, machines(t, 2, DirectNever))
	m.enter(starting, on)
	var others []*host
	for i, h := range m.hosts {
		cfg := h.cfg
		cfg.Name, cfg.Dir, cfg.Cluster = m.hosts[0].cfg.Rack+"second", t.TempDir(), netip.MustParsePrefix("10.89.0.0/16")
		cfg.Subnet = netip.MustParsePrefix(fmt.Sprintf("10.89.%d.0/24", i))
		others = append(others, &host{t: t, ns: h.ns, cfg: cfg})
	}
	second := newMesh(t, others)
	a, b := m.hosts[0].process("pone"), m.hosts[1].process("ptwo")
	x, y := others[0].process("pthree"), others[1].process("pfour")
	open := []*connection{connect(t, a.NetNS, b.Addr.String()+":80", a.Addr), connect(t, x.NetNS, y.Addr.String()+":80", x.Addr)}
	second.until(starting, func(i int, w *api.WireGuard) bool {
		return strings.Contains(w.Problem, "UDP port 7425 is in use") && w.Links[idOf(1-i)].Plain
	})
	talk(t, "with one port for two racks", open...)
	for _, h := range others {
		h.cfg.WireGuard.Addr, _ = ParseWireGuardAddr(":7426")
		h.open()
	}
	second.enter(starting, on)
	if m.hosts[0].readable(func() { talk(t, "with a port for each", open...) }) {
		t.Error("plain text on the link")
	}
}

// TestRunFollowsTheSessions: nodes switch by themselves once a handshake gets through.
func TestRunFollowsTheSessions(t *testing.T) {
	t.Parallel()
	m := newMesh(t, machines(t, 2, DirectNever))
	one := m.hosts[0]
	m.tell(0, starting)
	ended := make(chan error, 1)
	go func() { ended <- inNamespace(t, one.ns, func() error { return one.Run(t.Context()) }) }()
	t.Cleanup(func() { <-ended })
	if link := one.WireGuard().Links["n2"]; !link.Plain {
		t.Errorf("without a handshake: %+v", link)
	}
	await.For(t, "the switch", 2*time.Minute, func() (string, bool) {
		m.tell(1, starting)
		return fmt.Sprint(one.WireGuard()), len(one.WireGuard().Links) == 0
	})
}

// TestSilenceEndsASession: a handshake of the past is no reason to call a peer reached.
func TestSilenceEndsASession(t *testing.T) {
	key, now := wgtypes.Key{1}, time.Unix(1e9, 0)
	e := Encryption{Phase: on, Self: "a", Nodes: map[api.NodeID]Member{
		"b": {WireGuard: api.WireGuard{Key: key.String(), Phase: on}},
	}}
	device := []wgtypes.Peer{{PublicKey: key, LastHandshakeTime: now, ReceiveBytes: 92}}
	var sessions map[wgtypes.Key]session
	var plan map[api.NodeID]tunnelPeer
	look := func(after time.Duration, unreached, silent bool) {
		t.Helper()
		now = now.Add(after)
		sessions = observe(sessions, device, now)
		plan = e.plan([]Peer{{Node: "b"}}, plan, sessions, now)
		if link := plan["b"].link; link.Unreached != unreached || link.Silent != silent || link.Plain {
			t.Errorf("%+v", link)
		}
	}
	look(0, false, false)
	look(silenceMax, true, false)
	look(directMax, true, true)
	device[0].ReceiveBytes++
	look(time.Second, false, false)
	sessions = nil // a new agent
	look(sessionMax, true, false)
}

func TestWireGuardAddresses(t *testing.T) {
	for _, bad := range []string{"7425", "192.0.2.1", ":0", ":70000", "example.org:1", "[fd00::1]:1", "0.0.0.0:1"} {
		if _, err := ParseWireGuardAddr(bad); api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), bad) {
			t.Errorf("%s: %v", bad, err)
		}
	}
	if at, err := ParseWireGuardAddr("192.0.2.1:9"); err != nil || at.String() != "192.0.2.1:9" {
		t.Errorf("%s, %v", at, err)
	}
}
