package network

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"slipway/api"
)

// Timing of the test whether a peer on the same link can be reached without the overlay.
const (
	unansweredMax        = 5                      // unanswered tests of a peer that is up, before the overlay is used
	probeInterval        = time.Second            // between these tests
	overlayProbeInterval = time.Minute            // between tests while the overlay is used
	probeTimeout         = 300 * time.Millisecond // for the reply
)

// peerPath is how a peer on the same link is reached. Before the first result, it is the direct route: with strict
// reverse-path filtering, packets only get through when both ends use it.
type peerPath struct {
	overlay    bool
	confirmed  bool // a test packet on the direct route was answered
	unanswered int  // consecutive unanswered tests
	tried      time.Time
}

// loadPaths keeps using the overlay for peers that the previous agent reached over it, according to the kernel's
// routes.
func (n *Network) loadPaths() {
	n.paths = map[netip.Addr]*peerPath{}
	device, err := netlink.LinkByName(n.overlay)
	if err != nil {
		return // the overlay was not used
	}
	have, err := n.readForwarding(device.Attrs().Index)
	if err != nil {
		n.cfg.Log.Warn("routes to other nodes have to be probed again", "err", err)
		return
	}
	for _, p := range n.peers {
		before := route{table: tableMain, dst: p.Subnet, via: p.Subnet.Addr().Next(),
			link: device.Attrs().Index, onlink: true}
		n.paths[p.Addr] = &peerPath{overlay: have.routes[before]}
	}
}

// pathTo returns the path to a peer on the same link, and creates it if necessary.
func (n *Network) pathTo(p Peer) *peerPath {
	if n.paths[p.Addr] == nil {
		n.paths[p.Addr] = &peerPath{}
	}
	return n.paths[p.Addr]
}

// pathsToPeers returns the links that this node shares with peers (shared), and of these the links to peers that are
// reached directly (direct).
func (n *Network) pathsToPeers() (shared, direct map[netip.Addr]int) {
	shared, direct = map[netip.Addr]int{}, map[netip.Addr]int{}
	ways := map[netip.Addr]*peerPath{}
	for _, p := range n.peers {
		link, ok := n.onLink(p.Addr)
		if !ok {
			continue
		}
		shared[p.Addr], ways[p.Addr] = link, n.pathTo(p)
		if n.cfg.Direct == DirectAlways || !ways[p.Addr].overlay {
			direct[p.Addr] = link
		}
	}
	n.paths = ways // this drops the paths to former peers
	return shared, direct
}

