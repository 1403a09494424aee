package state

import (
	"slices"

	"slipway/api"
)

// PutRehearsal stores the progress or the result of the rehearsal of a deployment. With a result, or a higher Attempt,
// the processes of the rehearsal stop.
type PutRehearsal struct {
	Deployment api.DeploymentID
	Rehearsal  api.Rehearsal
	Failure    *api.Failure `json:",omitempty"` // of one that has failed
}

// Type is the name of the command in the log.
func (PutRehearsal) Type() string { return "put_rehearsal" }

// Rehearsing returns a deployment whose rehearsal is in progress.
func (v *View) Rehearsing(id api.DeploymentID) (*api.Deployment, bool) {
	d, ok := v.Deployment(id)
	if !ok || d.Waiting || d.Rehearsal == nil || d.Rehearsal.Status != api.RehearsalRunning {
		return nil, false
	}
	a, ok := v.App(d.App)
	return d, ok && !a.Deleting
}

// beginRehearsal gives a new deployment its rehearsal, if a user or the manifest asks for one. The manifest does not
// for the build that is active, because its hooks have run on these data.
func (c *change) beginRehearsal(d *api.Deployment, r *api.Release) {
	active, _ := c.Release(d.Previous)
	byManifest := (active == nil || active.Build != r.Build) &&
		slices.ContainsFunc(r.Services, func(s api.ServiceSpec) bool { return s.Rehearse })
	if !d.Hooked && (d.Rehearsal != nil || byManifest) {
		d.Rehearsal = &api.Rehearsal{Status: api.RehearsalRunning}
	}
}

func (cmd PutRehearsal) apply(c *change) *api.Error {
	old, ok := c.Rehearsing(cmd.Deployment)
	if !ok || cmd.Rehearsal.Attempt < old.Rehearsal.Attempt {
		return rehearsalEnded(cmd.Deployment)
	}
	d := *old
	d.Rehearsal, d.Failure, d.Progress = &cmd.Rehearsal, cmd.Failure, c.at
	ended := d.Rehearsal.Status != api.RehearsalRunning
	if ended || d.Rehearsal.Attempt > old.Rehearsal.Attempt {
		c.retireRehearsal(&d)
	}
	c.saveDeployment(d)
	if ended {
		c.event("rehearsal."+string(d.Rehearsal.Status), d.App, string(d.ID), rehearsalResult(&d))
	}
	return nil
}

func rehearsalEnded(id api.DeploymentID) *api.Error {
	return api.Errorf(api.CodeConflict, "the rehearsal of deployment %s has ended", id)
}

func rehearsalResult(d *api.Deployment) string {
	if d.Failure != nil {
		return d.Failure.Reason
	}
	return "the old release on the new schema: " + string(d.Rehearsal.OldHealth())
}

// stopRehearsal ends the rehearsal of a deployment that does not run any more.
func (c *change) stopRehearsal(d *api.Deployment) {
	if d.Status == api.DeployRunning || d.Rehearsal == nil || d.Rehearsal.Status != api.RehearsalRunning {
		return
	}
	d.Rehearsal = &api.Rehearsal{Status: api.RehearsalStopped, Attempt: d.Rehearsal.Attempt}
	c.retireRehearsal(d)
}

func (c *change) retireRehearsal(d *api.Deployment) {
	for _, p := range slices.Collect(c.ProcessesOfApp(d.App)) {
		if p.Live() && p.Rehearses() != "" && p.Run.Deployment == d.ID {
			c.retire(p, api.StopObsolete, "its rehearsal is over")
		}
	}
}
