package network

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"slipway/api"
	"slipway/e2e/need"
)

// TestProcessesReachTheRouter: on each node, with their own address, and no other program there.
func TestProcessesReachTheRouter(t *testing.T) {
	need.Time(t)
	for _, direct := range []Direct{DirectNever, DirectAlways} {
		hosts := machines(t, 2, direct)
		for _, h := range hosts {
			h.cfg.Router = Router{Addr: netip.IPv4Unspecified(), Ports: []uint16{80, 443}}
			h.open()
			h.set(peersOf(hosts))
			serve(t, h, 80, "router")
			serve(t, h, 81, "other")
		}
		p := hosts[0].process("pone")
		for _, h := range hosts {
			name, seen, err := ask(t, p.NetNS, api.TCP, h.cfg.Underlay.String()+":80")
			if name != "router" || !strings.HasPrefix(seen, p.Addr.String()) {
				t.Errorf("direct routes %s: the router of %s answers %q and sees %q, %v", direct, h.cfg.Underlay, name, seen, err)
			}
		}
		if direct == DirectNever {
			if name, _, err := ask(t, p.NetNS, api.TCP, hosts[1].cfg.Underlay.String()+":81"); err == nil {
				t.Errorf("another program of a node answers: %q", name)
			}
		}
	}
}

func TestOutside(t *testing.T) {
	for network, want := range map[string]string{
		"10.0.0.0/8": "[10.0.0.0/9 10.128.0.0/10]", "10.192.1.0/24": "[10.192.1.0/24]", "192.0.2.0/24": "[192.0.2.0/24]",
		"::/0": "[::/0]",
	} {
		if got := fmt.Sprint(Outside(netip.MustParsePrefix(network), netip.MustParsePrefix("10.192.0.0/10"))); got != want {
			t.Errorf("%s gives %s, want %s", network, got, want)
		}
	}
}
