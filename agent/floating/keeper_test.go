package floating

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/hosts"
	"slipway/e2e/need"
	"slipway/internal/durable"
)

// dirKey makes the test program a keeper, with this directory. It reads route tables from its standard input.
const dirKey = "SLIPWAY_FLOATING_DIR"

const patience = time.Minute

func TestMain(m *testing.M) {
	dir := os.Getenv(dirKey)
	if dir == "" {
		os.Exit(m.Run())
	}
	k := New(Config{Dir: "/run/floating", Listens: netip.IPv4Unspecified(), Log: slog.Default(),
		Outdated: func() bool {
			_, err := os.Stat(filepath.Join(dir, "outdated"))
			return err == nil
		},
		Router: func(context.Context) (api.RouterStatus, error) {
			if _, err := os.Stat(filepath.Join(dir, "sick")); err == nil {
				return api.RouterStatus{}, errors.New("sick")
			}
			return api.RouterStatus{Version: 1}, nil
		}})
	go k.Run(context.Background(), api.NodeID(filepath.Base(dir)), func() {
		doc, _ := json.Marshal(k.Report())
		if err := durable.WriteFile(filepath.Join(dir, "report"), doc); err != nil {
			panic(err)
		}
	})
	for in := json.NewDecoder(os.Stdin); ; {
		var t api.RouteTable
		if in.Decode(&t) != nil {
			return
		}
		k.Set(&t)
	}
}

// node is a host with a keeper, and a server that answers each line with the name of the host.
type node struct {
	*hosts.Host
	t      *testing.T
	keeper *hosts.Cmd
	in     io.Writer
}

// lan is three nodes and a client, and a free address of each family.
type lan struct {
	t               *testing.T
	a, b, c, client *node
	addrs           []string
	table           api.RouteTable
}

func newLAN(t *testing.T) *lan {
	need.Root(t)
	need.Program(t, "nft", "ip")
	t.Parallel()
	rig, err := hosts.New(hosts.Config{Dir: t.TempDir(), Names: []string{"a", "b", "c", "client"}, Bound: true,
		Subnet: netip.MustParsePrefix("192.0.2.0/24")})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { rig.Close() })
	var all []*node
	for i, h := range rig.Hosts() {
		n := &node{Host: h, t: t}
		n.run("ip", "addr", "add", fmt.Sprintf("2001:db8::%d/64", 10+i), "dev", "eth0", "nodad")
		n.serve()
		all = append(all, n)
	}
	for _, n := range all[:3] {
		n.start()
	}
	return &lan{t: t, a: all[0], b: all[1], c: all[2], client: all[3], addrs: []string{"192.0.2.50", "2001:db8::50"}}
}

func (n *node) run(name string, args ...string) string {
	n.t.Helper()
	out, err := n.Command(n.t.Context(), name, args...).CombinedOutput()
	if err != nil {
		n.t.Fatalf("%s %q: %v: %s", name, args, err, out)
	}
	return string(out)
}

func (n *node) serve() {
	var l net.Listener
	if err := n.Within(func() (err error) { l, err = net.Listen("tcp6", "[::]:80"); return err }); err != nil {
		n.t.Fatal(err)
	}
	var l4 net.Listener
	if err := n.Within(func() (err error) { l4, err = net.Listen("tcp4", ":80"); return err }); err != nil {
		n.t.Fatal(err)
	}
	for _, l := range []net.Listener{l, l4} {
		n.t.Cleanup(func() { l.Close() })
		go func() {
			for c, err := l.Accept(); err == nil; c, err = l.Accept() {
				go func() {
					defer c.Close()
					lines := bufio.NewScanner(c)
					for lines.Buffer(nil, 1<<20); lines.Scan(); {
						fmt.Fprintln(c, n.Name())
					}
				}()
			}
		}()
	}
}

