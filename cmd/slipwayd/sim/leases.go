package sim

import (
	"maps"
	"slices"

	"slipway/agent"
	"slipway/api"
	"slipway/internal/lease"
)

// enforceLease kills the leased processes of a node at the last moment that its lease allows.
func (n *node) enforceLease() {
	if n.w.Now.Before(n.renewed.Add(lease.Duration + lease.Grace - heartbeat)) {
		return
	}
	for _, id := range slices.Sorted(maps.Keys(n.procs)) {
		if p := n.procs[id]; p != nil && p.leased && p.runs() {
			p.l.Exit = &agent.Exit{Code: 137, At: n.now()}
			p.l.StopReason = "its lease has expired"
			p.l.Status.NodeFault = true
			n.step(p)
		}
	}
}

// runs reports whether the main process has started and not ended.
func (p *proc) runs() bool { return p.l.Task && p.l.Exit == nil }

// role returns what an exclusive process is the only one of, such as a singleton; "" for other processes.
func (p *proc) role() string {
	switch {
	case p.a.Spec.Pinned():
	case p.a.Kind == api.KindService && p.a.Spec.Singleton && !p.a.Spec.NoLease:
		return "singleton " + string(p.a.App) + "/" + string(p.a.Service)
	case p.a.Kind == api.KindTimer && p.a.Run.Timer == "long":
		return "timer " + string(p.a.App) + "/long"
	}
	return ""
}

// checkExclusive: a singleton or a run of a "forbid" timer starts only if no other one runs, whatever the servers
// believe. A paused machine runs nothing.
func (w *World) checkExclusive(p *proc) {
	role := p.role()
	for i := 0; role != "" && i < len(w.nodes); i++ {
		n := w.nodes[i]
		for id, q := range n.procs {
			if q != p && q.a.App == p.a.App && q.runs() && w.awake(n) && q.role() == role {
				w.fail("%s starts while %s runs on %s", role, id, n.id)
			}
		}
	}
}
