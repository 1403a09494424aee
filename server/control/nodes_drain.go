package control

import (
	"context"
	"time"

	"slipway/api"
	"slipway/api/pb"
)

// PlanDrain returns what a drain of a node would do to each process that the caller may see.
func (s *Server) PlanDrain(ctx context.Context, r *pb.NodeRequest) (*pb.Document, error) {
	v, n, err := s.readNode(ctx, r.GetNode())
	if err != nil {
		return nil, pb.Error(err)
	}
	plan, err := s.inspector(v).PlanDrain(n.ID)
	if err != nil {
		return nil, pb.Error(err)
	}
	visible := []api.DrainMove{}
	for _, m := range plan.Moves {
		if s.cfg.Callers.Visible(ctx, m.App) {
			visible = append(visible, m)
		}
	}
	plan.Moves = visible
	return document(plan, nil)
}

// PlanDrain returns what a drain of a node would do to each of its processes, according to the scheduler.
func (q *Inspector) PlanDrain(node api.NodeID) (api.DrainPlan, error) {
	plan := api.DrainPlan{Node: node, Moves: []api.DrainMove{}}
	w, err := q.Scheduler.WhatIf(q.View, api.Change{Drain: node}, q.Now, q.IDs)
	if err != nil {
		return plan, err
	}
	d := &drainPlanner{Inspector: q, node: node, effects: map[api.ServiceKey]*api.WhatIfService{}}
	for i := range w.Services {
		one := &w.Services[i]
		d.effects[api.ServiceKey{App: one.App, Service: one.Service}] = one
	}
	for p := range q.View.ProcessesOn(node) {
		plan.Moves = append(plan.Moves, d.move(p))
	}
	return plan, nil
}

// drainPlanner plans the drain of one node.
type drainPlanner struct {
	*Inspector
	node    api.NodeID
	effects map[api.ServiceKey]*api.WhatIfService // effect on each service; move takes from Nodes
}

// move returns what happens to one process.
func (d *drainPlanner) move(p *api.Process) api.DrainMove {
	m := api.DrainMove{Process: p.ID, App: p.App, Service: p.Service, Kind: p.Kind}
	spec, ok := d.View.Spec(p.Release, p.Service)
	switch {
	case p.Desired != api.DesiredRun:
		m.Reason = "it is already stopping"
		return m
	case p.Kind != api.KindService || !ok:
		m.Reason = "the drain waits until it ends by itself"
		return m
	case spec.Agent:
		m.Reason = "it runs once on every node, so it only stops here"
		return m
	case spec.Pinned():
		m.Stays, m.Reason = true, "its volume is on this node, so it keeps running here"
		return m
	}
	w := d.effects[p.Key()]
	switch {
	case w != nil && len(w.Nodes) > 0:
		m.To, w.Nodes = w.Nodes[0], w.Nodes[1:]
	case w != nil && w.Waiting != "":
		m.Wait = w.Waiting
	default:
		m.Wait = "no node has room for its replacement"
	}
	d.downtime(&m, p, spec)
	return m
}

// downtime records whether a service is unavailable while a copy of it moves, why, and for how long.
func (d *drainPlanner) downtime(m *api.DrainMove, p *api.Process, spec *api.ServiceSpec) {
	missing, all := d.missing(p, spec)
	switch {
	case spec.Singleton:
		m.Reason = "it is a singleton: it stops before its replacement starts"
	case all:
		m.Reason = "deployment.minimum allows it to stop before its replacement starts, and there is no other copy"
	case m.To != "":
		return
	case missing > 0:
		m.Reason = "it may stop before another node has room, if deployment.minimum allows it"
		return
	default:
		m.Reason = "it keeps running here until another node has room"
		return
	}
	m.Downtime = true
	if m.To != "" {
		m.Expected = stopTime(spec) + startTime(p)
	}
}

// missing returns how many copies of a service may be missing while it moves, and whether these are all that serve.
// The rollout calculates the same.
func (d *drainPlanner) missing(p *api.Process, spec *api.ServiceSpec) (missing int, all bool) {
	svc, ok := d.View.Service(p.Key())
	if !ok {
		return 0, false
	}
	n := svc.Scaled(spec.Scale).Count
	missing = n * (100 - spec.Minimum) / 100
	if missing < n {
		return missing, false
	}
	for other := range d.View.LiveOf(p.Key()) {
		if other.Kind == api.KindService && other.Ready && other.Node != d.node {
			return missing, false
		}
	}
	return missing, true
}

// stopTime is how long a copy may take to stop.
func stopTime(spec *api.ServiceSpec) time.Duration {
	if spec.Reached() {
		return spec.Drain + spec.Grace
	}
	return spec.Grace
}

// startTime is how long a copy took from its creation until it served.
func startTime(p *api.Process) time.Duration {
	if p.ReadyAt.IsZero() {
		return 0
	}
	return p.ReadyAt.Sub(p.Created)
}
