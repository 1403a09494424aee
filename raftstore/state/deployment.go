package state

import (
	"cmp"
	"iter"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// CreateDeployment promotes a release, and supersedes a deployment that has not ended. Apply sets Previous. Active
// is the app's active release as the proposer saw it. If another one is active now, the command is refused. A nil
// Active skips this check.
type CreateDeployment struct {
	Deployment api.Deployment
	Active     *api.ReleaseID `json:",omitempty"`
	// AtOnce moves all clients without a canary, and waits for nothing, as when a user goes back to an old release.
	AtOnce bool `json:",omitempty" since:"6"`
	// Repeats is the release that a rollback goes back to. It is set only for the app of a team.
	Repeats api.ReleaseID `json:",omitzero" since:"12"`
	// ForMove means that it is a step of a move to or from AWS, during which other deployments are refused.
	ForMove bool `json:",omitzero" since:"14"`
}

// CancelDeployment asks the rollout to roll back.
type CancelDeployment struct{ App api.AppName }

// UpdateDeployment stores the progress of a deployment. One that has ended cannot change. When one succeeds, its
// release becomes the active release of the app.
type UpdateDeployment struct{ Deployment api.Deployment }

// Type names of the commands in the log.
func (CreateDeployment) Type() string { return "create_deployment" }
func (CancelDeployment) Type() string { return "cancel_deployment" }
func (UpdateDeployment) Type() string { return "update_deployment" }

// Deployment returns a deployment.
func (v *View) Deployment(id api.DeploymentID) (*api.Deployment, bool) {
	return table.Get(v.deployments, string(id))
}

// Deployments iterates over the deployments of an app, newest first.
func (v *View) Deployments(app api.AppName) iter.Seq[*api.Deployment] {
	return table.Values(v.deploymentsOf, string(app)+"\x00")
}

// DeploymentsOpen iterates over the deployments that have not ended.
func (v *View) DeploymentsOpen() iter.Seq[*api.Deployment] {
	return table.Joined(v.deploysOpen, "", v.deployments)
}

// saveDeployment stores a deployment.
func (c *change) saveDeployment(d api.Deployment) {
	put(c, &c.deployments, string(d.ID), &d)
	put(c, &c.deploymentsOf, newestFirst(d.App, d.Sequence, d.Created, string(d.ID)), &d)
	set(c, &c.deploysOpen, !d.Status.Ended(), string(d.ID), string(d.ID))
	c.changes.MarkApp(d.App)
}

// eraseDeployment removes a deployment.
func (c *change) eraseDeployment(d *api.Deployment) {
	drop(c, &c.deployments, string(d.ID))
	drop(c, &c.deploymentsOf, newestFirst(d.App, d.Sequence, d.Created, string(d.ID)))
	drop(c, &c.deploysOpen, string(d.ID))
}

// apply promotes a release. The newest promotion wins: it supersedes one that has not ended. A rollback
// then returns to the release that was active before both.
func (cmd CreateDeployment) apply(c *change) *api.Error {
	d := cmd.Deployment
	a, err := c.app(d.App)
	if err != nil {
		return err
	}
	if a.Deleting {
		return api.Errorf(api.CodeConflict, "app %q is being deleted", a.Name)
	}
	if cmd.Active != nil && *cmd.Active != a.Release {
		return api.Errorf(api.CodeConflict,
			"release %s became the active one of app %q meanwhile; look at it and try again: slipway releases -a %s",
			a.Release, a.Name, a.Name)
	}
	r, err := c.releaseOf(a.Name, d.Release)
	if err != nil {
		return err
	}
	if err := c.checkDeployment(&a, r, cmd); err != nil {
		return err
	}
	hosts := c.hostsIn(r.ID)
	if old, ok := c.Deployment(a.Deployment); ok && !old.Status.Ended() {
		hosts = c.hostsIn(r.ID, old.Release)
		c.supersede(*old, d.Release)
	}
	d.Created, d.Status, d.Previous, d.Progress = c.at, api.DeployRunning, a.Release, c.at
	d.Sequence = c.nextSequence()
	if !cmd.AtOnce {
		d.Canaries = beginCanary(r.Services)
	}
	c.beginRehearsal(&d, r)
	d.BackingUp = !c.older().deploymentsSkipVolumeBackups() && !cmd.AtOnce && len(c.VolumesAtRisk(&d)) > 0
	d.Waiting = !cmd.AtOnce && c.HeldDeployment(&d) != nil
	if c.needsFinalBackup(&a, &d) {
		d.FinalBackup = &api.FinalBackup{}
	}
	if c.needsDetachBackup(a, cmd) {
		d.DetachBackup = &api.FinalBackup{}
	}
	a.Deployment = d.ID
	if a.Rename != nil && a.Rename.To == a.Name { // only its start was left
		a.Rename = nil
	}
	c.saveApp(a)
	c.saveDeployment(d)
	c.undoDone(a.Name)
	for i := range r.Services {
		k := api.ServiceKey{App: a.Name, Service: r.Services[i].Name}
		if _, ok := c.Service(k); !ok {
			c.saveService(c.ServiceFor(a.Name, &r.Services[i]))
		} else {
			c.changes.MarkService(k)
		}
		if cmd.AtOnce {
			c.keepOneWriter(&d, &r.Services[i])
		}
	}
	c.settleHosts(hosts, a.Name)
	c.event("deployment.started", a.Name, string(d.ID), "release "+string(d.Release))
	return nil
}

// releaseOf returns a release of an app.
func (v *View) releaseOf(app api.AppName, id api.ReleaseID) (*api.Release, *api.Error) {
	if r, ok := v.Release(id); ok && r.App == app {
		return r, nil
	}
	var known []string
	for r := range v.Releases(app) {
		known = append(known, string(r.ID))
	}
	return nil, api.NotFound("release", string(id), known)
}

// checkDeployment returns why a release of an app cannot be deployed now.
func (c *change) checkDeployment(a *api.App, r *api.Release, cmd CreateDeployment) *api.Error {
	if len(r.Services) == 0 && (len(r.Managed) == 0 || c.older().releasesNeedServices()) {
		return api.Errorf(api.CodeInvalid, "release %s has no services; build the app first: slipway builds create -a %s", r.ID,
			a.Name)
	}
	if _, ok := c.Deployment(cmd.Deployment.ID); ok {
		return api.Errorf(api.CodeConflict, "deployment %s exists already", cmd.Deployment.ID)
	}
	if err := cmp.Or(c.checkCloning(a.Name), c.NoDeployment(r, cmd.ForMove), c.checkGates(a, r)); err != nil {
		return err
	}
	if err := cmp.Or(c.stopRefusal(a, &cmd.Deployment), checkPlan(a, cmd.Deployment.Plan)); err != nil {
		return err
	}
	if err := c.CheckHosts(a.Name, r.Services); err != nil {
		return err
	}
	if err := c.checkPurged(a, r.Services); err != nil {
		return err
	}
	if err := c.checkHomes(a, r); err != nil {
		return err
	}
	if err := c.checkIsolation(hasClosed(r)); err != nil {
		return err
	}
	return c.CheckRollback(r, cmd.Repeats)
}

// supersede ends a deployment because another release is promoted.
func (c *change) supersede(over api.Deployment, by api.ReleaseID) {
	over.Status, over.Ended = api.DeploySuperseded, c.at
	over.Cause = "release " + string(by) + " was promoted"
	c.stopRehearsal(&over)
	c.saveDeployment(over)
	c.noteUntold(&over)
	c.event("deployment.superseded", over.App, string(over.ID), over.Cause)
}

func (cmd CancelDeployment) apply(c *change) *api.Error {
	a, err := c.app(cmd.App)
	if err != nil {
		return err
	}
	d, ok := c.Deployment(a.Deployment)
	if !ok || d.Status.Ended() {
		return api.Errorf(api.CodeConflict, "app %q has no deployment in progress", a.Name)
	}
	cancelled := *d
	cancelled.Cancel = true
	c.saveDeployment(cancelled)
	c.event("deployment.cancel", a.Name, string(d.ID), "")
	return nil
}

// apply stores the progress of a deployment, and keeps the fields that users own.
func (cmd UpdateDeployment) apply(c *change) *api.Error {
	old, ok := c.Deployment(cmd.Deployment.ID)
	if !ok {
		return api.NotFound("deployment", string(cmd.Deployment.ID), nil)
	}
	if old.Status.Ended() {
		return api.Errorf(api.CodeConflict, "deployment %s has ended: %s", old.ID, old.Status)
	}
	d := cmd.Deployment
	d.App, d.Release, d.Previous, d.Author, d.Created = old.App, old.Release, old.Previous, old.Author, old.Created
	d.Sequence, d.Cancel, d.Canaries, d.Rehearsal = old.Sequence, d.Cancel || old.Cancel, old.Canaries, old.Rehearsal
	c.stopRehearsal(&d)
	if d.Status.Ended() && d.Ended.IsZero() {
		d.Ended = c.at
	}
	c.saveDeployment(d)
	if d.Status == old.Status {
		return nil
	}
	if d.Status == api.DeployRollingBack {
		c.undoDone(d.App)
	}
	if d.Status == api.DeploySucceeded || d.Stays {
		a, err := c.app(d.App)
		if err != nil {
			return err
		}
		c.settleTimers(a.Name, a.Release, d.Release)
		c.noteActive(&a, a.Release)
		a.Release = d.Release
		c.activateManifest(&a)
		c.saveApp(a)
	}
	if r, ok := c.Release(d.Release); ok && (d.Status == api.DeployFailed && !d.Stays || d.Status == api.DeployCancelled) {
		c.dropManifest(d.App, r.Manifest)
	}
	if d.Status.Ended() {
		c.settleHosts(c.hostsIn(d.Release, d.Previous), d.App)
		c.noteUntold(&d)
		c.settleRename(&d)
	}
	c.event("deployment."+string(d.Status), d.App, string(d.ID), d.Cause)
	return nil
}