// probePeers tests the direct route to each peer that is due. A peer that answers is reached directly from then on. One
// that is up but does not answer several times is reached over the overlay. soon reports whether to test again soon.
func (n *Network) probePeers() (soon bool, err error) {
	n.mu.Lock()
	var asked []Peer
	for _, p := range n.peers {
		link, shared := n.onLink(p.Addr)
		if !shared || n.cfg.Direct != DirectAuto || n.tunnel.carries(p) {
			continue
		}
		if w := n.pathTo(p); !w.confirmed && (!w.overlay || time.Since(w.tried) >= overlayProbeInterval) {
			w.tried = time.Now()
			asked = append(asked, p)
			// Make the kernel resolve the peer's hardware address with an ARP request from the machine's own address.
			// For our test packets, it would send one from the address of a process, which a peer with strict
			// reverse-path filtering does not answer.
			use := &netlink.Neigh{LinkIndex: link, Family: netlink.FAMILY_V4, IP: p.Addr.AsSlice(), Flags: netlink.NTF_USE}
			if err := netlink.NeighSet(use); err != nil {
				n.cfg.Log.Debug("machine not looked for", "addr", p.Addr, "err", err)
			}
		}
	}
	n.mu.Unlock()
	if len(asked) == 0 {
		return false, nil
	}
	answered, err := n.probe(asked, mark, 0)
	if err != nil {
		return false, fmt.Errorf("probe the direct routes to other nodes: %w", err)
	}
	there, err := liveNeighbours()
	if err != nil {
		return false, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	changed := false
	for _, p := range asked {
		w := n.pathTo(p)
		was := w.overlay
		switch {
		case answered[p.Addr]:
			*w = peerPath{confirmed: true}
		case there[p.Addr] && !w.overlay:
			w.unanswered++
			w.overlay = w.unanswered >= unansweredMax
			soon = soon || !w.overlay
		}
		if was != w.overlay {
			changed = true
			n.cfg.Log.Info("route to a node changed", "node", p.Node, "overlay", w.overlay)
		}
	}
	if changed {
		err = n.reroute()
	}
	return soon, err
}

// answered are the states of neighbours that have answered since they were last up.
const answered = netlink.NUD_REACHABLE | netlink.NUD_STALE | netlink.NUD_DELAY | netlink.NUD_PROBE |
	netlink.NUD_PERMANENT

// liveNeighbours returns the addresses that are up, according to the kernel's neighbour tables.
func liveNeighbours() (map[netip.Addr]bool, error) {
	list, err := neighbours(0, netlink.FAMILY_V4)
	if err != nil {
		return nil, fmt.Errorf("list machines on the same links: %w", err)
	}
	out := map[netip.Addr]bool{}
	for _, k := range list {
		out[addrOf(k.IP)] = k.State&answered != 0
	}
	return out, nil
}

// probe sends each peer a packet for one of its processes: the smallest one, or one of a size in bytes. With the mark,
// it takes the direct route. The source address is the gateway, which networks that filter by source drop. The TTL
// expires at the peer, whose kernel replies with an ICMP error, whatever the version of its agent.
func (n *Network) probe(peers []Peer, mark, size int) (answered map[netip.Addr]bool, err error) {
	const headers = 28 // of IPv4 and UDP
	payload := make([]byte, max(0, size-headers))
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer unix.Close(fd)
	err = errors.Join(
		unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_MARK, mark),
		unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_RECVERR, 1),
		unix.Bind(fd, &unix.SockaddrInet4{Addr: n.Gateway().As4()}),
	)
	if err != nil {
		return nil, err
	}
	answered = map[netip.Addr]bool{}
	for _, p := range peers {
		if err := unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_TTL, n.hopsTo(p)); err != nil {
			return nil, err
		}
		to := &unix.SockaddrInet4{Port: discard, Addr: p.Subnet.Addr().Next().Next().As4()}
		if unix.Sendto(fd, payload, 0, to) != nil {
			// A pending socket error makes Sendto fail once, without sending. If it fails again, there is no route to
			// the peer.
			_ = unix.Sendto(fd, payload, 0, to)
		}
	}
	for end := time.Now().Add(probeTimeout); len(answered) < len(peers); {
		left := max(0, time.Until(end).Milliseconds()) // at 0, replies that have already arrived are still read
		if _, err := unix.Poll([]unix.PollFd{{Fd: int32(fd)}}, int(left)); err != nil && !errors.Is(err, unix.EINTR) {
			return nil, err
		}
		for {
			to, by, ok := readExpired(fd)
			if !to.IsValid() {
				break
			}
			for _, p := range peers {
				if ok && p.Subnet.Contains(to) && (by == p.Addr || p.Subnet.Contains(by)) {
					answered[p.Addr] = true
				}
			}
		}
		if left == 0 {
			break
		}
	}
	return answered, nil
}

// discard is the port of the discard service, which never answers (RFC 863).
const discard = 9

// readExpired reads an error from the socket's error queue. to is the destination of the packet that caused it, or
// the zero value if there is no error. If ok, the TTL of the packet expired at by. See IP_RECVERR in ip(7).
func readExpired(fd int) (to, by netip.Addr, ok bool) {
	oob := make([]byte, 256)
	_, n, _, from, err := unix.Recvmsg(fd, nil, oob, unix.MSG_ERRQUEUE)
	dst, isIPv4 := from.(*unix.SockaddrInet4)
	if err != nil || !isIPv4 {
		return to, by, false
	}
	to = netip.AddrFrom4(dst.Addr)
	messages, err := unix.ParseSocketControlMessage(oob[:n])
	if err != nil {
		return to, by, false
	}
	for _, m := range messages {
		// struct sock_extended_err, 16 bytes, followed by a sockaddr_in
		if m.Header.Level != unix.IPPROTO_IP || m.Header.Type != unix.IP_RECVERR || len(m.Data) < 24 {
			continue
		}
		const timeExceeded = 11
		ok = m.Data[4] == unix.SO_EE_ORIGIN_ICMP && m.Data[5] == timeExceeded &&
			binary.NativeEndian.Uint16(m.Data[16:]) == unix.AF_INET
		by = netip.AddrFrom4([4]byte(m.Data[20:24]))
	}
	return to, by, ok
}

// checkDirect rejects unknown modes.
func checkDirect(d Direct) error {
	switch d {
	case DirectAuto, DirectAlways, DirectNever:
		return nil
	}
	return api.Errorf(api.CodeInvalid, "direct routes %q: say %q, %q or %q", d, DirectAuto, DirectAlways, DirectNever)
}
