package state

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// DeletedApp is a deleted app, with everything that is needed to restore it.
type DeletedApp struct {
	ID       string        `json:"id"`
	App      api.App       `json:"app"`
	Deleted  time.Time     `json:"deleted"`
	Releases []api.Release `json:"releases,omitempty"`
	Builds   []api.Build   `json:"builds,omitempty"`
	Services []api.Service `json:"services,omitempty"`
	// VolumeProcesses are ended processes that record where the volumes are, one for each service and node, if it
	// was deleted before volumes had records.
	VolumeProcesses []api.Process `json:"keepers,omitempty"`
	Backups         []api.Backup  `json:"backups,omitempty"`
	// Succeeded is set when another app has had the name since, and was deleted too.
	Succeeded bool `json:"succeeded,omitempty" since:"12"`
	// Domains are the host names that were added to it.
	Domains []AddedDomain `json:"domains,omitzero" since:"12"`
	// Channels are its channels, without what they were told.
	Channels []Channel `json:"channels,omitzero" since:"12"`
	// Volumes are the records of its volumes, unless it was deleted before volumes had records.
	Volumes []*api.VolumeRecord `json:"volumes,omitempty"`
	// Deployments are the ended deployments of its Releases.
	Deployments []api.Deployment `json:"deployments,omitzero" since:"15"`
	// KeepsLabel means that its name has the form APP--SERVICE, and that no such service may take it as its address. If
	// the app was deleted in an older format, a service may have done so already.
	KeepsLabel bool `json:"keeps_label,omitzero" since:"15"`
	// Rescuable are the ended copies whose nodes keep the files that they wrote outside their volumes.
	Rescuable []api.Process `json:"rescuable,omitzero" since:"16"`
}

// Directories returns where the data of the app are.
func (d *DeletedApp) Directories() []Directory {
	all := Directories(d.Volumes)
	for _, p := range d.VolumeProcesses {
		all = append(all, Directory{Node: p.Node, Path: VolumeDir(&d.App) + "/" + string(p.Service)})
	}
	return all
}

// DeletedApps iterates over the deleted apps that can be restored, by ID.
func (v *View) DeletedApps() iter.Seq[*DeletedApp] { return table.Values(v.deletedApps, "") }

// DeletedApp returns a deleted app by its ID.
func (v *View) DeletedApp(id string) (*DeletedApp, bool) { return table.Get(v.deletedApps, id) }

// DeletedAppsNamed iterates over the deleted apps that had a name.
func (v *View) DeletedAppsNamed(app api.AppName) iter.Seq[*DeletedApp] {
	return table.Values(v.deletedApps, string(app)+".")
}

// VolumeDir is the directory of an app's volumes on a node.
func VolumeDir(a *api.App) string { return cmp.Or(a.Volumes, string(a.Name)) }

// VolumeProcesses returns the processes that record where an app has volumes: the oldest of a service on a node, or, if
// copies have their own volumes, the oldest of each slot on a node. Once volumes have records, use Volumes.
func (v *View) VolumeProcesses(app api.AppName) (keepers []*api.Process) {
	type place struct {
		service api.ServiceName
		node    api.NodeID
		slot    int
	}
	seen := map[place]bool{}
	all := slices.SortedStableFunc(v.ProcessesOfApp(app), func(a, b *api.Process) int {
		return a.Created.Compare(b.Created)
	})
	for _, p := range all {
		if p.Kind != api.KindService || p.Node == "" || p.Observed.Started.IsZero() {
			continue
		}
		spec, ok := v.Spec(p.Release, p.Service)
		if !ok || len(KeptVolumes(spec, p.Slot)) == 0 {
			continue
		}
		at := place{p.Service, p.Node, 0}
		if spec.Stateful() {
			at.slot = p.Slot
		}
		if !seen[at] {
			seen[at] = true
			keepers = append(keepers, p)
		}
	}
	return v.withBorrowers(keepers, all)
}

