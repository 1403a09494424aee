package network

import (
	"context"
	"fmt"
	"net/netip"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// probeAll probes the direct routes of a host, as Run does over time, until it is decided for each peer whether to use
// them.
func (h *host) probeAll() {
	h.t.Helper()
	h.do(func() error {
		for range unansweredMax + 1 {
			soon, err := h.probePeers()
			if err != nil || !soon {
				return err
			}
		}
		return fmt.Errorf("not decided after %d tries", unansweredMax+1)
	})
}

// usesOverlay reports whether a host reaches a peer over the overlay.
func (h *host) usesOverlay(peer *host) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, direct := h.pathsToPeers()
	_, ok := direct[peer.cfg.Underlay]
	return !ok
}

// checkConnected checks that the processes of two hosts reach each other, and whether they do so over the overlay.
func checkConnected(t *testing.T, what string, one, two *host, a, b Endpoint, overlay bool) {
	t.Helper()
	for _, x := range []struct {
		from, to *host
		a, b     Endpoint
	}{{one, two, a, b}, {two, one, b, a}} {
		if _, seen, err := ask(t, x.a.NetNS, api.TCP, x.b.Addr.String()+":80"); err != nil || seen != x.a.Addr.String() {
			t.Errorf("%s: %s from %s: sees %q, %v", what, x.b.Addr, x.a.Addr, seen, err)
		}
		var got bool
		x.from.do(func() error { got = x.from.usesOverlay(x.to); return nil })
		if got != overlay {
			t.Errorf("%s: %s reaches %s by the overlay: %v, want %v", what, x.from.cfg.Underlay, x.to.cfg.Underlay, got, overlay)
		}
	}
}

// cloud contains the commands that make a switch drop packets with the source address of a process, as the networks of
// clouds do.
var cloud = []string{
	"nft add table bridge cloud", "nft add chain bridge cloud drops { type filter hook forward priority 0 ; }",
	"nft add rule bridge cloud drops ip saddr 10.88.0.0/16 drop",
}

// TestOverlayWhereForeignSourcesAreDropped: some networks pass only packets from the addresses of machines. Nodes find
// this out even if they do not know the cloud. They use the overlay there, and still do so after a restart of the
// agent.
func TestOverlayWhereForeignSourcesAreDropped(t *testing.T) {
	need.Time(t)
	t.Parallel()
	hosts, peers := rack(t, 2, DirectAuto)
	one, two := hosts[0], hosts[1]
	a, b := one.process("pone"), two.process("ptwo", hostPorts(8080, 80)...)
	wire := filepath.Join(one.cfg.Name, "switch")
	commands(t, wire, cloud...)
	if _, _, err := ask(t, a.NetNS, api.TCP, b.Addr.String()+":80"); err == nil {
		t.Fatal("the network passes packets of processes")
	}
	one.probeAll()
	two.probeAll()
	checkConnected(t, "in a cloud", one, two, a, b, true)
	if name, _, err := ask(t, a.NetNS, api.TCP, two.cfg.Underlay.String()+":8080"); err != nil || name != "ptwo" {
		t.Errorf("a host port of the other node: %q, %v", name, err)
	}
	one.open() // the agent restarts
	one.set(peers)
	checkConnected(t, "with a new agent", one, two, a, b, true)

	// Now the operator changes the network so that it passes these packets. Hosts with strict reverse-path filtering
	// would keep using the overlay, so it becomes loose.
	commands(t, wire, "nft delete table bridge cloud")
	for _, h := range hosts {
		commands(t, h.ns, "sysctl -q -w net.ipv4.conf.all.rp_filter=2")
	}
	for _, h := range hosts {
		h.mu.Lock()
		for _, w := range h.paths {
			w.tried = w.tried.Add(-overlayProbeInterval)
		}
		h.mu.Unlock()
		h.probeAll()
	}
	checkConnected(t, "when it passes them", one, two, a, b, false)
}

// TestNodesFindTheirWay: running agents find a working path between their processes by themselves.
func TestNodesFindTheirWay(t *testing.T) {
	need.Time(t)
	t.Parallel()
	hosts, _ := rack(t, 2, DirectAuto)
	one, two := hosts[0], hosts[1]
	a, b := one.process("pone"), two.process("ptwo")
	commands(t, filepath.Join(one.cfg.Name, "switch"), cloud...)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	begin := time.Now()
	for _, h := range hosts {
		running.Go(func() {
			if err := inNamespace(t, h.ns, func() error { return h.Run(ctx) }); err != nil {
				t.Error(err)
			}
		})
	}
	eventually(t, "no way between processes", func() string {
		_, _, there := ask(t, a.NetNS, api.TCP, b.Addr.String()+":80")
		_, _, back := ask(t, b.NetNS, api.TCP, a.Addr.String()+":80")
		return fmt.Sprint(there, back)
	}, "<nil> <nil>")
	t.Logf("found after %s", time.Since(begin))
}

// TestDirectWhereItIsProved: on a network that drops nothing, nodes use direct routes, also with a peer that never uses
// the overlay, as nodes of an earlier version. If the peer always uses the overlay, so does the node. If the peer is
// off, nothing is decided.
func TestDirectWhereItIsProved(t *testing.T) {
	need.Time(t)
	t.Parallel()
	for peer, overlay := range map[Direct]bool{DirectAuto: false, DirectAlways: false, DirectNever: true} {
		t.Run(string(peer), func(t *testing.T) {
			t.Parallel()
			hosts := machines(t, 2, DirectAuto)
			one, two := hosts[0], hosts[1]
			two.cfg.Direct = peer
			absent := Peer{"n77", netip.MustParseAddr("10.99.0.77"), netip.MustParsePrefix("10.88.77.0/24")}
			for _, h := range hosts {
				h.open()
				h.set(append(peersOf(hosts), absent))
			}
			one.probeAll()
			two.probeAll()
			checkConnected(t, "peer with "+string(peer), one, two, one.process("pone"), two.process("ptwo"), overlay)
			if w := one.paths[absent.Addr]; w.overlay || w.confirmed || w.unanswered > 0 {
				t.Errorf("decided on a machine that is off: %+v", w)
			}
		})
	}
}
