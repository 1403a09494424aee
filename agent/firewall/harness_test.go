package firewall

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/containernetworking/plugins/pkg/ns"
	"golang.org/x/sys/unix"

	"slipway/agent/network"
	"slipway/api"
	"slipway/e2e/hosts"
	"slipway/e2e/need"
	"slipway/internal/isolation"
)

func TestMain(m *testing.M) { os.Exit(hosts.Alone(m)) }

// answerWait is how long a test waits for what must come.
const answerWait = 30 * time.Second

// rack is two nodes on one link, each a network namespace with the real network of a node. It plays the servers.
type rack struct {
	t     *testing.T
	nodes [2]*node
	// addresses are what tell sends.
	addresses map[string][]netip.AddrPort
}

type node struct {
	*Firewall
	t       *testing.T
	ns, dir string
	addr    netip.Addr
	net     *network.Network
	running map[api.ProcessID]Process
}

// process answers each line at TCP port 80 and at UDP port 80 with the same line.
type process struct {
	Process
	id   api.ProcessID
	node *node
}

func newRack(t *testing.T, direct network.Direct) *rack {
	t.Helper()
	need.Root(t)
	need.Program(t, "nft", "ip")
	r := &rack{t: t, addresses: map[string][]netip.AddrPort{}}
	var peers []network.Peer
	for i := range r.nodes {
		n := &node{t: t, dir: t.TempDir(), addr: netip.AddrFrom4([4]byte{10, 99, 0, byte(11 + i)}), running: map[api.ProcessID]Process{}}
		n.ns = filepath.Join(n.dir, "net")
		if out, err := exec.Command("sh", "-c", `touch "$0" && unshare --net="$0" true`, n.ns).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		t.Cleanup(func() { _ = unix.Unmount(n.ns, unix.MNT_DETACH) }) // the removal of its directory tells
		r.nodes[i] = n
		r.addresses[isolation.NodesName] = append(r.addresses[isolation.NodesName], netip.AddrPortFrom(n.addr, 0))
		peers = append(peers, network.Peer{Node: fmt.Sprint(i), Addr: n.addr, Subnet: netip.MustParsePrefix(fmt.Sprintf("10.88.%d.0/24", i+1))})
	}
	shell(t, r.nodes[0].ns, "ip link add eth0 type veth peer name eth0 netns "+r.nodes[1].ns)
	for i, n := range r.nodes {
		// The rules must hold on a machine that does not filter its bridges.
		shell(t, n.ns, fmt.Sprintf("ip addr add %s/24 dev eth0 && ip link set eth0 up && ip link set lo up && "+
			"echo 0 >/proc/sys/net/bridge/bridge-nf-call-iptables", n.addr))
		n.do(func() (err error) {
			n.net, err = network.New(t.Context(), network.Config{Name: "test", Dir: filepath.Join(n.dir, "run"), Domain: "test.local",
				Direct: direct, Cluster: netip.MustParsePrefix("10.88.0.0/16"), Subnet: peers[i].Subnet, Underlay: n.addr})
			return err
		})
		t.Cleanup(func() { n.Close(); n.do(func() error { return n.net.Close(context.Background()) }) })
		n.restart()
	}
	for _, n := range r.nodes {
		n.do(func() error { return n.net.SetPeers(t.Context(), peers) })
	}
	return r
}

func shell(t *testing.T, path, script string) string {
	t.Helper()
	out, err := exec.Command("nsenter", "--net="+path, "sh", "-ec", script).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
	return string(out)
}

func within(path string, f func() error) error {
	return ns.WithNetNSPath(path, func(ns.NetNS) error { return f() })
}

func (n *node) do(f func() error) {
	n.t.Helper()
	if err := within(n.ns, f); err != nil {
		n.t.Fatal(err)
	}
}

// restart does what a new agent does before it has a server.
func (n *node) restart() {
	n.t.Helper()
	n.do(func() (err error) {
		if n.Firewall != nil {
			n.Close()
		}
		n.Firewall, err = Open(n.t.Context(), Config{Bridge: n.net.Bridge(), Subnet: n.net.Subnet(), Network: n.net.Cluster(),
			Addr: n.addr, Dir: n.dir, Log: slog.New(slog.DiscardHandler)})
		if err != nil {
			return err
		}
		return errors.Join(n.Unable(), n.Start(n.t.Context(), n.running))
	})
}