// withBorrowers adds a process for each service whose volumes no copy has had, but a one-off, timer or hook: that of a
// first deployment that failed, for example.
func (v *View) withBorrowers(keepers, all []*api.Process) []*api.Process {
	if v.older().onlyCopiesLocateVolumes() {
		return keepers
	}
	for _, p := range all {
		if p.Kind != api.KindRun && p.Kind != api.KindTimer || p.Observed.Started.IsZero() {
			continue
		}
		known := slices.ContainsFunc(keepers, func(k *api.Process) bool { return k.Service == p.Service })
		if spec, ok := v.Spec(p.Release, p.Service); ok && !known && spec.LendsVolumes() {
			keepers = append(keepers, p)
		}
	}
	return keepers
}

// KeptVolumes lists the directories of the volumes that outlive a copy of a service.
func KeptVolumes(spec *api.ServiceSpec, slot int) (names []string) {
	for _, v := range spec.Volumes {
		if v.Kept() {
			names = append(names, v.Directory(cmp.Or(slot, api.LentSlot)))
		}
	}
	return names
}

func (c *change) saveDeletedApp(d DeletedApp) {
	c.older().explainDeletedApp(&d)
	put(c, &c.deletedApps, d.ID, &d)
}

func (c *change) eraseDeletedApp(id string) { drop(c, &c.deletedApps, id) }

// deletedAppReleases is how many releases of a deleted app are kept, in addition to the active one.
const deletedAppReleases = 20

// UndeleteApp restores a deleted app and deploys the release that was active. App is its ID, or its name if no other
// deleted app had that name.
type UndeleteApp struct {
	App        string
	Deployment api.DeploymentID
	Plan       *api.DeploymentPlan `json:",omitempty" since:"14"`
}

// PurgeApp removes a deleted app for good, with its records. A process for each of its Directories tells a node
// to remove the volumes.
type PurgeApp struct {
	ID        string
	Processes []api.ProcessID
}

// Type names of the commands in the log.
func (UndeleteApp) Type() string { return "undelete_app" }
func (PurgeApp) Type() string    { return "purge_app" }

// deletedApp returns a deleted app by ID or name.
func (c *change) deletedApp(ref string) (*DeletedApp, *api.Error) {
	if d, ok := c.DeletedApp(ref); ok {
		return d, nil
	}
	switch same := slices.Collect(c.DeletedAppsNamed(api.AppName(ref))); len(same) {
	case 0:
		var known []string
		for d := range c.DeletedApps() {
			known = append(known, string(d.App.Name))
		}
		return nil, api.NotFoundSee("deleted app", ref, known, "slipway apps undelete")
	case 1:
		return same[0], nil
	default:
		return nil, SeveralDeleted(len(same), ref)
	}
}

// SeveralDeleted returns the error for a name that n deleted apps had.
func SeveralDeleted(n int, name string) *api.Error {
	return api.Errorf(api.CodeConflict,
		"%d apps with the name %q were deleted; name one by its ID, see: slipway apps undelete", n, name)
}

// StillStopping returns the error for an app that cannot be restored yet.
func StillStopping(app api.AppName) *api.Error {
	return api.Errorf(api.CodeConflict, "app %q is still being stopped; try again in a moment", app)
}

// volumeDirFor returns the directory for the volumes of a new app. It is "", which means the app's name, unless nodes
// still have volumes of a deleted app with that name.
func (c *change) volumeDirFor(app api.AppName) string {
	if c.older().deletionIsFinal() {
		return ""
	}
	own := fmt.Sprintf("%s.%d", app, c.Index())
	for range c.DeletedAppsNamed(app) {
		return own
	}
	if c.keptByRenamed(string(app)) {
		return own
	}
	for p := range c.ProcessesOf(api.ServiceKey{}) {
		if p.Run != nil && strings.HasPrefix(p.Run.Purge, string(app)+"/") {
			return own
		}
	}
	return ""
}

// markSucceeded notes in the deleted apps with a name that another one has had it.
func (c *change) markSucceeded(name api.AppName) {
	if c.older().successorsLeaveNoMark() {
		return
	}
	for _, d := range slices.Collect(c.DeletedAppsNamed(name)) {
		if !d.Succeeded {
			marked := *d
			marked.Succeeded = true
			c.saveDeletedApp(marked)
		}
	}
}

