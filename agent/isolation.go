package agent

import (
	"context"
	"maps"
	"net/netip"
	"slices"

	"slipway/agent/firewall"
	"slipway/agent/health"
	"slipway/agent/network"
	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/isolation"
)

// Isolation enforces on a node who may call whom.
type Isolation interface {
	// Set returns when a policy holds, with the addresses by the names that servers use.
	Set(ctx context.Context, p isolation.Policy, addresses map[string][]netip.AddrPort) error
	Report(ctx context.Context) (isolation.Report, error)
	Connections() ([]isolation.Connection, error)
}

// isolate enforces what the servers have sent. The session waits for it, and ends if it fails, so that no process
// starts under older rules than those of its assignment.
func (w *worker) isolate(ctx context.Context, m *pb.Isolation) (err error) {
	if len(m.Policy) > 0 {
		if w.policy, err = pb.Unmarshal[isolation.Policy](m.Policy); err != nil {
			return err
		}
	}
	addresses, err := w.addresses.Names(m.Addresses)
	if err != nil {
		return err
	}
	return w.agent.cfg.Isolation.Set(ctx, w.policy, addresses)
}

var errNoFirewall = api.Errorf(api.CodeNotFound, "this node has no firewall")

// serveCalls sends what the node enforces and has counted.
func (a *Agent) serveCalls(ctx context.Context, open *pb.Open, stream FrameStream) error {
	if a.cfg.Isolation == nil {
		return errNoFirewall
	}
	report, err := a.cfg.Isolation.Report(ctx)
	if err != nil {
		return err
	}
	if string(open.Query) == isolation.OnlyRefusals {
		report.Calls = slices.DeleteFunc(slices.Clone(report.Calls), func(c api.Call) bool {
			return !c.RefusedLately(a.cfg.Now())
		})
	}
	return answer(stream, pb.Marshal(report))
}

// serveSurvey sends the open connections between processes, and the ports on which those of the node listen.
func (a *Agent) serveSurvey(ctx context.Context, stream FrameStream) error {
	if a.cfg.Isolation == nil {
		return errNoFirewall
	}
	connections, err := a.cfg.Isolation.Connections()
	if err != nil {
		return err
	}
	a.mu.Lock()
	processes := slices.Collect(maps.Keys(a.supervisors))
	a.mu.Unlock()
	survey := isolation.Survey{Connections: connections, Listeners: map[api.ProcessID][]isolation.Port{}}
	for _, id := range processes {
		if c, err := a.cfg.Runtime.Inspect(ctx, id); err == nil && c.Pid > 0 {
			if ports, err := health.Listeners(c.Pid); err == nil {
				survey.Listeners[id] = ports
			}
		}
	}
	return answer(stream, pb.Marshal(survey))
}

// announce reports the address of a process that has no container yet, so that other nodes know it in time.
func (a *Agent) announce(id api.ProcessID, addr string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if s := a.supervisors[id]; s != nil {
		keepNewest(s.addresses, addr)
	}
}

// openFirewall opens the firewall of the node, and notes in the machine if its kernel lacks something.
func (n *Node) openFirewall(ctx context.Context, o Options, machine *api.Node) (err error) {
	addr, _ := netip.ParseAddr(o.Addr) // a node without peers needs none
	n.firewall, err = firewall.Open(ctx, firewall.Config{Bridge: n.network.Bridge(), Subnet: n.network.Subnet(),
		Network: n.network.Cluster(), Addr: addr, Dir: o.Dir, RouterCalls: o.RouterCalls, Log: o.Log})
	if err != nil {
		return err
	}
	if why := n.firewall.Unable(); why != nil {
		machine.Attributes[api.AttributeNoIsolation] = why.Error()
	}
	if o.Metrics == nil {
		return nil
	}
	return o.Metrics.Register(n.firewall)
}

// startFirewall writes the rules for the processes that the last agent has left.
func (n *Node) startFirewall(ctx context.Context) error {
	records, err := n.agent.store.processes()
	if err != nil {
		return err
	}
	processes := map[api.ProcessID]firewall.Process{}
	for id, r := range records {
		if addr, err := netip.ParseAddr(r.Local.Status.Addr); err == nil && !r.Local.Status.State.Ended() {
			n.network.Claim(id, addressOwner(&r.Assignment), addr)
		}
		if port, err := n.network.Port(id); err == nil { // or else it has no network
			processes[id] = firewallProcess(&r.Assignment, port)
			n.locals.adopt(&r.Assignment, port.Addr)
		}
	}
	if names, err := n.agent.store.names(); err == nil { // resolve logs the error
		n.firewall.SetNames(names)
	}
	return n.firewall.Start(ctx, processes)
}

func keyOf(a *api.Assignment) api.ServiceKey { return api.ServiceKey{App: a.App, Service: a.Service} }

func firewallProcess(a *api.Assignment, port network.Port) firewall.Process {
	helper := a.Kind == api.KindRun && a.Service.Resource().Service() == a.Service
	return firewall.Process{Port: port, Key: keyOf(a), NoMail: a.NoMail, Helper: helper}
}

// guard returns when the rules hold for a process that has got its network, or why its team may not start it.
func (n *Node) guard(ctx context.Context, a *api.Assignment) error {
	if err := n.agent.checkOverrun(ctx, a); err != nil {
		return err
	}
	port, err := n.network.Port(a.Process)
	if err == nil {
		err = n.firewall.Add(ctx, a.Process, firewallProcess(a, port))
	}
	if err == nil && (a.Spec.InitContainer != nil || n.firewall.MustAnnounce()) {
		n.agent.announce(a.Process, port.Addr.String())
	}
	return err
}
