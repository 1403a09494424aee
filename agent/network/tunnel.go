package network

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
	"golang.zx2c4.com/wireguard/wgctrl"
	"golang.zx2c4.com/wireguard/wgctrl/wgtypes"

	"slipway/api"
)

// How often the sessions are read: while pairs are about to switch, usually, and while WireGuard does not work.
const watchSoon, watchEvery, watchLater = 200 * time.Millisecond, time.Second, 2 * time.Second

// tunnel is the node's end of the encrypted network. Network.mu guards it, except for report.
type tunnel struct {
	Encryption            // in use
	next       Encryption // for the next SetPeers
	saved      bool       // the file has the one in use

	name     string
	key      wgtypes.Key
	index    int // of the device; 0 if there is none
	kernel   bool
	client   *wgctrl.Client
	problem  error
	sessions map[wgtypes.Key]session
	peers    map[api.NodeID]tunnelPeer
	nudged   time.Time
	ruled    api.EncryptionPhase // that of the rules in the kernel

	report        atomic.Pointer[api.WireGuard]
	wake, changed chan struct{} // for Run, and for the reader of reports; capacity 1
}

// carries reports whether packets for a peer must take the tunnel.
func (t *tunnel) carries(p Peer) bool {
	return t.Phase != api.EncryptionOff && !t.peers[api.NodeID(p.Node)].link.Plain
}

// needsTunnel reports whether the node must have a device. Without other nodes there is nothing to encrypt.
func (n *Network) needsTunnel() bool { return n.tunnel.Phase != api.EncryptionOff && len(n.peers) > 0 }

// WireGuard returns the node's report, which nobody may change; nil if the node has no key. It never waits.
func (n *Network) WireGuard() *api.WireGuard { return n.tunnel.report.Load() }

// Changed receives when WireGuard or Paths has a new report.
func (n *Network) Changed() <-chan struct{} { return n.tunnel.changed }

// updateTunnel brings the device and its peers to the wanted state. What goes wrong is in the report. The routes are
// still needed then: plain ones before the switch, and none after it.
func (n *Network) updateTunnel() {
	t := &n.tunnel
	if !n.needsTunnel() {
		t.problem, t.sessions, t.peers = nil, nil, nil
		return
	}
	device, err := n.openTunnel()
	now := time.Now()
	t.sessions = observe(t.sessions, device.Peers, now)
	t.peers = t.plan(n.peers, t.peers, t.sessions, now)
	if err == nil {
		err = n.configureTunnel(t.changes(device, int(n.cfg.WireGuard.Addr.Port()), now))
	}
	t.problem = err
}

// changes returns what differs between a device and the plan.
func (t *tunnel) changes(device *wgtypes.Device, port int, now time.Time) (c wgtypes.Config) {
	if device.PublicKey != t.key.PublicKey() {
		c.PrivateKey = new(t.key)
	}
	if device.ListenPort != port {
		c.ListenPort = &port
	}
	have, allowed := map[wgtypes.Key]wgtypes.Peer{}, allowedIPs(t.peers)
	for _, p := range device.Peers {
		have[p.PublicKey] = p
	}
	for _, id := range slices.Sorted(maps.Keys(t.peers)) {
		want := t.peers[id]
		if want.key == (wgtypes.Key{}) {
			continue
		}
		old, known := have[want.key]
		delete(have, want.key)
		p := wgtypes.PeerConfig{PublicKey: want.key, PersistentKeepaliveInterval: new(keepalive)}
		// A peer behind NAT is where its packets came from, for as long as they come.
		s, at := t.sessions[want.key], want.endpoint
		if s.from.IsValid() && now.Sub(s.heard) < silenceMax {
			at = s.from
		}
		if at.IsValid() && (old.Endpoint == nil || at != s.from) {
			p.Endpoint = net.UDPAddrFromAddrPort(at)
		}
		if p.ReplaceAllowedIPs = !samePrefixes(old.AllowedIPs, allowed[id]); p.ReplaceAllowedIPs {
			for _, prefix := range allowed[id] {
				p.AllowedIPs = append(p.AllowedIPs, *ipNet(prefix.Addr(), prefix.Bits()))
			}
		}
		if !known || p.Endpoint != nil || p.ReplaceAllowedIPs || old.PersistentKeepaliveInterval != keepalive {
			c.Peers = append(c.Peers, p)
		}
	}
	for key := range have {
		c.Peers = append(c.Peers, wgtypes.PeerConfig{PublicKey: key, Remove: true})
	}
	return c
}

