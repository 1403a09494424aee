package state

import (
	"fmt"
	"slices"
	"time"

	"slipway/api"
)

// Reclaim gives up an old build with its releases, or the local copy of a dump that the bucket has, because a disk is
// low on space. It is rejected unless Spare has it, so whatever came into use since the leader's decision stays.
type Reclaim struct {
	App    api.AppName
	Build  api.BuildID  `json:",omitzero"`
	Backup api.BackupID `json:",omitzero"`
	// Volume is set for a backup of volumes.
	Volume api.VolumeID `json:",omitzero"`
}

// Type is the name of the command in the log.
func (Reclaim) Type() string { return "reclaim" }

// The types of the events of Reclaim.
const (
	EventReleasePruned = "release.pruned"
	EventBackupPruned  = "backup.pruned"
)

// Spare returns what the rack may delete of an app when it needs space.
func (v *View) Spare(a *api.App, now time.Time) map[Reclaim]bool {
	spare := map[Reclaim]bool{}
	if v.older().nothingIsSpare() || a.Deleting || a.Rename != nil {
		return spare
	}
	needed := v.neededBuilds(a, now)
	for b := range v.Builds(a.Name) {
		awaited := b.Release == "" && now.Sub(b.Ended) < time.Hour // by the job or upgrade that asked for it
		if b.Status.Ended() && !needed[b.ID] && !awaited && !v.needsBuild(b) && !v.JobNeeds("", b.ID) {
			spare[Reclaim{App: a.Name, Build: b.ID}] = true
		}
	}
	for _, b := range v.OldDumps(a.Name, now) {
		if b.Elsewhere != "" {
			spare[Reclaim{App: a.Name, Backup: b.ID}] = true
		}
	}
	return spare
}

// spareInV05 reports whether version 0.5 accepts a command that deletes a backup.
func (v *View) spareInV05(a *api.App, cmd Reclaim, now time.Time) bool {
	if !v.older().onlyCopiesAreSpare() || a.Deleting || a.Rename != nil || cmd.Build != "" {
		return false
	}
	if cmd.Volume == "" {
		return slices.ContainsFunc(v.OldDumps(a.Name, now), func(b *api.Backup) bool { return b.ID == cmd.Backup })
	}
	old := v.OldVolumeBackups(a.Name, now)[cmd.Volume]
	return slices.ContainsFunc(old, func(b api.VolumeBackup) bool { return b.ID == cmd.Backup })
}

// neededBuilds returns the builds that an app runs, may be about to run, or would roll back to.
func (v *View) neededBuilds(a *api.App, now time.Time) map[api.BuildID]bool {
	needed := map[api.BuildID]bool{}
	for _, id := range append(v.usedReleases(a), v.previousReleases(a)...) {
		needed[v.buildIDOf(id)] = true
	}
	for p := range v.ProposalsWaiting() {
		needed[p.Build] = true
		if p.Trial != nil {
			needed[p.Trial.Fetch] = true
			needed[p.Trial.Build] = true
		}
	}
	for b := range v.SourceBuilds(a.Name) {
		needed[b.ID] = true
		break
	}
	ahead := true // of the active release
	for r := range v.Releases(a.Name) {
		ahead = ahead && r.ID != a.Release
		if r.Number == a.NextRelease-1 || ahead && now.Sub(r.Created) < 24*time.Hour || v.JobNeeds(r.ID, "") {
			needed[r.Build] = true
		}
	}
	return needed
}

// buildIDOf returns the build of a release; "" if the release does not exist.
func (v *View) buildIDOf(id api.ReleaseID) api.BuildID {
	if r, ok := v.Release(id); ok {
		return r.Build
	}
	return ""
}

// usedReleases returns the releases that other records depend on. Some may belong to other apps.
func (v *View) usedReleases(a *api.App) []api.ReleaseID {
	used := []api.ReleaseID{a.Release}
	if d, ok := v.Deployment(a.Deployment); ok {
		used = append(used, d.Release, d.Previous)
	}
	for p := range v.ProcessesOfApp(a.Name) {
		if p.Live() {
			used = append(used, p.Release)
		}
	}
	for s := range v.Services(a.Name) {
		for _, w := range s.Want {
			used = append(used, w.Release)
		}
	}
	for p := range v.ProposalsWaiting() {
		used = append(used, p.Change.Release)
	}
	for _, left := range v.LeftBehind(a) {
		used = append(used, left.Release)
	}
	for c := range v.Clones() {
		used = append(used, c.Release)
	}
	for _, b := range v.AppBackups(a.Name) {
		used = append(used, b.Release)
	}
	return used
}

// previousReleases returns the releases that users would call the previous one. Neither a changed variable, nor a
// failed deployment, nor a development session pushes the previous code out.
func (v *View) previousReleases(a *api.App) (previous []api.ReleaseID) {
	var deployed, older []api.ReleaseID // newest first; releases outlast the records of deployments
	for d := range v.Deployments(a.Name) {
		deployed = append(deployed, d.Previous)
	}
	active, _ := v.Release(a.Release)
	for r := range v.Releases(a.Name) {
		if active != nil && r.Number < active.Number {
			older = append(older, r.ID)
		}
	}
	other := func(id api.ReleaseID) bool { return id != a.Release }
	otherCode := func(id api.ReleaseID) bool {
		b, ok := v.Build(v.buildIDOf(id))
		return ok && b.ID != v.buildIDOf(a.Release) && !b.Options.Development
	}
	for _, list := range [][]api.ReleaseID{deployed, older} {
		for _, i := range []int{slices.IndexFunc(list, other), slices.IndexFunc(list, otherCode)} {
			if i >= 0 {
				previous = append(previous, list[i])
			}
		}
	}
	return previous
}

