package network

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"golang.zx2c4.com/wireguard/wgctrl/wgtypes"

	"slipway/api"
	"slipway/internal/durable"
)

const (
	// silenceMax is how long a working session may bring nothing. A peer is nudged every nudgeEvery, and answers within
	// 10 seconds. Without an agent, there is still a packet every keepalive.
	silenceMax = 45 * time.Second
	nudgeEvery = 10 * time.Second
	keepalive  = 25 * time.Second // keeps the mappings of NAT
	// sessionMax is the age of a handshake at which WireGuard refuses its keys.
	sessionMax = 3 * time.Minute
	// directMax is how long two nodes try to reach each other before they use a third: three handshakes.
	directMax = 15 * time.Second
)

// Encryption is what the servers say about the encrypted network. The zero value is none.
type Encryption struct {
	Phase api.EncryptionPhase   `json:"phase"`
	Self  api.NodeID            `json:"self"`
	Nodes map[api.NodeID]Member `json:"nodes"` // with Self
}

// Member is a node of the encrypted network, with its last report.
type Member struct {
	api.WireGuard
	Down   bool `json:"down,omitempty"`
	Silent bool `json:"silent,omitempty"` // the servers do not hear it
}

// works reports whether a node can be expected to answer a handshake.
func (m Member) works() bool { return !m.Down && m.Phase != api.EncryptionOff && m.Problem == "" }

// apart reports whether one of two nodes has given up on reaching the other directly.
func (e Encryption) apart(a, b api.NodeID) bool {
	return e.Nodes[a].Links[b].Silent || e.Nodes[b].Links[a].Silent
}

// relay returns the node that forwards between this one and a peer; "" for none. Both must choose the same, so it uses
// only what the servers have told all nodes.
func (e Encryption) relay(peer api.NodeID) (first api.NodeID) {
	if !e.apart(e.Self, peer) {
		return ""
	}
	hear := func(a, b api.NodeID) bool {
		x, y := e.Nodes[a], e.Nodes[b]
		return a != b && x.works() && y.works() && !x.Links[b].Unreached && !y.Links[a].Unreached
	}
	for id := range e.Nodes {
		if (first == "" || id < first) && hear(e.Self, id) && hear(peer, id) {
			first = id
		}
	}
	return first
}

// session is what was seen of a peer of the WireGuard device.
type session struct {
	received int64     // bytes
	heard    time.Time // when they last changed
	shaken   bool      // there was a handshake
	from     netip.AddrPort
}

func (s session) works(now time.Time) bool { return s.shaken && now.Sub(s.heard) < silenceMax }

// observe returns the sessions of a device. A peer that the device has lost keeps the address that it came from.
func observe(before map[wgtypes.Key]session, peers []wgtypes.Peer, now time.Time) map[wgtypes.Key]session {
	out := map[wgtypes.Key]session{}
	for _, p := range peers {
		s, known := before[p.PublicKey]
		s.shaken = !p.LastHandshakeTime.IsZero()
		if p.ReceiveBytes != s.received && p.ReceiveBytes > 0 && (known || now.Sub(p.LastHandshakeTime) < sessionMax) {
			s.heard = now
		}
		s.received = p.ReceiveBytes
		if p.Endpoint != nil {
			at := p.Endpoint.AddrPort()
			s.from = netip.AddrPortFrom(at.Addr().Unmap(), at.Port())
		}
		out[p.PublicKey] = s
	}
	if len(peers) == 0 {
		for key, s := range before {
			out[key] = session{heard: s.heard, from: s.from}
		}
	}
	return out
}

// tunnelPeer is a peer with a key, and how this node reaches it.
type tunnelPeer struct {
	Peer
	key      wgtypes.Key // the zero value if it has none that can be used
	endpoint netip.AddrPort
	link     api.WireGuardLink
	tried    time.Time // since when it should answer, and does not
}

// plan returns how to reach each peer. before is the last plan.
func (e Encryption) plan(
	peers []Peer, before map[api.NodeID]tunnelPeer, sessions map[wgtypes.Key]session, now time.Time,
) map[api.NodeID]tunnelPeer {
	out, owners := map[api.NodeID]tunnelPeer{}, e.keyOwners()
	for _, p := range peers {
		id := api.NodeID(p.Node)
		m, t := e.Nodes[id], tunnelPeer{Peer: p, tried: before[id].tried}
		if key, err := wgtypes.ParseKey(m.Key); err == nil && owners[m.Key] == id {
			t.key = key
			t.endpoint, _ = netip.ParseAddrPort(m.Addr) // without one, the peer has to begin
		}
		s := sessions[t.key]
		reached := s.works(now)
		if reached || !m.works() {
			t.tried = time.Time{}
		} else if t.tried.IsZero() {
			t.tried = now
		}
		t.link = api.WireGuardLink{
			Unreached: !reached, Via: e.relay(id), NAT: reached && s.from.Addr() != p.Addr,
			// What was reported stays true for an agent that has just started.
			Silent: !t.tried.IsZero() && (now.Sub(t.tried) >= directMax || e.apart(e.Self, id)),
		}
		t.link.Plain = e.Phase == api.EncryptionStopping || e.Phase == api.EncryptionTesting ||
			e.Phase == api.EncryptionStarting && !reached && t.link.Via == ""
		out[id] = t
	}
	return out
}