// wasSucceeded reports whether another app has had the name of a deleted one. Older formats have left no mark.
func (c *change) wasSucceeded(d *DeletedApp) bool {
	later := func(other *DeletedApp) bool { return other.Deleted.After(d.Deleted) }
	return !c.older().successorsLeaveNoMark() &&
		(d.Succeeded || slices.ContainsFunc(slices.Collect(c.DeletedAppsNamed(d.App.Name)), later))
}

// keepDeletedApp keeps what is needed to restore a deleted app.
func (c *change) keepDeletedApp(a *api.App, volumes []*api.VolumeRecord) {
	if c.older().deletionIsFinal() {
		return
	}
	d := DeletedApp{ID: fmt.Sprintf("%s.%d", a.Name, c.Index()), App: *a, Deleted: c.at, Volumes: volumes}
	d.KeepsLabel = !c.older().hostsAreUnreserved() && strings.Contains(string(a.Name), labelSeparator)
	builds := map[api.BuildID]bool{}
	for r := range c.Releases(a.Name) {
		if len(d.Releases) < deletedAppReleases || r.ID == a.Release {
			d.Releases = append(d.Releases, *r)
			builds[r.Build] = true
		}
	}
	if len(d.Releases) == 0 {
		return
	}
	for b := range c.Builds(a.Name) {
		needed := slices.ContainsFunc(volumes, func(r *api.VolumeRecord) bool { return runsFrom(r, b.ID) })
		if (builds[b.ID] || needed) && b.Status.Ended() {
			d.Builds = append(d.Builds, *b)
		}
	}
	for s := range c.Services(a.Name) {
		d.Services = append(d.Services, *s)
	}
	for added := range c.AddedDomains(a.Name) {
		d.Domains = append(d.Domains, *added)
	}
	d.Channels = c.channelsToKeep(a.Name)
	d.Deployments, d.Rescuable = c.deploymentsToKeep(&d), c.rescuableToKeep(&d)
	if c.older().volumesHaveNoRecords() {
		c.keepVolumeProcesses(&d)
	}
	for _, b := range c.Backups(a.Name, "") {
		if b.Status.Kept() {
			d.Backups = append(d.Backups, *b)
		}
	}
	c.saveDeletedApp(d)
}

// deploymentsToKeep returns the history of a deleted app, which tells a rollback what was live before.
func (c *change) deploymentsToKeep(d *DeletedApp) (kept []api.Deployment) {
	if c.older().deletedAppsLoseHistory() {
		return nil
	}
	for past := range c.Deployments(d.App.Name) {
		hasRelease := slices.ContainsFunc(d.Releases, func(r api.Release) bool { return r.ID == past.Release })
		if hasRelease && past.Status.Ended() {
			kept = append(kept, *past)
		}
	}
	return kept
}

// keepVolumeProcesses keeps what tells where the volumes of a deleted app are, while they have no records.
func (c *change) keepVolumeProcesses(d *DeletedApp) {
	for _, p := range c.VolumeProcesses(d.App.Name) {
		d.VolumeProcesses = append(d.VolumeProcesses, *p)
		if !slices.ContainsFunc(d.Releases, func(r api.Release) bool { return r.ID == p.Release }) {
			if r, ok := c.Release(p.Release); ok { // it says that there are volumes
				d.Releases = append(d.Releases, *r)
			}
		}
	}
}

func (cmd UndeleteApp) apply(c *change) *api.Error {
	if a, ok := c.App(api.AppName(cmd.App)); ok && a.Deleting {
		return StillStopping(a.Name)
	}
	d, err := c.deletedApp(cmd.App)
	if err != nil {
		return err
	}
	if err := c.checkUndelete(d); err != nil {
		return err
	}
	a := d.App
	a.Deleting, a.Deployment, a.Rename = false, "", nil
	if c.wasSucceeded(d) {
		a.Returned = c.at
	}
	if a.Expires.Before(c.at) {
		a.Expires = time.Time{} // or it would be deleted again at once
	}
	c.undeleteReleases(d)
	if err := c.admit(&a); err != nil {
		return err
	}
	c.saveApp(a) // while the deleted app is on record, which shows that the app is not a new one
	c.eraseDeletedApp(d.ID)
	for _, added := range d.Domains {
		if owner, name := c.OtherOwner(a.Name, added.Host); owner == "" || name == added.Host { // not under its wildcard
			c.saveDomain(added)
		}
	}
	for _, channel := range d.Channels {
		c.saveChannel(channel)
	}
	c.undeleteData(d, &a)
	c.settleApp(a.Name)
	c.event("app.undeleted", a.Name, string(a.Name), "")
	if a.Release == "" {
		return nil
	}
	return CreateDeployment{Deployment: api.Deployment{ID: cmd.Deployment, App: a.Name,
		Release: a.Release, Author: c.actor, Plan: cmd.Plan}}.apply(c)
}