// OldDumps returns the dumps that are older than their database's newest proved dump, and that nothing needs.
func (v *View) OldDumps(app api.AppName, now time.Time) (old []*api.Backup) {
	needed := v.neededBackups(app, now)
	proved := map[api.ResourceName]bool{}
	for _, b := range v.Backups(app, "") {
		if b.Set != nil || b.Digest == "" || b.OnlyInBucket() {
			continue
		}
		if proved[b.Resource] && b.Status != api.BackupRunning && !needed[b.ID] && !now.Before(b.Expires) {
			old = append(old, b)
		}
		proved[b.Resource] = proved[b.Resource] || b.Status == api.BackupProved && b.Before == ""
	}
	return old
}

// OldVolumeBackups is OldDumps for volumes. A rack with a bucket has none: the bucket would lose them too.
func (v *View) OldVolumeBackups(app api.AppName, now time.Time) map[api.VolumeID][]api.VolumeBackup {
	if _, ok := v.BackupStore(); ok {
		return nil
	}
	old := map[api.VolumeID][]api.VolumeBackup{}
	needed := v.neededBackups(app, now)
	for _, r := range v.Volumes(app) {
		proved := false
		for _, b := range r.Backups {
			if b.Set != nil || r.BackingUp() != nil {
				continue
			}
			if proved && !needed[b.ID] && !now.Before(b.Expires) {
				old[r.ID] = append(old[r.ID], b)
			}
			proved = proved || b.Status == api.BackupProved && b.Before == ""
		}
	}
	return old
}

// neededBackups returns the backups that are being restored or may be about to, and those that can undo a restore or a
// deployment of the last day.
func (v *View) neededBackups(app api.AppName, now time.Time) map[api.BackupID]bool {
	var ids []api.BackupID
	for _, r := range slices.AppendSeq(slices.Collect(v.Restores()), v.BusyVolumes()) {
		if r.Restore != nil {
			ids = append(ids, r.Restore.Backup)
		}
	}
	for p := range v.ProposalsWaiting() {
		ids = append(ids, p.Backup, p.Change.Backup)
	}
	for _, b := range v.Backups(app, "") {
		if b.Before != "" && now.Sub(b.Created) < api.KeptGeneration {
			ids = append(ids, b.ID, b.Before)
		}
	}
	for _, r := range v.Volumes(app) {
		if back := v.WayBack(r); back != nil {
			ids = append(ids, back.ID)
		}
		for _, b := range r.Backups {
			if (b.Before != "" || b.Deployment != "") && now.Sub(b.Created) < api.KeptGeneration {
				ids = append(ids, b.ID, b.Before)
			}
		}
	}
	needed := map[api.BackupID]bool{}
	for _, id := range ids {
		needed[id] = true
	}
	return needed
}

func (cmd Reclaim) apply(c *change) *api.Error {
	switch a, ok := c.App(cmd.App); {
	case !ok || !c.Spare(a, c.at)[cmd] && !c.spareInV05(a, cmd, c.at):
		return api.Errorf(api.CodeConflict, "%s%s of app %q is needed, or was deleted", cmd.Build, cmd.Backup, cmd.App)
	case cmd.Volume != "":
		return c.reclaimVolumeBackup(cmd)
	case cmd.Backup != "":
		c.reclaimDump(cmd)
	default:
		c.reclaimBuild(cmd)
	}
	return nil
}

func (c *change) reclaimBuild(cmd Reclaim) {
	for _, r := range slices.Collect(c.Releases(cmd.App)) {
		if r.Build == cmd.Build {
			c.eraseRelease(r)
			c.event(EventReleasePruned, r.App, string(r.ID),
				fmt.Sprintf("release v%d and its images were deleted to free disk space", r.Number))
		}
	}
	b, _ := c.Build(cmd.Build)
	c.eraseBuild(b)
}

func (c *change) reclaimDump(cmd Reclaim) {
	all := c.Backups(cmd.App, "")
	b := *all[slices.IndexFunc(all, func(b *api.Backup) bool { return b.ID == cmd.Backup })]
	message := fmt.Sprintf("backup %s of %s was deleted to free disk space", b.ID, b.Resource)
	if b.Elsewhere == "" {
		c.eraseBackup(&b)
	} else {
		b.Offloaded = true
		c.saveBackup(b)
		message = "the local copy of " + message + "; it can still be restored from " + b.Elsewhere
	}
	c.event(EventBackupPruned, b.App, string(b.Resource), message)
}

func (c *change) reclaimVolumeBackup(cmd Reclaim) *api.Error {
	r, err := c.volume(cmd.App, cmd.Volume)
	if err != nil {
		return err
	}
	r.Backups = slices.DeleteFunc(r.Backups, func(b api.VolumeBackup) bool { return b.ID == cmd.Backup })
	c.saveVolume(r)
	c.event(EventBackupPruned, r.App, r.Name(),
		fmt.Sprintf("backup %s of %s was deleted to free disk space", cmd.Backup, r.Name()))
	return nil
}
