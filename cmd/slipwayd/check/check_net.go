package check

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"

	"slipway/api"
)

// The ports of a rack, except those of its routers.
const (
	clientPort   = 7420
	registryPort = 7421
	raftPort     = 7422
	metricsPort  = 7423
	gossipPort   = 7424
	vxlanPort    = 4789
)

// portsOf returns the ports that a role listens on.
func portsOf(o *checkOptions) (out []portFact) {
	add := func(protocol api.Protocol, port int, use, flag string) {
		out = append(out, portFact{protocol: protocol, port: port, use: use, flag: flag})
	}
	if o.role.hasServer() {
		add(api.TCP, clientPort, "clients and agents", "addr")
		add(api.TCP, registryPort, "the registry and metrics of the server", "registry-addr")
		add(api.TCP, raftPort, "the other servers", "raft-addr")
	}
	if o.role == roleServer {
		add(api.TCP, gossipPort, "gossip of the servers", "gossip-addr")
		add(api.UDP, gossipPort, "gossip of the servers", "gossip-addr")
	}
	if o.role.hasNode() {
		add(api.TCP, metricsPort, "metrics of the node", "metrics-addr")
		add(api.TCP, o.http, "HTTP to apps", "http")
		add(api.TCP, o.https, "HTTPS to apps", "https")
	}
	if o.role == roleAgent {
		add(api.UDP, vxlanPort, "the network between processes without encryption", "")
		add(api.UDP, api.WireGuardPort, "the encrypted network between processes", "wireguard-addr")
	}
	return out
}

// tryPorts opens each port and closes it again.
func tryPorts(ctx context.Context, o *checkOptions) []portFact {
	out := portsOf(o)
	for i := range out {
		p := &out[i]
		host := o.listen
		if p.port == metricsPort {
			host = "127.0.0.1"
		}
		if err := tryPort(ctx, p.protocol, net.JoinHostPort(host, strconv.Itoa(p.port))); err != nil {
			p.err = err.Error()
			if errors.Is(err, syscall.EADDRINUSE) {
				p.owner = findPortOwner(p.protocol, host, p.port)
			}
		}
	}
	return out
}