// checkUndelete returns why a deleted app cannot come back.
func (c *change) checkUndelete(d *DeletedApp) *api.Error {
	if _, ok := c.App(d.App.Name); ok {
		return api.Errorf(api.CodeConflict,
			"there is an app %q again; to have the one before back, delete this one first, and then: slipway apps undelete %s",
			d.App.Name, d.ID)
	}
	closes := d.App.Closed || d.App.Confined ||
		slices.ContainsFunc(d.Releases, func(r api.Release) bool { return r.ID == d.App.Release && hasClosed(&r) })
	return c.checkIsolation(closes)
}

// undeleteReleases brings back the releases, builds, deployments and services of a deleted app.
func (c *change) undeleteReleases(d *DeletedApp) {
	for _, r := range d.Releases {
		c.saveRelease(r)
	}
	for _, b := range d.Builds {
		c.saveBuild(b)
	}
	for _, past := range d.Deployments {
		c.saveDeployment(past)
	}
	c.numberDeployments(&d.App)
	for _, s := range d.Services {
		if spec, ok := c.Spec(d.App.Release, s.Key.Service); ok && len(spec.DependsOn) > 0 {
			s.Want = nil // the deployment starts it in its turn
		}
		c.saveService(s)
	}
}

// undeleteData brings back the volumes and backups of a deleted app, which is a again.
func (c *change) undeleteData(d *DeletedApp, a *api.App) {
	for _, p := range slices.Concat(d.VolumeProcesses, d.Rescuable) {
		c.saveProcess(p)
	}
	for _, b := range d.Backups {
		c.saveBackup(b)
	}
	for _, kept := range d.Volumes {
		r := *kept
		if r.Archive != nil && !c.older().undeletedArchivesKeepProblems() { // the deletion has broken these off
			r.Archive = new(*r.Archive)
			r.Archive.BaseFailed, r.Archive.Stalled = nil, nil
		}
		c.saveVolume(r)
		if r.PerNode && c.Removed(r.Current.Node) && !c.older().perNodeVolumesLackBackups() {
			c.vacate(&r)
		}
	}
	if !c.older().volumesHaveNoRecords() {
		c.adoptVolumes(a.Name) // if it was deleted before that format
		c.noteBackupLimits(a)
	}
}

func (cmd PurgeApp) apply(c *change) *api.Error {
	d, ok := c.DeletedApp(cmd.ID)
	if !ok || !c.purgeAll(cmd.Processes, d.Directories(), "app "+string(d.App.Name)+" was deleted") {
		return api.NotFound("deleted app", cmd.ID, nil)
	}
	for i := range d.Backups {
		c.leaveInBucket(&d.Backups[i])
	}
	c.eraseDeletedApp(cmd.ID)
	c.freeLabel(d.App.Name)
	c.settleWaiting()
	c.event("app.purged", d.App.Name, cmd.ID, "")
	return nil
}

// endPurge removes the record of a purge process when its node has removed the directory, or is gone. No record has to
// stay: the agent keeps its own until the directory is gone.
func (c *change) endPurge(p *api.Process) {
	ended := *p
	ended.Observed.State, ended.Observed.Finished = api.StateExited, c.at
	c.saveProcess(ended)
	c.eraseProcess(&ended)
}

// Succeeded reports whether a write with a request ID was applied.
func (v *View) Succeeded(id api.RequestID) bool {
	o, known := v.Outcome(id)
	return known && o.Err == nil
}
