package operations

import (
	"cmp"
	"fmt"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// ofDeployment describes a deployment, which may be a stop.
func ofDeployment(v *state.View, d *api.Deployment) api.Operation {
	if v.Stops(d) {
		return ofStop(v, d, ofRollout(v, d))
	}
	return ofRollout(v, d)
}

func ofRollout(v *state.View, d *api.Deployment) api.Operation {
	op := api.Operation{
		ID: api.OperationID(d.ID), Kind: api.OpDeployment, App: d.App, Object: string(d.Release), Author: d.Author,
		Created: d.Created, Summary: "deploy release " + string(d.Release), Deployment: d.ID,
	}
	if r, ok := v.Release(d.Release); ok {
		op.Summary = fmt.Sprintf("deploy v%d", r.Number)
	}
	switch {
	case d.Status == api.DeploySucceeded:
		return ended(op, d.Ended, true, "", "")
	case d.Status.Ended():
		var reason api.Reason
		if d.Status != api.DeployFailed {
			reason = api.ReasonCancelled
		}
		return ended(op, d.Ended, false, cmp.Or(d.Cause, "it was "+string(d.Status)), reason)
	case d.Status == api.DeployRollingBack:
		op.Doing, op.Message = "rolling back", d.Cause
	case d.Waiting && len(v.MissingImages(d.Release)) > 0:
		op.Doing = "pulling images"
	case d.Waiting:
		op.Doing = "waiting for its data"
	case d.DetachBackup.Pending():
		op.Doing = "backing up the data that goes out of use"
	case d.BackingUp:
		op.Doing = "backing up the volumes"
	case runsHook(v, d):
		op.Doing = "running its hooks"
	default:
		op.Doing = "replacing the copies"
	}
	return going(op, heldDeployment(v, d))
}

func runsHook(v *state.View, d *api.Deployment) bool {
	for p := range v.ProcessesOfApp(d.App) {
		if p.Live() && p.Run != nil && p.Run.Deployment == d.ID && p.Run.Hook != "" {
			return true
		}
	}
	return false
}

// heldDeployment returns what a deployment waits for: data, a person, or a node.
func heldDeployment(v *state.View, d *api.Deployment) *api.Blocker {
	if d.Waiting {
		return v.HeldDeployment(d)
	}
	for _, at := range d.Canaries.All() {
		if at.Manual && !at.Continue && d.Status == api.DeployRunning {
			return waitsFor(fmt.Sprintf("the canary of %s needs a decision: slipway promote --continue -a %s", at.Service,
				d.App))
		}
	}
	for p := range v.Pending() {
		if p.Run != nil && p.Run.Deployment == d.ID && p.Waiting != "" {
			return cmp.Or(v.HeldProcess(p), waitsFor(fmt.Sprintf("hook %s: %s", p.ID, p.Waiting)))
		}
	}
	a, _ := v.App(d.App)
	for s := range v.Services(d.App) {
		if b := heldService(v, s.Key); b != nil {
			return b
		}
		if spec, ok := v.Spec(d.Release, s.Key.Service); ok {
			if b := steps.AwaitedOldCode(v, a, d.Release, spec); b != nil {
				return b
			}
		}
	}
	return nil
}

// ofJob describes a job.
func ofJob(v *state.View, j *state.Job) api.Operation {
	op := api.Operation{
		ID: api.OperationID(j.ID), Kind: api.OpJob, App: j.App, Object: string(j.Spec.Name), Author: j.Author,
		Created: j.Created, Summary: "run job " + string(j.Spec.Name),
	}
	switch {
	case j.Status == api.JobCancelled:
		return ended(op, j.Ended, false, j.Cause, api.ReasonCancelled)
	case j.Status.Ended():
		return ended(op, j.Ended, j.Status == api.JobSucceeded, j.Cause, "")
	case j.Status == api.JobStopping:
		op.Doing, op.Message = "stopping its tasks", j.Cause
		return going(op, nil)
	}
	op.Doing = fmt.Sprintf("%d of %d tasks have succeeded, %d run", j.Counts.Succeeded, j.Spec.Tasks, j.Counts.Running)
	if j.Counts.Running > 0 {
		return going(op, nil)
	}
	return going(op, cmp.Or(v.HeldJob(j), waitsFor(j.Wait.Text)))
}

// ofDrain describes the drain of a node. It is done while the node drains and is empty.
func ofDrain(v *state.View, n *api.Node) api.Operation {
	op := api.Operation{ID: api.OperationID(n.ID), Kind: api.OpDrain, Object: n.Name, Summary: "drain node " + n.Name}
	if e := v.LastEvent("node.draining", string(n.ID)); e != nil {
		op.Author, op.Created = e.Actor, e.At
	}
	if !n.Draining {
		return ended(op, time.Time{}, false, fmt.Sprintf("node %s does not drain", n.Name), api.ReasonCancelled)
	}
	var b *api.Blocker
	var processes, volumes int
	for _, r := range v.VolumesOn(n.ID) {
		if !r.PerNode && len(r.Current.Used) > 0 {
			volumes++
			b = cmp.Or(b, v.Blocker(api.OpDrain, r), waitsFor(v.Stuck(r)))
		}
	}
	for p := range v.ProcessesOn(n.ID) {
		processes++
		if p.Kind == api.KindService {
			b = cmp.Or(b, heldService(v, p.Key()))
		} else if p.Desired == api.DesiredRun && p.Kind != api.KindStandby {
			b = cmp.Or(b, waitsFor(fmt.Sprintf("process %s runs to its end", p.ID)))
		}
	}
	if processes+volumes == 0 {
		return ended(op, op.Created, true, "", "")
	}
	op.Doing = fmt.Sprintf("processes to go: %d, volumes: %d", processes, volumes)
	return going(op, b)
}