// keyOwners returns the node of each key. A machine that has joined again may have the key of a node that is down.
func (e Encryption) keyOwners() map[string]api.NodeID {
	owners := map[string]api.NodeID{}
	for _, id := range slices.Sorted(maps.Keys(e.Nodes)) {
		key := e.Nodes[id].Key
		if other, taken := owners[key]; !taken || id == e.Self || other != e.Self && e.Nodes[other].Down {
			owners[key] = id
		}
	}
	return owners
}

// links returns the links of a plan for the node's report. It leaves out what the servers know anyway, so that a node
// that goes down does not make all others report.
func (e Encryption) links(plan map[api.NodeID]tunnelPeer) (out map[api.NodeID]api.WireGuardLink) {
	for id, t := range plan {
		link := t.link
		link.Plain = link.Plain && e.Phase == api.EncryptionStarting
		if link == (api.WireGuardLink{}) || e.Nodes[id].Down && !link.Plain {
			continue
		}
		if out == nil {
			out = map[api.NodeID]api.WireGuardLink{}
		}
		out[id] = link
	}
	return out
}

// SetEncryption sets what the next SetPeers applies.
func (n *Network) SetEncryption(e Encryption) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.tunnel.next = e
}

func (n *Network) encryptionFile() string { return filepath.Join(n.cfg.Dir, "encryption.json") }

// saveEncryption begins to use what SetEncryption got, and stores it for the next start.
func (n *Network) saveEncryption() error {
	t := &n.tunnel
	if t.saved && reflect.DeepEqual(t.next, t.Encryption) {
		return nil
	}
	t.Encryption = t.next
	signal(t.wake)
	doc, err := json.Marshal(t.Encryption)
	if t.Phase == api.EncryptionOff {
		err = removeFile(n.encryptionFile())
	} else if err == nil {
		err = writeAtomic(n.encryptionFile(), doc)
	}
	t.saved = err == nil
	if err != nil {
		return fmt.Errorf("keep the state of the encryption: %w", err)
	}
	return nil
}

// loadEncryption reads the key and the stored state. If that is damaged, the node forgets its peers until the servers
// name them again: it must not guess that they want plain packets.
func (n *Network) loadEncryption() (err error) {
	t := &n.tunnel
	t.wake, t.changed = make(chan struct{}, 1), make(chan struct{}, 1)
	if !n.cfg.Cluster.IsValid() || n.cfg.WireGuard.KeyFile == "" {
		return nil
	}
	doc, err := os.ReadFile(n.encryptionFile())
	if err == nil {
		err = json.Unmarshal(doc, &t.Encryption)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		n.cfg.Log.Warn("state of the encryption not known, waiting for the servers", "err", err)
		t.Encryption, n.peers = Encryption{}, nil
	}
	t.next = t.Encryption
	if t.key, err = loadKey(n.cfg.WireGuard.KeyFile); err != nil && t.Phase == api.EncryptionOff {
		// A full disk must not keep the agent from starting: it is what makes room.
		n.cfg.Log.Warn("this node cannot encrypt until its agent restarts", "err", err)
		t.key, err = wgtypes.Key{}, nil
	}
	return err
}

// loadKey reads the private key of the node. It makes one if there is none, or if the file is damaged: other nodes
// learn a new key like the first.
func loadKey(file string) (wgtypes.Key, error) {
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return wgtypes.Key{}, fmt.Errorf("read the WireGuard key: %w", err)
	}
	if key, err := wgtypes.ParseKey(string(text)); err == nil {
		return key, nil
	}
	key, err := wgtypes.GeneratePrivateKey()
	if err == nil {
		err = durable.WriteFile(file, []byte(key.String()+"\n"))
	}
	if err != nil {
		return key, fmt.Errorf("make the WireGuard key: %w", err)
	}
	return key, nil
}

// signal tells the reader of a channel with capacity 1, unless it was told already.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// encryptionRules returns the chains of the phase, and lines for the forward chain. A node forwards between two others
// that send to it for that. When all pairs have switched, packets of processes pass no other link in either direction.
func (n *Network) encryptionRules() (chains, forward string) {
	if n.tunnel.Phase == api.EncryptionOff {
		return "", ""
	}
	chains = `	chain relays {
		type filter hook prerouting priority mangle; policy accept;
		iifname TUNNEL ip daddr @hosts meta mark set meta mark or MARK
	}
`
	if n.tunnel.Phase == api.EncryptionOn {
		chains += `	chain plain_in {
		type filter hook prerouting priority raw; policy accept;
		ip saddr @subnets iifname != TUNNEL drop
		ip daddr SUBNET ip saddr @hosts iifname != TUNNEL drop
	}
	chain plain_out {
		type filter hook postrouting priority filter; policy accept;
		oifname != TUNNEL ip daddr @subnets drop
		oifname != TUNNEL ip saddr SUBNET ip daddr @hosts ct direction original drop
	}
`
	}
	return chains, "		iifname TUNNEL oifname TUNNEL accept\n"
}