// allowedIPs returns the addresses that each peer may send from, and gets the packets for: its processes and its host,
// and those of the nodes that it forwards for.
func allowedIPs(peers map[api.NodeID]tunnelPeer) map[api.NodeID][]netip.Prefix {
	out := map[api.NodeID][]netip.Prefix{}
	for id, p := range peers {
		by := cmp.Or(p.link.Via, id)
		out[by] = append(out[by], p.Subnet, netip.PrefixFrom(p.Addr, 32))
	}
	return out
}

func samePrefixes(have []net.IPNet, want []netip.Prefix) bool {
	return len(have) == len(want) &&
		!slices.ContainsFunc(have, func(n net.IPNet) bool { return !slices.Contains(want, prefixOf(&n)) })
}

// watchTunnel reads the sessions, and changes the routes if they call for that. It returns when to look again; 0 means
// not before the phase or the nodes change.
func (n *Network) watchTunnel() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	t := &n.tunnel
	if !n.needsTunnel() {
		return 0
	}
	if t.problem != nil || n.linksMoved() {
		_ = n.reroute() // the report has the error
	}
	if t.problem != nil {
		return watchLater
	}
	if time.Since(t.nudged) >= nudgeEvery {
		t.nudged = time.Now()
		n.nudge()
	}
	for _, p := range t.peers {
		if t.Phase == api.EncryptionStarting && !p.tried.IsZero() && !p.link.Silent {
			return watchSoon // until both have switched, strict reverse-path filtering drops what one of them sends
		}
	}
	return watchEvery
}

// linksMoved reads the sessions, and reports whether a peer is now reached in another way.
func (n *Network) linksMoved() bool {
	t := &n.tunnel
	device, err := n.readTunnel()
	if err != nil {
		return true
	}
	now := time.Now()
	t.sessions = observe(t.sessions, device.Peers, now)
	before := t.peers
	t.peers = t.plan(n.peers, before, t.sessions, now)
	return !maps.EqualFunc(before, t.peers, func(a, b tunnelPeer) bool { return a.link == b.link })
}

// nudge sends each peer a packet that it drops. WireGuard answers data, and begins a new handshake if no answer comes.
// It does neither for keepalives, so a node behind NAT would wait for minutes after its peer has rebooted.
// The socket is bound to the device, because no route leads there while the rack only tests the connections.
func (n *Network) nudge() {
	bound := net.ListenConfig{Control: func(_, _ string, socket syscall.RawConn) (err error) {
		closed := socket.Control(func(fd uintptr) { err = unix.BindToDevice(int(fd), n.tunnel.name) })
		return errors.Join(closed, err)
	}}
	c, err := bound.ListenPacket(context.Background(), "udp4", netip.AddrPortFrom(n.Gateway(), 0).String())
	if err != nil {
		n.cfg.Log.Debug("other nodes not nudged", "err", err)
		return
	}
	defer c.Close()
	_ = c.SetWriteDeadline(time.Now().Add(watchSoon)) // packets that wait for a handshake can fill the buffer
	for _, p := range n.peers {
		if !n.tunnel.Nodes[api.NodeID(p.Node)].Down {
			to := &net.UDPAddr{IP: p.Subnet.Addr().Next().AsSlice(), Port: discard}
			_, _ = c.WriteTo(nil, to) // fails without a session
		}
	}
}

// problemMax limits the text of a problem, in characters. The servers store it.
const problemMax = 400

// reportTunnel updates the report after the routes were set, with the error of that. A phase is reported only when
// rules and routes are in it.
func (n *Network) reportTunnel(routing error) {
	t := &n.tunnel
	if t.key == (wgtypes.Key{}) {
		return
	}
	old := t.report.Load()
	now := &api.WireGuard{Key: t.key.PublicKey().String(), Addr: n.cfg.WireGuard.Addr.String(), Phase: t.Phase}
	if routing != nil || t.ruled != t.Phase {
		now.Phase = cmp.Or(old, &api.WireGuard{}).Phase
	}
	if t.Phase != api.EncryptionOff {
		now.Kernel, now.Links = t.kernel, t.links(t.peers)
		if err := cmp.Or(t.problem, routing); err != nil {
			now.Problem = fmt.Sprintf("%.*s", problemMax, err)
		}
	}
	if reflect.DeepEqual(old, now) {
		return
	}
	if now.Problem != "" && (old == nil || old.Problem != now.Problem) {
		n.cfg.Log.Warn("WireGuard does not work", "err", now.Problem)
	}
	if old != nil && old.Phase != now.Phase {
		n.cfg.Log.Info("phase of the encryption changed", "phase", cmp.Or(now.Phase, "off"), "kernel", now.Kernel)
	}
	t.report.Store(now)
	signal(t.changed)
}
