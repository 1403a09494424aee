package stepstest

import (
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// script says how the processes of a release behave. Times are rounded to ticks.
type script struct {
	boot           time.Duration // from the start until healthy
	crash          time.Duration // from the start until it ends by itself; 0 for never
	neverHealthy   bool          // is never healthy
	badImage       bool          // the image cannot be pulled
	inFlight       time.Duration // how long requests last after the routers dropped the process
	unhealthyAfter time.Duration // from the start until it is unhealthy again; 0 for never
	// task is how long a hook or a run of a timer takes. taskFails makes it fail.
	task      time.Duration
	taskFails bool
}

// agents lets every node act once.
func (r *Rack) agents() {
	v := r.State.View()
	for n := range v.Nodes() {
		if !r.up[n.ID] {
			continue
		}
		r.beats[n.ID] = r.now
		if n.Outdated() {
			continue // it is heard, but has no session
		}
		if n.Status != api.NodeReady {
			r.register(n.ID, n.BootID)
		}
		if n.ID == usualNode {
			continue // see hurry
		}
		for p := range v.ProcessesOn(n.ID) {
			r.process(p, r.scripts[p.Release])
		}
		r.router(v, n)
	}
}

func (r *Rack) register(id api.NodeID, boot string) {
	n := api.Node{ID: id, Name: string(id), BootID: boot, Router: true}
	n.Attributes = map[string]string{api.AttributeLevel: api.CurrentLevel.String()}
	if id == usualNode {
		n.Pool, n.Router = usualPool, false
	}
	if old, ok := r.State.View().Node(id); ok {
		n.Capacity = old.Capacity
	} else {
		n.Capacity = api.Amount{CPU: 4000, Memory: 4 * api.GiB}
	}
	r.apply("node/"+string(id), state.RegisterNode{Node: n})
}

// router acknowledges the newest table, and reports the targets that were dropped a short while ago as draining.
func (r *Rack) router(v *state.View, n *api.Node) {
	var draining []api.ProcessID
	for p := range v.LiveProcesses() {
		until := p.DrainSince.Add(r.scripts[p.Release].inFlight)
		if !isUsual(p.Service) && p.Desired == api.DesiredDrain && r.now.Before(until) {
			draining = append(draining, p.ID)
		}
	}
	if n.RoutesAcked != v.RoutesVersion() || !slices.Equal(n.RoutesDraining, draining) {
		r.apply("node/"+string(n.ID), state.AckRoutes{Node: n.ID, Version: v.RoutesVersion(), Draining: draining})
	}
}

// process moves one process by one state.
func (r *Rack) process(p *api.Process, s script) {
	o := p.Observed
	age := r.now.Sub(o.Started)
	switch {
	case p.Desired == api.DesiredStop && o.State == api.StateStopping:
		o.State, o.Finished, o.Message = api.StateExited, r.now, "stopped"
	case p.Desired == api.DesiredStop:
		o.State = api.StateStopping
	case o.State == api.StateAssigned:
		o.State = api.StatePulling
	case o.State == api.StatePulling && s.badImage:
		o.State, o.Finished, o.Message = api.StateFailed, r.now, "pull image: not found"
	case o.State == api.StatePulling:
		o.State = api.StateStarting
	case o.State == api.StateStarting:
		o.State, o.Started, o.Addr = api.StateRunning, r.now, "10.0.0.1"
	case p.Kind == api.KindRun || p.Kind == api.KindTimer:
		if age < s.task {
			return
		}
		o.State, o.Finished, o.Message = api.StateExited, r.now, "exited with code 0"
		if s.taskFails {
			o.ExitCode, o.Message, o.Lines = 1, "exited with code 1", api.TextsOf([]string{"relation exists already"})
		}
	case s.crash > 0 && age >= s.crash:
		o.State, o.Finished, o.ExitCode, o.Message = api.StateExited, r.now, 1, "exited with code 1"
		o.Lines = api.TextsOf([]string{"panic: no database"})
	case s.unhealthyAfter > 0 && age >= s.unhealthyAfter && o.Health == api.HealthHealthy:
		o.Health, o.Message = api.HealthUnhealthy, "GET /: status 500"
	case s.neverHealthy && o.Health != api.HealthUnhealthy && age >= s.boot:
		o.Health, o.Message = api.HealthUnhealthy, "GET /: connection refused"
		o.Probe = &api.ProbeResult{Kind: "health", Target: "GET /", Error: "connection refused", Failures: 3}
	case !s.neverHealthy && o.Health == api.HealthUnknown && age >= s.boot:
		o.Health, o.Healthy = api.HealthHealthy, r.now
	default:
		return
	}
	r.apply("node/"+string(p.Node),
		state.Reporting(p.Node, map[api.ProcessID]api.ProcessStatus{p.ID: o}))
}
