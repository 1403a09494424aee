package state

import (
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/managed"
)

// Records from before format 13 have a message but no reason, and servers up to version 0.6 recognize such a message by
// its words whenever they read it. This version does that once, when a record is saved, whether it comes from the log
// or from a snapshot. It keeps doing so until format 16, because until then an older server may send it a snapshot, and
// both must come to the same decisions. The reasons go into fields that 0.6 knows, and that it prefers to the words.
//
// The words below are those of released versions. They must not change, even if today's messages do.

func hasPrefix(message string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(message, prefix) })
}

func (o older) explainBuild(b *api.Build) {
	if o.reasonsAreInMessages() && hasPrefix(b.Failure, "cancelled by ", "it was stopped: ") {
		b.Cancelled = true
	}
}

func (o older) explainBackup(b *api.Backup) {
	if o.reasonsAreInMessages() && b.StoreReason == "" && hasPrefix(b.StoreProblem, "no copy is left") {
		b.StoreReason = api.ReasonNoCopyLeft
	}
}

func (o older) explainService(s *api.Service) {
	if o.reasonsAreInMessages() && s.Reason == "" && strings.Contains(s.Waiting, "tasks give way") {
		s.Reason = api.ReasonTasksGiveWay
	}
}

// explainProcess leaves live processes alone, because their messages still change.
func (o older) explainProcess(p *api.Process) {
	if o.reasonsAreInMessages() && !p.Live() &&
		strings.Contains(p.Observed.Message, "has had data, and is missing on this node") {
		p.Observed.NoVolume = true
	}
}

// explainVolume replaces the parts that it changes, because earlier views share them.
func (o older) explainVolume(r *api.VolumeRecord) {
	if !o.reasonsAreInMessages() {
		return
	}
	for i, s := range r.Standbys {
		if reason := standbyReason(s.Problem); s.Reason == "" && reason != "" {
			r.Standbys = slices.Clone(r.Standbys)
			r.Standbys[i].Reason = reason
		}
	}
	const forgotten = "the copies have newer roles, which the servers have forgotten"
	if x := r.Replication; x != nil && x.Reason == "" && hasPrefix(x.Problem, forgotten) {
		r.Replication = new(*x)
		r.Replication.Reason = api.ReasonRolesForgotten
	}
	if last := r.Restore; last != nil && hasPrefix(last.Message, "the leader of the rack changed meanwhile") {
		explainInterruption(r)
	}
}

func standbyReason(problem string) api.Reason {
	switch {
	case hasPrefix(problem, "it has the data of the newest primary, which the servers have forgotten"):
		return api.ReasonNewestData
	case strings.Contains(problem, "of a primary"):
		return api.ReasonWasPrimary
	}
	return ""
}

// explainInterruption marks a record's failed restore as interrupted. A restore without a course gets one with the ID
// that it already had. The parts of an old restore of a whole app are left alone: courses would give each its own
// identity, and nothing retries them.
func explainInterruption(r *api.VolumeRecord) {
	last, course := *r.Restore, api.Course{ID: RestoreID(r)}
	if last.Course != nil {
		course = *last.Course
	}
	if last.Status != api.RestoreFailed || course.Reason != "" || last.Course == nil && last.Set != "" {
		return
	}
	course.Reason = api.ReasonInterrupted
	last.Course = &course
	r.Restore = &last
}

func (o older) explainCloud(c *Cloud) {
	unexplained := func(r ManagedResource) bool { return r.Problem != "" && r.Reason == "" }
	if !o.reasonsAreInMessages() || !slices.ContainsFunc(c.Resources, unexplained) {
		return
	}
	c.Resources = slices.Clone(c.Resources)
	for i, r := range c.Resources {
		switch {
		case !unexplained(r):
		case r.Phase == managed.Ready && !hasPrefix(r.Problem, "AWS "):
			c.Resources[i].Reason = api.ReasonDiffers
		default:
			c.Resources[i].Reason = api.ReasonAWS
		}
	}
}

// explainDeletedApp converts the records of a deleted app now, because it may come back after the upgrade is finished.
func (o older) explainDeletedApp(d *DeletedApp) {
	if !o.reasonsAreInMessages() {
		return
	}
	d.Builds = explained(d.Builds, o.explainBuild)
	d.Backups = explained(d.Backups, o.explainBackup)
	d.Services = explained(d.Services, o.explainService)
	d.VolumeProcesses = explained(d.VolumeProcesses, o.explainProcess)
	d.Volumes = explained(d.Volumes, func(r **api.VolumeRecord) {
		*r = new(**r)
		o.explainVolume(*r)
	})
}

// explained returns a copy of some records, with their reasons.
func explained[R any](records []R, explain func(*R)) []R {
	records = slices.Clone(records)
	for i := range records {
		explain(&records[i])
	}
	return records
}

// reportsKill reports whether the kernel has killed a part of a process between two of its statuses. Older agents did
// not count the kills, and only changed the message.
func (o older) reportsKill(before, now *api.ProcessStatus) bool {
	if now.Kills == 0 && o.reasonsAreInMessages() {
		return now.Killed() != "" && now.Killed() != before.Killed()
	}
	return now.State == api.StateRunning && now.Kills > 0 && now.Kills != before.Kills
}

// showsMove reports whether a pause has no reason of its own, and the maintenance page of a move to or from AWS.
func (o older) showsMove(p api.Pause) bool {
	return o.pausesHaveNoReason() &&
		hasPrefix(p.Page, "A database of this app is being moved. Please try again in a few minutes.\n")
}

// markMovePauses gives a reason to the pauses of the moves that are in progress when pauses get reasons.
func (c *change) markMovePauses(from older) {
	for _, known := range slices.Collect(c.Apps()) {
		i := slices.IndexFunc(known.Pauses.All(), from.showsMove)
		if i < 0 {
			continue
		}
		a := *known
		a.Pauses = new(slices.Clone(*a.Pauses))
		(*a.Pauses)[i].Reason = api.ReasonMoving
		c.saveApp(a)
	}
}
