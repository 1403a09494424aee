package balancers

import (
	"net/netip"
	"testing"

	"slipway/agent/router/peers"
	"slipway/api"
)

func TestClientsGoWhereTheRouterReaches(t *testing.T) {
	for protocol, listen := range map[api.Protocol]func(*testing.T, api.ProcessID) *backend{api.TCP: tcp, api.UDP: udp} {
		t.Run(string(protocol), func(t *testing.T) {
			t.Parallel()
			g := start(t, api.Balancer{Protocol: protocol})
			a, b := listen(t, "a"), listen(t, "b")
			g.apply(a, b)
			mark := func(a, b peers.Standing) {
				g.set.Mark(func(id api.ProcessID, _ netip.Addr) peers.Standing {
					return map[api.ProcessID]peers.Standing{"a": a, "b": b}[id]
				})
			}
			mark(peers.Lost, peers.Gone)
			open := g.dial()
			open.expect("the last target stays", a)
			mark(peers.Unreached, peers.Reached)
			for range 10 {
				g.dial().expect("new clients avoid it", b)
			}
			open.expect("a short cut ends nothing", a)
			mark(peers.Lost, peers.Reached)
			open.expect("only UDP moves", map[api.Protocol]*backend{api.TCP: a, api.UDP: b}[protocol])
			mark(peers.Gone, peers.Gone)
			p := g.set.ports[portID{protocol, g.route.Balancers[0].Port}]
			if p.choose(nil) != nil || p.chooseFor(netip.AddrPort{}) != nil {
				t.Error("a new client gets an address that may belong to another app")
			}
			if n := g.set.Status()[0].Connections; protocol == api.UDP && n > 0 {
				t.Errorf("%d sessions still lead to such an address", n)
			}
		})
	}
}
