package network

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"regexp"
	"strconv"
	"testing"
	"time"

	"slipway/agent/router/peers"
	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/need"
)

// monitor runs the part of a host's router that probes the peers, with a table of some version.
func (h *host) monitor(version uint64) *peers.Monitor {
	rack := peers.Rack{Subnet: h.cfg.Subnet}
	for _, p := range h.Peers() {
		rack.Peers = append(rack.Peers, peers.Peer{Node: api.NodeID(p.Node), Addr: p.Addr, Subnet: p.Subnet, Silent: true})
	}
	h.do(func() error { return h.TellRouter(rack) })
	m := peers.New(peers.Config{Dir: h.cfg.Dir, Changed: func() {}, Log: slog.New(slog.DiscardHandler),
		Activity: func(peers.View) map[netip.Prefix]peers.Activity { return nil }})
	m.SetTable(&api.RouteTable{Version: version})
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() { ended <- inNamespace(h.t, h.ns, func() error { m.Run(ctx); return nil }) }()
	h.t.Cleanup(func() {
		stop()
		if err := <-ended; err != nil {
			h.t.Error(err)
		}
	})
	return m
}

// TestRoutersProbeOnEveryKindOfNetwork: n2 has a router, n3 the rules of version 0.4, and n4 answers only echo requests.
func TestRoutersProbeOnEveryKindOfNetwork(t *testing.T) {
	need.Time(t)
	t.Parallel()
	for name, direct := range map[string]Direct{"direct": DirectAlways, "overlay": DirectNever, "encrypted": DirectAuto} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			hosts := machines(t, 4, direct)
			if m := newMesh(t, hosts); name == "encrypted" {
				m.enter(starting, on)
			}
			drop := func(h *host, match string) {
				commands(t, h.ns, "nft add table ip t ; add chain ip t in { type filter hook prerouting priority -500 ; } ; "+
					"add rule ip t in "+match+" drop")
			}
			drop(hosts[2], "ip daddr 10.88.3.1")
			drop(hosts[3], "ip ttl 1")
			addr := hosts[1].process("pnew").Addr
			hosts[1].monitor(2)
			m := hosts[0].monitor(1)
			expect := func(want string) {
				t.Helper()
				await.For(t, want, time.Minute, func() (string, bool) {
					v := m.Await(t.Context(), 0, false)
					got := fmt.Sprint(v.Reaches, v.Unreached, m.View().Of("pold", addr) == peers.Gone, m.View().Of("pnew", addr) == peers.Gone)
					return got, got == want
				})
			}
			expect("[n2 n3 n4] [] true false")
			if name == "encrypted" { // the wait is the same on each network
				drop(hosts[1], "")
				expect("[n3 n4] [10.88.2.0/24] true false")
				commands(t, hosts[1].ns, "nft delete table ip t")
				expect("[n2 n3 n4] [] true false")
			}
		})
	}
}

// A kernel sends one ICMP error a second to each address. If a router used them all up on a closed port, the agent's
// path tests would get no answer.
func TestAClosedRouterPortIsRarelyAsked(t *testing.T) {
	need.Time(t)
	t.Parallel()
	hosts, _ := rack(t, 2, DirectAlways)
	commands(t, hosts[1].ns, "nft add table ip t ; add chain ip t in { type filter hook prerouting priority -500 ; } ; "+
		fmt.Sprintf("add rule ip t in udp dport %d counter ; ", peers.Port)+"add rule ip t in icmp type echo-request counter")
	hosts[0].monitor(1)
	var questions, echoes int
	await.For(t, "five probes", time.Minute, func() (string, bool) {
		out := commands(t, hosts[1].ns, "nft list chain ip t in")
		counts := regexp.MustCompile(`packets (\d+)`).FindAllStringSubmatch(out, 2)
		questions, _ = strconv.Atoi(counts[0][1])
		echoes, _ = strconv.Atoi(counts[1][1])
		return out, echoes >= 5
	})
	if questions == 0 || questions >= echoes-1 {
		t.Errorf("%d probes asked the closed port %d times", echoes, questions)
	}
}
