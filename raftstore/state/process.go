package state

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state/processes"
)

// CreateProcess stores a one-off or a build process without a node; the scheduler places
// it.
type CreateProcess struct{ Process api.Process }

// StopProcess takes one process out of service; a copy of a service is replaced.
type StopProcess struct {
	Process api.ProcessID
	Cause   api.StopCause `json:",omitzero" since:"15"`
	Reason  string
}

// UpdateProcesses stores the reports of one node. Reports about unknown processes or those of other nodes, and
// illegal state changes, are dropped and listed in the result.
type UpdateProcesses struct {
	Node     api.NodeID
	Statuses processes.Reports
}

// SetReady records which processes have become ready, or stopped being so.
type SetReady struct {
	Ready   []api.ProcessID
	Unready []api.ProcessID
}

// SetDesired drains or stops processes.
type SetDesired struct{ Moves []DesiredMove }

// Type names of the commands in the log.
func (CreateProcess) Type() string   { return "create_process" }
func (StopProcess) Type() string     { return "stop_process" }
func (UpdateProcesses) Type() string { return "update_processes" }
func (SetReady) Type() string        { return "set_ready" }
func (SetDesired) Type() string      { return "set_desired" }

// Reporting returns the command for what a node reports.
func Reporting(node api.NodeID, statuses map[api.ProcessID]api.ProcessStatus) UpdateProcesses {
	return UpdateProcesses{Node: node, Statuses: processes.ReportsOf(statuses)}
}

// DesiredMove is one step of a process towards its stop.
type DesiredMove struct {
	Process api.ProcessID
	Desired api.Desired
	Cause   api.StopCause `json:",omitzero" since:"15"`
	Reason  string
	// Forced means that the drain limit passed with requests in flight.
	Forced bool
}

func (cmd CreateProcess) apply(c *change) *api.Error {
	p := cmd.Process
	if _, ok := c.Process(p.ID); ok {
		return api.Errorf(api.CodeConflict, "process %s exists already", p.ID)
	}
	a, err := c.app(p.App)
	if err != nil {
		return err
	}
	if a.Deleting && (p.Kind == api.KindRun || p.Kind == api.KindTimer) {
		return api.Errorf(api.CodeConflict, "app %q is being deleted", a.Name)
	}
	if err := c.userRefusal(&p); err != nil {
		return err
	}
	if b, ok := c.Build(p.Build); p.Kind == api.KindBuild && (!ok || b.Status != api.BuildCreated) {
		return api.Errorf(api.CodeConflict, "build %q is not waiting for a process", p.Build)
	}
	if p.Run != nil && p.Run.Hook != "" {
		if _, ran := c.HookRun(p.Run.Deployment, p.Key(), p.Run.Hook); ran {
			return api.Errorf(api.CodeConflict, "%s of %s ran in deployment %s already", p.Run.Hook, p.Service, p.Run.Deployment)
		}
	}
	if p.Rehearses() != "" {
		if _, ok := c.Rehearsing(p.Run.Deployment); !ok {
			return rehearsalEnded(p.Run.Deployment)
		}
	}
	if err := c.checkProcess(&p); err != nil {
		return err
	}
	p.Created, p.Observed = c.at, api.ProcessStatus{State: api.StatePending, Health: api.HealthUnknown}
	c.saveProcess(p)
	c.event("process.created", p.App, string(p.ID), p.Cause)
	return nil
}

// apply takes a process out of service. If routers send it requests, they stop before it ends.
func (cmd StopProcess) apply(c *change) *api.Error {
	p, ok := c.Process(cmd.Process)
	if !ok {
		return api.NotFound("process", string(cmd.Process), nil)
	}
	if !p.Live() {
		return api.Errorf(api.CodeConflict, "process %s has ended already: %s", p.ID, p.Observed.State)
	}
	c.retire(p, cmd.Cause, cmd.Reason)
	return nil
}

// retire takes a process out of service. A pending one ends at once, because no node has it.
func (c *change) retire(p *api.Process, cause api.StopCause, reason string) {
	if p.Desired != api.DesiredRun {
		return
	}
	next := *p
	next.Desired, next.Reason, next.DrainSince, next.Ready = api.DesiredDrain, reason, c.at, false
	c.noteStop(&next.Observed, cause)
	if p.Node == "" {
		next.Desired = api.DesiredStop
		next.Observed.State, next.Observed.Finished, next.Observed.Message = api.StateFailed, c.at,
			"stopped before it was placed"
	}
	c.replaceProcess(p, &next)
	c.event("process.retired", p.App, string(p.ID), reason)
}

// noteStop records why a process is stopped. The first cause counts.
func (c *change) noteStop(status *api.ProcessStatus, cause api.StopCause) {
	if !c.older().stopsHaveNoCause() {
		status.StopCause = cmp.Or(status.StopCause, cause)
	}
}