func (n *node) start() {
	keeper := n.Command(context.Background(), os.Args[0])
	keeper.Env = append(os.Environ(), dirKey+"="+n.Dir())
	var log strings.Builder
	keeper.Stderr = &log
	var err error
	if n.in, err = keeper.StdinPipe(); err == nil {
		err = keeper.Start()
	}
	if n.keeper = keeper; err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() {
		keeper.Process.Kill()
		keeper.Wait()
		n.t.Logf("%s:\n%s", n.Name(), &log)
	})
}

func (n *node) kill() {
	n.keeper.Process.Kill()
	n.keeper.Wait()
	os.Remove(filepath.Join(n.Dir(), "report"))
}

func (n *node) report() (r api.EdgeReport) {
	doc, _ := os.ReadFile(filepath.Join(n.Dir(), "report"))
	_ = json.Unmarshal(doc, &r) // there may be none yet
	return r
}

// tell gives some nodes the same order for all addresses.
func (l *lan) tell(f api.FloatingAddress, nodes ...*node) {
	l.table.Floating = nil
	for _, f.Addr = range l.addrs {
		l.table.Floating = append(l.table.Floating, f)
	}
	for _, n := range nodes {
		if err := json.NewEncoder(n.in).Encode(l.table); err != nil {
			l.t.Fatal(err)
		}
	}
}

// await waits until a node reports a state for all addresses, with a problem that contains a text.
func (l *lan) await(n *node, state api.FloatingState, problem string) {
	l.t.Helper()
	for _, addr := range l.addrs {
		await.For(l.t, fmt.Sprintf("%s %s on %s", addr, state, n.Name()), patience, func() (string, bool) {
			r := n.report().Of(addr)
			return fmt.Sprint(r), r.State == state && strings.Contains(r.Problem, problem) && (problem == "") == (r.Problem == "")
		})
	}
}

func (l *lan) dial(addr string, limit time.Duration) (c net.Conn, err error) {
	err = l.client.Within(func() error { c, err = net.DialTimeout("tcp", net.JoinHostPort(addr, "80"), limit); return err })
	return c, err
}

// who returns the host that answers on a connection, or the error. The question needs many packets.
func who(c net.Conn) (name string) {
	c.SetDeadline(time.Now().Add(patience))
	fmt.Fprintln(c, strings.Repeat("?", 200<<10))
	if _, err := fmt.Fscanln(c, &name); err != nil {
		return err.Error()
	}
	return name
}

// connect returns a connection to each address, as soon as new ones lead to a node.
func (l *lan) connect(n *node) (conns []net.Conn) {
	l.t.Helper()
	for _, addr := range l.addrs {
		await.For(l.t, n.Name()+" at "+addr, patience, func() (string, bool) {
			c, err := l.dial(addr, time.Second)
			if err != nil {
				return err.Error(), false
			}
			name := who(c)
			if name != n.Name() {
				c.Close()
				return name, false
			}
			l.t.Cleanup(func() { c.Close() })
			conns = append(conns, c)
			return name, true
		})
	}
	return conns
}

func (l *lan) still(conns []net.Conn, n *node, when string) {
	l.t.Helper()
	for _, c := range conns {
		if name := who(c); name != n.Name() {
			l.t.Fatalf("%s, the connection to %s at %s gets: %s", when, n.Name(), c.RemoteAddr(), name)
		}
	}
}

func (l *lan) awaitGone(n *node) {
	l.t.Helper()
	await.For(l.t, "end of the addresses and rules on "+n.Name(), patience, func() (string, bool) {
		out := n.run("ip", "addr") + n.run("nft", "list", "tables")
		return out, !strings.Contains(out, l.addrs[0]) && !strings.Contains(out, l.addrs[1]) && !strings.Contains(out, "table")
	})
}

