package state

import (
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/managed"
)

// checkPlan refuses a plan that was made before another release became active. Its proposer then plans again.
func checkPlan(a *api.App, plan *api.DeploymentPlan) *api.Error {
	if plan == nil || plan.From == a.Release || a.Deployment == "" {
		return nil
	}
	return api.Errorf(api.CodeUnavailable, "release %s of app %s became active while this deployment was planned; try again",
		a.Release, a.Name)
}

// needsDetachBackup reports whether a deployment first backs up the data that it detaches. A rollback may be ending an
// outage, so it does not wait.
func (c *change) needsDetachBackup(a api.App, cmd CreateDeployment) bool {
	if c.older().onlyDataLocksProtectCopies() {
		a.Locked = a.DataLocked
	}
	plan := cmd.Deployment.Plan
	inRack := slices.ContainsFunc(plan.Detached(), func(d api.PlannedData) bool { return d.Home != "" })
	return inRack && !a.Disposable() && !(cmd.AtOnce && plan.Confirmed)
}

// LeftBehind is data that a deployment has detached without anybody's consent, as version 0.6 allowed.
type LeftBehind struct {
	api.PlannedData
	By *api.Deployment
}

// LeftBehind returns an app's data that was detached without consent, and has been neither reattached nor deleted. The
// rack keeps its deployment and its last release, so that a rollback can bring it back.
func (v *View) LeftBehind(a *api.App) (all []LeftBehind) {
	active, ok := v.Release(a.Release)
	if !ok {
		return nil
	}
	var seen []api.PlannedData // only the newest deployment that detached it counts
	for d := range v.Deployments(a.Name) {
		if d.Status == api.DeploySucceeded && d.Release == d.Previous && d.Plan != nil && d.Plan.Confirmed {
			break
		}
		for _, data := range d.Plan.Detached() {
			if d.Status != api.DeploySucceeded || slices.ContainsFunc(seen, data.SameData) {
				continue
			}
			seen = append(seen, data)
			if !d.Plan.Confirmed && v.isDetached(a, active, data) {
				all = append(all, LeftBehind{data, d})
			}
		}
	}
	return all
}

func (v *View) isDetached(a *api.App, active *api.Release, data api.PlannedData) bool {
	if data.Managed != "" {
		c, ok := v.Cloud()
		if !ok || active.HasResource(data.Managed) {
			return false
		}
		r := c.Find(a, data.Managed)
		return r != nil && r.Phase != managed.Deleting
	}
	for _, r := range v.VolumesOf(api.ServiceKey{App: a.Name, Service: data.Home}) {
		for _, dir := range r.Current.Used {
			if name, _, _ := strings.Cut(dir, "@"); name == data.Directory && !mounts(active, r, dir) {
				return true
			}
		}
	}
	return false
}

// mounts reports whether a release has the volume to which a directory of a record belongs.
func mounts(release *api.Release, r *api.VolumeRecord, dir string) bool {
	name, _, perCopy := strings.Cut(dir, "@")
	for i := range release.Services {
		spec := &release.Services[i]
		for _, volume := range spec.Volumes {
			own, _, _ := strings.Cut(volume.Directory(0), "@")
			if spec.Home() == r.Service && volume.Kept() && own == name && volume.PerCopy == perCopy {
				return true
			}
		}
	}
	return false
}
