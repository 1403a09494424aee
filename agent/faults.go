package agent

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"slipway/api"
	"slipway/internal/condition"
	"slipway/runtime"
)

// errUntested means that a test had no process to send its packets from.
var errUntested = errors.New("nothing to test with")

// vitalProbes returns the probes of the parts without which no process can start. An engine that is gone gets the time
// that systemd needs to restart it.
func (a *Agent) vitalProbes() []probe {
	return []probe{
		{part: api.NodeEngine, test: a.testEngine, every: 5 * time.Second, confirm: runtime.HungAfter,
			meanwhile: a.pollExits},
		{part: api.NodeDisk, test: a.testDisk, every: 10 * time.Second, confirm: probeSoon},
	}
}

// probes returns the other probes of a node. One of their tests may fail just because a process has ended.
func (n *Node) probes() []probe {
	const every, confirm = 10 * time.Second, 2 * probeSoon
	all := []probe{
		{part: api.NodeDNS, test: n.testDNS, every: every, confirm: confirm},
		{part: api.NodeNetwork, test: n.testForwarding, every: every, confirm: confirm},
		{part: condition.Connections, test: testConnections, every: every, confirm: confirm},
		{part: condition.Containers, test: n.testContainers, every: containersEvery, first: containersFirst,
			again: containersAgain},
	}
	if n.agent.cfg.Ingress != nil { // it starts together with the agent, so its first test fails
		all = append(all, probe{part: api.NodeRouter, test: n.testRouter, every: every, confirm: confirm + probeSoon})
	}
	return all
}

func (a *Agent) testEngine(ctx context.Context) (*api.NodeCondition, error) {
	err := a.cfg.Runtime.Ping(ctx)
	if err == nil || ctx.Err() != nil {
		return nil, ctx.Err()
	}
	c := &api.NodeCondition{Reason: condition.Down, Message: err.Error(), Effect: api.NodeEffectUnusable}
	if errors.Is(err, runtime.ErrHung) {
		c.Reason = condition.Hung
	}
	return c, nil
}

func (n *Node) testDNS(context.Context) (*api.NodeCondition, error) {
	tested, blocked := n.firewall.TestDNS(netip.AddrPortFrom(n.network.Gateway(), 53), n.domain)
	n.repairIf(blocked)
	return blockage(tested, blocked, api.NodeCondition{Reason: condition.Blocked, Effect: api.NodeEffectAvoid,
		Message: "its DNS server answers the node, but not its processes"})
}

func (n *Node) testForwarding(context.Context) (*api.NodeCondition, error) {
	tested, blocked := n.firewall.TestForwarding()
	n.repairIf(blocked)
	return blockage(tested, blocked, api.NodeCondition{Reason: condition.Blocked, Effect: api.NodeEffectEvacuate,
		Message: "test packets are not forwarded, so apps cannot reach their databases"})
}

// repairIf repairs the bridge after a failed test, so that a setting that somebody has just changed does not last until
// the fault is confirmed, and copies move.
func (n *Node) repairIf(blocked bool) {
	if blocked {
		_ = n.network.RepairBridge() // the network logs the error at its next repair
	}
}

func blockage(tested, blocked bool, c api.NodeCondition) (*api.NodeCondition, error) {
	switch {
	case blocked:
		return &c, nil
	case tested:
		return nil, nil
	}
	return nil, errUntested
}

// testRouter asks the router for its status. Copies do not move because of it: other routers still reach them.
func (n *Node) testRouter(ctx context.Context) (*api.NodeCondition, error) {
	patient, cancel := runtime.WithPatience(ctx, runtime.HungAfter)
	defer cancel()
	_, err := n.agent.cfg.Ingress.Status(patient)
	if err == nil || ctx.Err() != nil {
		return nil, ctx.Err()
	}
	c := &api.NodeCondition{Reason: condition.Down, Message: err.Error(), Effect: api.NodeEffectAvoid}
	if patient.Err() != nil {
		c.Reason = condition.Hung
		c.Message = "it does not answer within " + runtime.HungAfter.String()
	} else if n.routerFailure != nil {
		c.Message = n.routerFailure()
	}
	return c, nil
}