func TestAHandoverKeepsConnections(t *testing.T) {
	need.Time(t)
	l := newLAN(t)
	l.tell(api.FloatingAddress{Holder: "a", Deputy: "b", Term: 1}, l.a, l.b, l.c)
	l.await(l.a, api.FloatingHeld, "")
	old := l.connect(l.a)
	move := api.FloatingAddress{Holder: "b", Deputy: "c", From: "a", FromMAC: l.a.report().Floating[0].MAC, Term: 2}
	l.tell(move, l.a, l.b, l.c)
	l.await(l.b, api.FloatingHeld, "")
	fresh := l.connect(l.b)
	l.still(old, l.a, "after the move")

	// The old holder has to ask for the client, and the client for the address. Neither may lead clients back.
	for _, asks := range []*node{l.a, l.client} {
		asks.run("ip", "neigh", "flush", "all")
		l.still(old, l.a, "after "+asks.Name()+" has asked for its neighbours")
		for _, addr := range l.addrs {
			if known := l.client.run("ip", "neigh", "show", addr); strings.Contains(known, move.FromMAC) {
				t.Errorf("after %s has asked for its neighbours, the client knows: %s", asks.Name(), known)
			}
		}
	}
	for _, n := range []*node{l.a, l.b} {
		n.kill()
		n.start()
		l.tell(move, n)
	}
	l.await(l.a, api.FloatingFinishing, "")
	l.await(l.b, api.FloatingHeld, "")
	l.still(old, l.a, "after the agents have started again")
	l.still(fresh, l.b, "after the agents have started again")

	for _, c := range old {
		c.Close()
	}
	l.await(l.a, api.FloatingReady, "")
	l.tell(api.FloatingAddress{Holder: "b", Deputy: "c", Term: 2}, l.a, l.b, l.c)
	l.awaitGone(l.a)
	l.still(fresh, l.b, "after the handover")
	fmt.Fprintln(l.b.in, "{}") // the rack has no addresses any more
	l.awaitGone(l.b)
}

func TestTheAddressLeavesANodeThatFails(t *testing.T) {
	need.Time(t)
	l := newLAN(t)
	l.tell(api.FloatingAddress{Holder: "a", Deputy: "b", Term: 1}, l.a, l.b, l.c)
	l.connect(l.a)
	l.await(l.b, api.FloatingReady, "")
	if err := l.a.PowerOff(); err != nil {
		t.Fatal(err)
	}
	l.connect(l.b)

	l.tell(api.FloatingAddress{Holder: "c", Term: 2}, l.c) // b hears of it only on the Ethernet
	l.await(l.c, api.FloatingHeld, "")
	l.connect(l.c)
	l.c.kill()
	l.awaitGone(l.c) // only the kernel is left to remove them
	l.connect(l.b)

	if err := os.WriteFile(filepath.Join(l.b.Dir(), "sick"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	l.await(l.b, api.FloatingUnable, "its router does not answer")
	l.awaitGone(l.b)
	if err := os.Rename(filepath.Join(l.b.Dir(), "sick"), filepath.Join(l.b.Dir(), "outdated")); err != nil {
		t.Fatal(err)
	}
	l.await(l.b, api.FloatingUnable, "its router has an outdated route table")
}

func TestAnAddressOfAnotherMachineIsNotTaken(t *testing.T) {
	need.Time(t)
	l := newLAN(t)
	l.c.run("ip", "addr", "add", l.addrs[0]+"/24", "dev", "eth0")
	l.c.run("ip", "addr", "add", l.addrs[1]+"/64", "dev", "eth0", "nodad")
	l.tell(api.FloatingAddress{Holder: "a", Deputy: "b", Term: 1}, l.a, l.b, l.c)
	l.await(l.a, api.FloatingTaken, "another machine has this address: 02:68:c0:00:02:0c")
	l.await(l.c, api.FloatingUnable, "is an address of the machine itself")
	l.connect(l.c)
	for problem, addrs := range map[string][]string{
		"none of its networks contains": {"198.51.100.1", "2001:db8:1::1"},
		"stands for the whole network":  {"192.0.2.0", "192.0.2.255", "2001:db8::"},
	} {
		l.addrs = addrs
		l.tell(api.FloatingAddress{Holder: "a", Term: 1}, l.a)
		l.await(l.a, api.FloatingUnable, problem)
	}
}
