package network

import (
	"path/filepath"
	"strings"
	"testing"

	"slipway/api"
)

// TestForwardingOfLinksIsRestored turns forwarding off for single links, as a network manager does. The node and its
// gateway are namespaces that lead nowhere else.
func TestForwardingOfLinksIsRestored(t *testing.T) {
	hosts, _ := rack(t, 2, DirectAuto)
	h := hosts[0]
	gateway := namespace(t, filepath.Join(t.TempDir(), "gateway"))
	commands(t, h.ns, "ip link add wan.7 type veth peer name eth0 netns "+gateway, "ip addr add 192.0.2.1/24 dev wan.7",
		"ip link set wan.7 up", "ip route add default via 192.0.2.7", "ip link add other type bridge")
	commands(t, gateway, "ip addr add 192.0.2.7/24 dev eth0", "ip link set eth0 up")
	answer(t, Endpoint{NetNS: gateway}, 80, "gateway")
	p, far := h.process("pone"), hosts[1].process("ptwo")

	want := map[string]string{"wan.7": "1", "eth0": "1", h.overlay: "1", "other": "0"}
	for link := range want {
		commands(t, h.ns, "sysctl -q -w net/ipv4/conf/"+link+"/forwarding=0")
	}
	h.do(h.RepairBridge)
	for link, value := range want {
		if got := commands(t, h.ns, "sysctl -n net/ipv4/conf/"+link+"/forwarding"); strings.TrimSpace(got) != value {
			t.Errorf("forwarding of %s is %q, want %s", link, got, value)
		}
	}
	for _, addr := range []string{"192.0.2.7:80", far.Addr.String() + ":80"} {
		if _, _, err := ask(t, p.NetNS, api.TCP, addr); err != nil {
			t.Errorf("the process does not reach %s: %v", addr, err)
		}
	}
}