func tryPort(ctx context.Context, protocol api.Protocol, addr string) error {
	var c net.ListenConfig
	if protocol == api.UDP {
		l, err := c.ListenPacket(ctx, "udp", addr)
		if err != nil {
			return err
		}
		return l.Close()
	}
	l, err := c.Listen(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	return l.Close()
}

// findPortOwner finds out what uses a port of an address, or of any address if host is "". It may not find everything.
func findPortOwner(protocol api.Protocol, host string, port int) portOwner {
	for _, version := range []string{"", "6"} {
		// thread-self, not self: the sockets of the network namespace in which the port was tried.
		inode := boundInode("/proc/thread-self/net/"+string(protocol)+version, protocol, host, port)
		if inode == "" {
			continue
		}
		if owner := socketOwner(inode); owner != (portOwner{}) { // no process holds the sockets of the kernel
			return owner
		}
	}
	if protocol != api.UDP {
		return portOwner{}
	}
	links, err := netlink.LinkList()
	if err != nil && !errors.Is(err, netlink.ErrDumpInterrupted) { // an interrupted dump may miss recent changes
		return portOwner{}
	}
	for _, l := range links {
		if vx, ok := l.(*netlink.Vxlan); ok && vx.Port == port {
			return portOwner{device: vx.Name}
		}
		if l.Type() == "wireguard" && ourLink(l.Attrs().Name) && port == api.WireGuardPort {
			return portOwner{device: l.Attrs().Name}
		}
	}
	return portOwner{}
}

// boundInode finds the socket that listens on a port, in a file such as /proc/net/tcp. It ignores sockets that are
// bound to another IPv4 address than host.
func boundInode(file string, protocol api.Protocol, host string, port int) string {
	// The states of sockets without a peer (net/tcp_states.h): TCP listens, UDP is "closed".
	waiting := map[api.Protocol]string{api.TCP: "0A", api.UDP: "07"}[protocol]
	f, err := os.Open(file)
	if err != nil {
		return ""
	}
	defer f.Close()
	suffix := fmt.Sprintf(":%04X", port)
	for lines := bufio.NewScanner(f); lines.Scan(); {
		fields := strings.Fields(lines.Text())
		if len(fields) < 10 || fields[3] != waiting || !strings.HasSuffix(fields[1], suffix) {
			continue
		}
		at := strings.TrimSuffix(fields[1], suffix)
		if ip := net.ParseIP(host).To4(); ip == nil || len(at) != 8 || at == "00000000" ||
			at == fmt.Sprintf("%02X%02X%02X%02X", ip[3], ip[2], ip[1], ip[0]) {
			return fields[9]
		}
	}
	return ""
}

// socketOwner finds the process that has a socket, and its systemd unit.
func socketOwner(inode string) (h portOwner) {
	want := "socket:[" + inode + "]"
	links, _ := filepath.Glob("/proc/[0-9]*/fd/*") // the pattern is well formed
	for _, link := range links {
		if to, err := os.Readlink(link); err != nil || to != want {
			continue
		}
		dir := filepath.Dir(filepath.Dir(link))
		h.pid, _ = strconv.Atoi(filepath.Base(dir)) // the pattern ensures digits
		name, _ := os.ReadFile(filepath.Join(dir, "comm"))
		h.program = cmp.Or(strings.TrimSpace(string(name)), "a program")
		groups, _ := os.ReadFile(filepath.Join(dir, "cgroup"))
		h.unit = unitOf(string(groups))
		return h
	}
	return h
}

// unitOf finds the systemd unit in the content of /proc/<pid>/cgroup.
func unitOf(groups string) string {
	for line := range strings.Lines(groups) {
		for part := range strings.SplitSeq(strings.TrimSpace(line), "/") {
			if strings.HasSuffix(part, ".service") && !strings.HasPrefix(part, "user@") {
				return part
			}
		}
	}
	return ""
}

// ourLink reports whether a link belongs to the network of a rack: its bridge or its overlay.
func ourLink(name string) bool {
	return strings.HasPrefix(name, "slw") || strings.HasPrefix(name, "slx")
}

// overlaps lists the routes to addresses of a network, without those of a rack's own devices.
func overlaps(network netip.Prefix) (out []routeFact) {
	routes, err := netlink.RouteList(nil, netlink.FAMILY_V4)
	if err != nil && !errors.Is(err, netlink.ErrDumpInterrupted) { // an interrupted dump may miss recent changes
		return nil
	}
	for _, r := range routes {
		if r.Dst == nil {
			continue
		}
		to, err := netip.ParsePrefix(r.Dst.String())
		if err != nil || to.Bits() == 0 || !to.Overlaps(network) {
			continue
		}
		link, err := netlink.LinkByIndex(r.LinkIndex)
		if err != nil || ourLink(link.Attrs().Name) {
			continue
		}
		out = append(out, routeFact{to: to, link: link.Attrs().Name})
	}
	return out
}

// The limits for checks of a peer.
const (
	dialMax   = 3 * time.Second
	dialCount = 5
)

// splitPeer splits an address that was validated before.
func splitPeer(addr string) (host, port string) {
	host, port, _ = net.SplitHostPort(addr)
	return host, port
}

// askPeers connects to all peers at once.
func askPeers(ctx context.Context, addrs []string) []peerFact {
	out := make([]peerFact, len(addrs))
	var group sync.WaitGroup
	for i, addr := range addrs {
		group.Go(func() { out[i] = askPeer(ctx, addr) })
	}
	group.Wait()
	return out
}

func askPeer(ctx context.Context, addr string) peerFact {
	host, port := splitPeer(addr)
	p := peerFact{addr: addr, link: linkTo(host)}
	d := net.Dialer{Timeout: dialMax}
	for range dialCount {
		start := time.Now()
		conn, err := d.DialContext(ctx, "tcp", addr)
		if err != nil {
			p.err, p.cause = kindOf(err), err.Error()
			return p
		}
		p.trips = append(p.trips, time.Since(start))
		_ = conn.Close() // nothing was sent
	}
	slices.Sort(p.trips)
	if n, err := strconv.Atoi(port); err != nil ||
		!slices.Contains([]int{clientPort, registryPort, raftPort, gossipPort}, n) {
		p.hasTime = p.askTime(ctx, addr) // a registry on a non-default port
	}
	p.hasTime = p.hasTime || p.askTime(ctx, net.JoinHostPort(host, strconv.Itoa(registryPort)))
	return p
}

// kindOf classifies a connection error.
func kindOf(err error) dialError {
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return dialUnknown
	}
	if errors.Is(err, syscall.ECONNREFUSED) {
		return dialRefused
	}
	if e, ok := errors.AsType[net.Error](err); ok && e.Timeout() {
		return dialSilent
	}
	return dialOther
}

// askTime compares clocks by the Date header of a peer's registry, which has whole seconds. The peer's certificate is
// not verified, because there may be no rack yet to verify it with. So nothing secret is sent, and the answer is used
// only for a finding.
func (p *peerFact) askTime(ctx context.Context, addr string) bool {
	ctx, cancel := context.WithTimeout(ctx, dialMax)
	defer cancel()
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}} //nolint:gosec // see above
	defer transport.CloseIdleConnections()
	req, err := http.NewRequestWithContext(ctx, http.MethodHead, "https://"+addr+"/", nil)
	if err != nil {
		return false
	}
	start := time.Now()
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return false
	}
	_ = resp.Body.Close() // HEAD has no body
	took := time.Since(start)
	date, err := http.ParseTime(resp.Header.Get("Date"))
	if err != nil {
		return false
	}
	p.offset = date.Add(time.Second / 2).Sub(start.Add(took / 2))
	p.precision = time.Second/2 + took/2
	return true
}