// start starts a process that the servers do not know yet.
func (n *node) start(service string, ports ...api.HostPort) *process {
	n.t.Helper()
	p := &process{id: api.ProcessID(fmt.Sprint("p", len(n.running))), node: n}
	n.do(func() (err error) {
		if _, err = n.net.Add(n.t.Context(), p.id, ports...); err == nil {
			p.Port, err = n.net.Port(p.id)
		}
		return errors.Join(err, p.Key.UnmarshalText([]byte(service)), n.Add(n.t.Context(), p.id, p.Process))
	})
	n.running[p.id] = p.Process
	if err := within(p.NetNS, func() error { return echo(n.t, ":80") }); err != nil {
		n.t.Fatal(err)
	}
	return p
}

// start starts a process on a node. The next tell has it.
func (r *rack) start(node int, service string, ports ...api.HostPort) *process {
	r.t.Helper()
	p := r.nodes[node].start(service, ports...)
	r.list(p)
	return p
}

func (r *rack) list(p *process) {
	r.addresses[p.Key.String()] = append(r.addresses[p.Key.String()], netip.AddrPortFrom(p.Addr, 0))
}

// tell gives a policy and the addresses to some nodes, or to both.
func (r *rack) tell(p isolation.Policy, nodes ...*node) {
	r.t.Helper()
	if len(nodes) == 0 {
		nodes = r.nodes[:]
	}
	for _, n := range nodes {
		n.do(func() error { return n.Set(r.t.Context(), p, r.addresses) })
	}
}

func echo(t *testing.T, addr string) error {
	l, err := net.Listen("tcp4", addr)
	if err != nil {
		return err
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go func() { io.Copy(c, c); c.Close() }()
		}
	}()
	u, err := net.ListenPacket("udp4", addr)
	if err != nil {
		return err
	}
	t.Cleanup(func() { u.Close() })
	go func() {
		b := make([]byte, 1500)
		for n, from, err := u.ReadFrom(b); err == nil; n, from, err = u.ReadFrom(b) {
			u.WriteTo(b[:n], from)
		}
	}()
	return nil
}

func dial(from, protocol, to string, limit time.Duration) (c net.Conn, err error) {
	err = within(from, func() error { c, err = net.DialTimeout(protocol, to, limit); return err })
	return c, err
}

func exchange(c net.Conn, limit time.Duration) error {
	c.SetDeadline(time.Now().Add(limit))
	if _, err := io.WriteString(c, "hello\n"); err != nil {
		return err
	}
	_, err := bufio.NewReader(c).ReadString('\n')
	return err
}

func call(from, protocol, to string, limit time.Duration) error {
	c, err := dial(from, protocol, to, limit)
	if err != nil {
		return err
	}
	defer c.Close()
	return exchange(c, limit)
}

func (p *process) at() string { return p.Addr.String() + ":80" }

// silence is how long a test waits for what must not come. A busy machine can only hide a fault then.
const silence = 300 * time.Millisecond

// expect checks that a call over TCP gets an answer, or else is refused at once.
func (r *rack) expect(from, to string, allowed bool, what ...any) {
	r.t.Helper()
	if err := call(from, "tcp4", to, answerWait); allowed && err != nil || !allowed && !errors.Is(err, syscall.ECONNREFUSED) {
		r.t.Errorf("%sto %s: %v; allowed is %v", fmt.Sprintln(what...), to, err, allowed)
	}
}

// calls returns the calls that both nodes have counted, as lines.
func (r *rack) calls() string {
	var b strings.Builder
	for _, n := range r.nodes {
		n.do(func() error {
			report, err := n.Report(r.t.Context())
			for _, c := range report.Calls {
				fmt.Fprintf(&b, "%s/%s %s/%s %d %d\n", c.FromApp, c.FromService, c.App, c.Service, c.Passed, c.Refused)
			}
			return err
		})
	}
	return b.String()
}

// allow returns a policy that closes the service api of an app to all but some apps.
func allow(app api.AppName, callers ...api.AppName) isolation.Policy {
	return isolation.Policy{Apps: map[api.AppName]isolation.App{app: {Allow: map[api.ServiceName][]api.AppName{"api": callers}}}}
}