// apply stores the reports of an agent.
func (cmd UpdateProcesses) apply(c *change) *api.Error {
	c.expectEvents(len(cmd.Statuses))
	for i := range cmd.Statuses {
		id, status := cmd.Statuses[i].Process, cmd.Statuses[i].Status()
		if status.NodeFault && status.State.Ended() {
			status.State = api.StateLost
		}
		p, ok := c.Process(id)
		switch {
		case !ok:
			c.drop("process %s: unknown", id)
		case p.Node != cmd.Node:
			c.drop("process %s: is on node %q, reported by %q", id, p.Node, cmd.Node)
		case !p.Observed.State.CanMove(status.State):
			c.drop("process %s: cannot move from %s to %s", id, p.Observed.State, status.State)
		case p.Kind == api.KindPurge && status.State.Ended():
			c.endPurge(p)
		default:
			c.observe(p, status.ProcessStatus)
			c.noteRefused(p, status.Seen)
			c.noteSeen(p, status.Seen)
			c.notePulls(p, status.Pulls)
			if status.NodeFault && p.Live() {
				c.retryLost(id)
			}
		}
	}
	return nil
}

func (c *change) drop(format string, args ...any) {
	c.dropped = append(c.dropped, fmt.Sprintf(format, args...))
}

// observe stores one status.
func (c *change) observe(p *api.Process, status api.ProcessStatus) {
	next := *p
	if status.Addr == "" {
		status.Addr = p.Observed.Addr
	}
	status.StopCause = cmp.Or(p.Observed.StopCause, status.StopCause)
	next.Observed = status
	if !next.Live() {
		next.Ready = false
	}
	c.replaceProcess(p, &next)
	c.noteVolumes(&p.Observed, &next)
	if c.older().reportsKill(&p.Observed, &status) && !c.older().killsHaveNoEvent() {
		c.event("service.oom", p.App, p.Key().String(), string(p.ID)+": "+status.Killed())
	}
	switch {
	case c.unheard:
	case p.Observed.State != status.State:
		c.event("process."+status.State.String(), p.App, string(p.ID), status.Message)
	case p.Observed.Health != status.Health:
		c.event("process."+string(status.Health), p.App, string(p.ID), status.Message)
	}
	if next.Kind == api.KindTask && !next.Live() {
		c.endTask(&next)
	}
	if p.Live() && status.State == api.StateExited && status.ExitCode == 0 {
		c.noteDone(&next)
	}
}

// lose marks the live processes of a node as lost, because the node cannot report them any more. Copies in spared
// stay.
func (c *change) lose(node api.NodeID, reason string, spared ...api.ProcessID) {
	c.takeStranded(node) // they have ended too
	var lost []*api.Process
	for p := range c.ProcessesOn(node) {
		if p.Kind != api.KindPurge { // it waits for the node
			lost = append(lost, p)
		}
	}
	for _, p := range lost {
		if p.Kind != api.KindService || !slices.Contains(spared, p.ID) {
			c.loseProcess(p.ID, reason)
		}
	}
}

// loseProcess marks a live process as lost.
func (c *change) loseProcess(id api.ProcessID, reason string) {
	p, _ := c.Process(id) // the end of a task may have stopped the others of its job
	status := p.Observed
	status.State, status.Finished, status.Message = api.StateLost, c.at, reason
	c.noteStop(&status, api.StopNodeFault)
	c.observe(p, status)
}

func (cmd SetReady) apply(c *change) *api.Error {
	c.expectEvents(len(cmd.Ready))
	for _, id := range cmd.Ready {
		if p, ok := c.Process(id); ok && p.Live() && p.Desired == api.DesiredRun && !p.Ready && !p.Stranded() {
			c.ready(p, true, c.at)
		}
	}
	for _, id := range cmd.Unready {
		if p, ok := c.Process(id); ok && p.Ready {
			c.ready(p, false, p.ReadyAt)
		}
	}
	return nil
}

func (c *change) ready(p *api.Process, ready bool, at time.Time) {
	next := *p
	next.Ready, next.ReadyAt = ready, at
	c.replaceProcess(p, &next)
	switch {
	case c.unheard:
	case ready:
		c.event("process.ready", p.App, string(p.ID), "")
	default:
		c.event("process.unready", p.App, string(p.ID), "")
	}
}

func (cmd SetDesired) apply(c *change) *api.Error {
	for _, m := range cmd.Moves {
		p, ok := c.Process(m.Process)
		if !ok || !p.Live() || p.Desired >= m.Desired {
			continue
		}
		next := *p
		next.Desired, next.Ready, next.Forced = m.Desired, false, m.Forced
		c.noteStop(&next.Observed, m.Cause)
		if next.Reason == "" {
			next.Reason = m.Reason
		}
		if next.DrainSince.IsZero() {
			next.DrainSince = c.at
		}
		if m.Desired >= api.DesiredStop {
			next.DrainedAt = c.at
		}
		c.replaceProcess(p, &next)
	}
	return nil
}
