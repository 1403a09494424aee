package network

import (
	"fmt"
	"testing"

	"slipway/api"
	"slipway/e2e/need"
)

// TestHostPortsAdmitOnlyTheirLists: another machine gets an answer only if the lists of the port admit its address,
// also after a restart of the agent has read them from the disk.
func TestHostPortsAdmitOnlyTheirLists(t *testing.T) {
	need.Time(t)
	n := open(t, "filter"+t.TempDir())
	defer func() { closeNetwork(t, n) }()
	outside, node, own := outsider(t)
	cases := []struct {
		api.PortAccess
		admitted bool
	}{
		{api.PortAccess{Protocol: api.TCP, Whitelist: []string{own + "/32", "10.0.0.0/8", "fc00::/7"}}, true},
		{api.PortAccess{Protocol: api.UDP, Denylist: []string{"192.0.2.0/24", "fc00::/7"}}, true},
		{api.PortAccess{Protocol: api.TCP, Whitelist: []string{"192.0.2.0/24"}}, false},
		{api.PortAccess{Protocol: api.TCP, Whitelist: []string{"fc00::/7"}}, false},
		{api.PortAccess{Protocol: api.UDP, Whitelist: []string{"0.0.0.0/0"}, Denylist: []string{own + "/32"}}, false},
	}
	const first = 27441
	var ports HostPorts
	for i, c := range cases {
		c.Port = first + i
		ports.Ports = append(ports.Ports, api.HostPort{Host: c.Port, Port: c.Port, Protocol: c.Protocol})
		ports.Access = append(ports.Access, c.PortAccess)
	}
	web, err := n.AddFor(t.Context(), "pfilter", api.ServiceKey{}, 0, ports)
	if err != nil {
		t.Fatal(err)
	}
	if err := n.loadPorts(); err != nil {
		t.Fatal(err)
	}
	if err := n.applyRules(t.Context()); err != nil {
		t.Fatal(err)
	}
	for i, c := range cases {
		answer(t, web, first+i, "web")
		if _, _, err := ask(t, outside, c.Protocol, fmt.Sprint(node, ":", first+i)); (err == nil) != c.admitted {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
