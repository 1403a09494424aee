package firewall

import (
	"errors"
	"testing"

	"slipway/agent/network"
	"slipway/api"
	"slipway/internal/isolation"
)

func TestMailPortsAreClosedOnlyForTheProcessesOfCopies(t *testing.T) {
	t.Parallel()
	r := newRack(t, network.DirectNever)
	n := r.nodes[0]
	const outside = "10.99.0.99" // an address of the other namespace that the rack does not know
	shell(t, r.nodes[1].ns, "ip addr add "+outside+"/24 dev eth0")
	web, test := r.start(0, "shop/web"), r.start(0, "shop/web")
	test.NoMail = true
	n.running[test.id] = test.Process
	n.do(func() error { return n.Add(t.Context(), test.id, test.Process) })
	for _, path := range []string{r.nodes[1].ns, web.NetNS} {
		listen := func() error { return errors.Join(echo(t, ":25"), echo(t, ":587"), echo(t, ":8000")) }
		if err := within(path, listen); err != nil {
			t.Fatal(err)
		}
	}
	for _, policy := range []isolation.Policy{{}, allow("bank")} {
		r.tell(policy)
		r.expect(test.NetNS, outside+":25", false)
		r.expect(test.NetNS, outside+":587", false)
		r.expect(test.NetNS, outside+":8000", true)
		r.expect(web.NetNS, outside+":587", true)
		r.expect(test.NetNS, web.Addr.String()+":25", true, "a mail server in the app")
		n.restart()
	}
	r.tell(isolation.Policy{Apps: map[api.AppName]isolation.App{"shop": {Confined: true, Offline: true}}})
	r.expect(test.NetNS, outside+":8000", false, "a trial reaches no port")
}
