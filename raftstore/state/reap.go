package state

import (
	"slices"

	"slipway/api"
)

// Reap removes records that are not needed any more.
type Reap struct {
	Processes   []api.ProcessID
	Deployments []api.DeploymentID
	Releases    []api.ReleaseID
	Builds      []api.BuildID
	Requests    []api.RequestID
	Apps        []api.AppName // deleted ones whose processes have ended
	Services    []api.ServiceKey
}

// Type is the name of the command in the log.
func (Reap) Type() string { return "reap" }

// apply removes records. Those that are still in use stay.
func (cmd Reap) apply(c *change) *api.Error {
	for _, id := range cmd.Processes {
		if p, ok := c.Process(id); ok && !p.Live() {
			c.eraseProcess(p)
		}
	}
	for _, id := range cmd.Deployments {
		if d, ok := c.Deployment(id); ok && d.Status.Ended() {
			c.eraseDeployment(d)
		}
	}
	for _, id := range cmd.Releases {
		if r, ok := c.Release(id); ok && !c.releaseInUse(r) {
			c.eraseRelease(r)
		}
	}
	for _, id := range cmd.Builds {
		if b, ok := c.Build(id); ok && b.Status.Ended() && !c.buildInUse(b) {
			c.eraseBuild(b)
		}
	}
	for _, id := range cmd.Requests {
		c.eraseOutcome(id)
	}
	for _, k := range cmd.Services {
		if s, ok := c.Service(k); ok && len(s.Want) == 0 {
			c.eraseService(k)
		}
	}
	for _, name := range cmd.Apps {
		c.removeApp(name)
	}
	return nil
}

// releaseInUse reports whether an app runs the release, or may roll back to it.
func (c *change) releaseInUse(r *api.Release) bool {
	a, ok := c.App(r.App)
	if !ok {
		return false
	}
	if a.Release == r.ID || c.JobNeeds(r.ID, "") {
		return true
	}
	if d, ok := c.Deployment(a.Deployment); ok && (d.Release == r.ID || d.Previous == r.ID) {
		return true
	}
	for p := range c.ProcessesOfApp(r.App) {
		if p.Live() && p.Release == r.ID {
			return true
		}
	}
	return false
}

// buildInUse reports whether a release or a database uses the build.
func (c *change) buildInUse(b *api.Build) bool {
	for r := range c.Releases(b.App) {
		if r.Build == b.ID {
			return true
		}
	}
	return c.needsBuild(b) || c.JobNeeds("", b.ID)
}

// removeApp removes a deleted app and all its records, once none of its processes is live.
func (c *change) removeApp(name api.AppName) {
	a, ok := c.App(name)
	if !ok || !a.Deleting {
		return
	}
	for p := range c.ProcessesOfApp(name) {
		if p.Live() {
			return
		}
	}
	c.markSucceeded(name)
	c.keepDeletedApp(a, c.takeVolumes(name))
	for _, p := range slices.Collect(c.ProcessesOfApp(name)) {
		c.eraseProcess(p)
	}
	for _, s := range slices.Collect(c.Services(name)) {
		c.eraseService(s.Key)
	}
	for _, d := range slices.Collect(c.Deployments(name)) {
		c.eraseDeployment(d)
	}
	for _, r := range slices.Collect(c.Releases(name)) {
		c.eraseRelease(r)
	}
	for _, b := range slices.Collect(c.Builds(name)) {
		c.eraseBuild(b)
	}
	for _, b := range c.Backups(name, "") {
		if b.Status.Kept() { // its files go when the app can no longer be restored
			c.eraseBackup(b)
			continue
		}
		c.forgetBackup(b)
	}
	for _, d := range slices.Collect(c.AddedDomains(name)) {
		c.eraseDomain(d)
	}
	c.eraseProposals(name)
	for _, j := range slices.Collect(c.Jobs(name)) {
		c.eraseJob(j)
	}
	c.eraseAlerts(name)
	c.eraseApp(name)
	c.forgetCaller(name)
	c.settleWaiting()
	c.event("app.removed", name, string(name), "")
}
