package agent

import (
	"context"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"slipway/agent/hostprobe"
	"slipway/agent/network"
	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/condition"
)

const (
	// containersEvery is the interval of the probe container. A fault must be reported within two minutes, and a run must
	// cost less than 0.2% of this time; TestBenchProbe in e2e/cluster measures that.
	containersEvery = 100 * time.Second
	// containersFirst leaves the start of a node to its apps. containersAgain is the interval unless the probe passes.
	containersFirst, containersAgain = 15 * time.Second, 20 * time.Second
	// spareAddresses is how many addresses of the subnet must be free for the probe to take two of them.
	spareAddresses = 32
	// serverTargetsMax limits the servers that one run connects to.
	serverTargetsMax = 3
)

// containerProbe is what a node needs to run the probe container.
type containerProbe struct {
	router  network.Router
	named   []string // by the admin
	servers atomic.Pointer[pb.Servers]
}

// takeServers returns a function that notes the list of servers, and passes it on to next.
func (p *containerProbe) takeServers(next func(*pb.Servers)) func(*pb.Servers) {
	return func(servers *pb.Servers) {
		p.servers.Store(servers)
		next(servers)
	}
}

// testContainers runs the probe container. A step counts as failed only if it fails in two runs in a row.
func (n *Node) testContainers(ctx context.Context) (*api.NodeCondition, error) {
	first, err := n.runProbe(ctx)
	if len(first) == 0 {
		return nil, err
	}
	second, err := n.runProbe(ctx)
	if err != nil {
		return nil, err
	}
	return containersCondition(failedTwice(first, second)), nil
}

// runProbe returns the failures of one run that no other condition explains.
func (n *Node) runProbe(ctx context.Context) (hostprobe.Results, error) {
	if n.agent.cannotProbe() {
		return nil, errUntested
	}
	before := hostprobe.ReadCPUTimes()
	results, err := hostprobe.Run(ctx, hostprobe.Config{Engine: n.agent.cfg.Runtime, UserNamespace: n.users != nil,
		Volume: filepath.Join(n.agent.cfg.Dir, "probe"), Network: n.probeNetwork(ctx)})
	if ctx.Err() == nil && hostprobe.Hung(err, before, hostprobe.ReadCPUTimes()) {
		results, err = hostprobe.Results{{Step: hostprobe.Start, Err: hostprobe.ErrTimeout}}, nil
	}
	if err != nil {
		n.agent.log.Debug("probe container has no result", "err", err)
		return nil, err
	}
	n.agent.log.Debug("probe container has run", "steps", len(results), "failed", len(results.Failed()))
	if n.agent.cannotProbe() {
		return nil, errUntested
	}
	if len(n.probe.named) == 0 {
		results = forgiveSomeServers(results)
	}
	explainedBy := map[hostprobe.Step]api.NodePart{hostprobe.DNS: api.NodeDNS, hostprobe.Peer: api.NodeNetwork,
		hostprobe.Outside: api.NodeNetwork, hostprobe.Router: api.NodeRouter}
	return slices.DeleteFunc(results.Failed(), func(r hostprobe.Result) bool {
		return n.agent.conditions.of(explainedBy[r.Step]) != nil
	}), nil
}

// cannotProbe reports whether the node shuts down, or has a known fault that a further container would only add to.
func (a *Agent) cannotProbe() bool {
	a.mu.Lock()
	full := a.disk != nil && a.disk.Level.AtLeast(api.DiskNearlyFull)
	a.mu.Unlock()
	faulty := func(part api.NodePart) bool { return a.conditions.of(part) != nil }
	return full || a.closed.Load() || faulty(api.NodeEngine) || faulty(api.NodeDisk) || faulty(api.NodeMemory)
}

// probeNetwork returns what the probe tries to reach; nil if apps may need all addresses of the node.
func (n *Node) probeNetwork(ctx context.Context) *hostprobe.Network {
	if len(n.agent.Assignments())+spareAddresses > 1<<(32-n.network.Subnet().Bits()) {
		return nil
	}
	var nodes []netip.Addr
	for _, p := range n.network.Peers() {
		nodes = append(nodes, p.Addr)
	}
	p := &hostprobe.Network{Network: n.network, Domain: n.domain, Admit: n.firewall.AdmitProbe,
		RouterAddr: n.probe.router.Addr, RouterPort: n.probe.router.PortForProcesses()}
	if len(n.probe.named) > 0 {
		p.Outside = hostprobe.Targets(ctx, n.probe.named, nodes)
		return p
	}
	var servers []string
	for _, s := range n.probe.servers.Load().GetServer() {
		servers = append(servers, s.Addr)
	}
	p.Outside = hostprobe.Targets(ctx, servers, nodes)
	p.Outside = p.Outside[:min(len(p.Outside), serverTargetsMax)]
	return p
}

// forgiveSomeServers drops the results for servers if the container has reached one. Apps do not need the servers,
// which only show that there is a way out of the node.
func forgiveSomeServers(all hostprobe.Results) hostprobe.Results {
	isServer := func(r hostprobe.Result) bool { return r.Step == hostprobe.Outside }
	if slices.ContainsFunc(all, func(r hostprobe.Result) bool { return isServer(r) && r.Err == nil }) {
		return slices.DeleteFunc(all, isServer)
	}
	return all
}

// failedTwice returns the failures of the second run that the first one had too.
func failedTwice(first, second hostprobe.Results) hostprobe.Results {
	return slices.DeleteFunc(second, func(now hostprobe.Result) bool {
		return !slices.ContainsFunc(first, func(before hostprobe.Result) bool {
			return before.Step == now.Step && (now.Step != hostprobe.Outside || before.Target == now.Target)
		})
	})
}

// containersCondition returns the condition for the failed steps, named after the first; nil for none. Its effect is
// mild: running apps may not be affected, so they stay, and the only node of a rack still starts new ones.
func containersCondition(failed hostprobe.Results) *api.NodeCondition {
	if len(failed) == 0 {
		return nil
	}
	c := &api.NodeCondition{Reason: condition.Blocked, Effect: api.NodeEffectAvoid}
	switch failed[0].Step {
	case hostprobe.Start:
		c.Reason = condition.Failing
	case hostprobe.Signal, hostprobe.Volume:
		c.Reason = condition.Restricted
	case hostprobe.Outside:
		c.Reason = condition.Offline
	}
	var sentences []string
	for _, r := range failed {
		sentences = append(sentences, r.String())
	}
	c.Message = fmt.Sprintf("%.600s", strings.Join(strings.Fields(strings.Join(sentences, "; ")), " "))
	return c
}

// testConnections reports a connection tracking table that is nearly full.
func testConnections(context.Context) (*api.NodeCondition, error) {
	table := network.ConnectionTable()
	if !table.NearlyFull() {
		return nil, nil
	}
	return &api.NodeCondition{Reason: condition.Exhausted, Effect: api.NodeEffectAvoid,
		Message: fmt.Sprintf("more than 90%% of the %d entries of the conntrack table are in use", table.Max)}, nil
}
