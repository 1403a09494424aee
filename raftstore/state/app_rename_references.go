package state

import (
	"iter"
	"slices"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// followReferences updates the records that mention the app, whoever owns them. It runs while the app still has its old
// name. Each function named inX changes a copy of an X, and reports whether that has mentioned the app.
func (r *renaming) followReferences() {
	c := r.change
	r.followLinks()
	follow(table.Values(c.volumes, ""), r.inVolume, c.saveVolume)
	follow(c.AllBackups(), r.inBackup, c.saveBackup)
	follow(c.DeletedApps(), r.inDeletedApp, c.saveDeletedApp)
	follow(table.Values(c.deployments, ""), r.inDeployment, c.saveDeployment)
	follow(table.Values(c.proposals, ""), r.inProposal, c.saveProposal)
	follow(table.Values(c.channels, ""), r.inChannel, c.saveChannel)
	follow(c.AllShared(), func(s *Shared) bool { return r.inName(&s.RefusedBy) }, c.saveShared)
	follow(c.Clones(), r.inClone, func(clone Clone) { put(c, &c.clones, string(clone.ID), &clone) })
	follow(table.Values(c.recovery, ""), r.inRecovery, func(next Recovery) { put(c, &c.recovery, theRecovery, &next) })
}

func (r *renaming) inName(name *api.AppName) bool {
	if *name != r.from {
		return false
	}
	*name = r.to
	return true
}

func (r *renaming) inVolume(record *api.VolumeRecord) bool {
	return anyOf(
		inOptional(&record.Password, r.change.identifyUsers),
		inOptional(&record.Restore, r.inRestore),
		inEach(&record.Backups, func(b *api.VolumeBackup) bool { return inOptional(&b.Set, r.inSet) }),
	)
}

func (r *renaming) inRestore(restore *api.Restore) bool {
	return anyOf(
		r.inName(&restore.From),
		inOptional(&restore.Files, func(f *api.FileRestore) bool { return r.inName(&f.App) }),
	)
}

func (r *renaming) inBackup(b *api.Backup) bool { return inOptional(&b.Set, r.inSet) }

func (r *renaming) inSet(set *api.BackupSet) bool { return r.inName(&set.Clone) }

func (r *renaming) inClone(clone *Clone) bool {
	return anyOf(r.inName(&clone.App), r.inName(&clone.Origin))
}

func (r *renaming) inRecovery(recovery *Recovery) bool {
	return inEach(&recovery.Comebacks, func(c *api.Comeback) bool { return r.inName(&c.App) })
}

func (r *renaming) inDeployment(d *api.Deployment) bool { return inOptional(&d.Plan, r.inPlan) }

func (r *renaming) inPlan(p *api.DeploymentPlan) bool {
	return inOptional(&p.Migration, func(m *api.PlannedMigration) bool { return r.inName(&m.App) })
}

func (r *renaming) inProposal(p *Proposal) bool {
	return anyOf(
		inOptional(&p.Plan, r.inPlan),
		r.inName(&p.Change.From),
		inOptional(&p.Trial, func(t *api.Trial) bool { return r.inName(&t.Clone) }),
	)
}

// inChannel drops the app's proposals, which a rename erases, from those that a channel has yet to announce.
func (r *renaming) inChannel(channel *Channel) bool {
	before := len(channel.Proposals)
	erased := func(k ProposalKey) bool { return k.App == r.from }
	channel.Proposals = slices.DeleteFunc(slices.Clone(channel.Proposals), erased)
	return len(channel.Proposals) < before
}

// inDeletedApp updates what a deleted app will refer to if it is restored.
func (r *renaming) inDeletedApp(d *DeletedApp) bool {
	if d.App.Name == r.from { // an earlier app with this name means itself
		return false
	}
	user := r.user(&d.App)
	return anyOf(
		r.inName(&d.App.Origin),
		inOptional(&d.App.Preview, func(p *api.PreviewOf) bool { return r.inName(&p.App) }),
		inOptional(&d.App.Pipeline, func(p *api.Pipeline) bool { return r.inName(&p.From) }),
		inEach(&d.Releases, func(release *api.Release) bool { return r.inRelease(release, user) }),
		inEach(&d.Deployments, r.inDeployment),
		inEach(&d.Backups, r.inBackup),
		inEach(&d.Volumes, func(record **api.VolumeRecord) bool { return inOptional(record, r.inVolume) }),
	)
}

// keepStrays keeps the record of an ended process whose files outside of volumes can still be rescued, or were lost.
// Its node keeps them under the name that the app had when the process ran.
func (r *renaming) keepStrays(old *api.Process) {
	c := r.change
	if c.older().renamesDropReferences() || len(c.Seen(old).AllStrays()) == 0 {
		return
	}
	p := *old
	p.App = r.to
	c.saveProcess(p)
	if seen := *c.Seen(old); seen.KeptUnder == "" {
		seen.KeptUnder = r.from
		c.noteSeen(old, &seen)
	}
}

// follow saves the records that update changes.
func follow[T any](records iter.Seq[*T], update func(*T) bool, save func(T)) {
	for _, record := range slices.Collect(records) {
		if inOptional(&record, update) {
			save(*record)
		}
	}
}

// inOptional updates a copy of a value that may be nil, because older views share the original.
func inOptional[T any](value **T, update func(*T) bool) bool {
	if *value == nil {
		return false
	}
	next := **value
	if !update(&next) {
		return false
	}
	*value = &next
	return true
}

// inEach updates a copy of a list, because older views share the original.
func inEach[T any](list *[]T, update func(*T) bool) (changed bool) {
	next := slices.Clone(*list)
	for i := range next {
		changed = update(&next[i]) || changed
	}
	if changed {
		*list = next
	}
	return changed
}

// anyOf is like ||, but all its operands are evaluated.
func anyOf(changed ...bool) bool { return slices.Contains(changed, true) }
