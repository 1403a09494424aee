package troubles

import (
	"fmt"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
	"slipway/server/steps/backups"
)

// volumeBackups finds the volumes of services whose last backup is not proved, or whose last proved one is too old.
func (s *search) volumeBackups(a *api.App) {
	for r := range backups.NightlyVolumes(s.v, a) {
		name, since := s.v.VolumeName(r), r.Current.Created
		last, good := lastVolumeBackups(s.Files.Lost.Volume(r))
		newest := noProvedBackup
		if good != nil {
			since, newest = good.Created, newestProved(good.ID, good.Created)
		}
		t := api.Trouble{Kind: api.TroubleBackup, App: a.Name, Object: name,
			Next: []string{command(a.Name, "backups"), command(a.Name, "backups", "create", s.v.BackupName(r))}}
		what := "volume backup of " + r.Name()
		deadline := s.volumeDeadline(r, since)
		late := s.Now.After(deadline) || state.FromFuture(since, s.Now)
		switch {
		case s.v.LossOf(r) != nil, s.v.PerNodeAway(r): // that has a trouble of its own
			continue
		case r.PerNode && r.BackedUp.IsZero(): // it may be older than the version that began to back it up
			continue
		case last != nil && last.Status != api.BackupProved:
			t.State, t.Since, t.Urgent = string(last.Status), last.Ended, late || last.Status == api.BackupDamaged
			t.Summary = "the last " + what + " " + backupResult(last.Status)
			t.Evidence = []string{fmt.Sprintf("backup %s%s", last.ID, AfterColon(last.Message))}
		case late && (last != nil || r.BackingUp() == nil):
			t.State, t.Summary, t.Since, t.Urgent = "late", "the "+what+" is overdue", deadline, true
		default:
			continue
		}
		t.Evidence = append(t.Evidence, newest)
		s.blameClock(&t, since)
		s.add(t)
	}
}

// volumeDeadline returns when the proved backup after one of a given time is late.
func (s *search) volumeDeadline(r *api.VolumeRecord, proved time.Time) time.Time {
	next := backups.NextTurn(r.Key(), backups.ScheduleOf(s.v, r), proved)
	return steps.Later(proved, next.Add(-24*time.Hour)).Add(backupAge)
}

// blameImage adds the way back to the trouble of a service that does not start on what a deployment has left in its
// volumes.
func (s *search) blameImage(t *api.Trouble, x *service) {
	d, ok := s.v.Deployment(x.app.Deployment)
	if !ok || x.ready >= x.want || !d.Stranded && d.Status != api.DeployRollingBack {
		return
	}
	for _, r := range s.v.RecordedVolumes(x.spec.HomeIn(x.app.Name)) {
		if b := s.v.WayBack(r); b != nil && len(steps.FailedOn(s.v, d, r)) > 0 {
			t.Evidence = append(t.Evidence, fmt.Sprintf(
				"deployment %s may have changed its volumes; backup %s, from %s, was taken before that",
				b.Deployment, b.ID, stamp(b.Created)))
			t.Next = append(t.Next, steps.RestoreCommand(s.v, r, b))
			t.Advice = "Restoring undoes everything written since the backup. The current data is kept for a day."
		}
	}
}

// lastVolumeBackups returns the last backup that has ended, and the newest proved one. It leaves out an untried one
// before a deployment or between the daily ones, which is what large volumes get.
func lastVolumeBackups(r *api.VolumeRecord) (last, proved *api.VolumeBackup) {
	recovered := false // a later interim backup has succeeded
	for i := range r.Backups {
		b := &r.Backups[i]
		if (b.Deployment != "" || b.Interim && !b.Torn) && b.Status == api.BackupUntried {
			recovered = recovered || b.Interim
			continue
		}
		if b.Status != api.BackupRunning && last == nil && !(recovered && b.Interim) {
			last = b
		}
		if b.Status == api.BackupProved {
			return last, b
		}
	}
	return last, nil
}

// stuckVolumes finds the data that cannot leave a draining node.
func (s *search) stuckVolumes(a *api.App) {
	for _, r := range s.v.Volumes(a.Name) {
		n, ok := s.v.Node(r.Current.Node)
		if !ok || !n.Draining {
			continue
		}
		why := s.v.Stuck(r)
		if why == "" {
			continue
		}
		s.add(api.Trouble{
			Kind: api.TroubleVolume, App: a.Name, Object: s.v.VolumeName(r), State: "stuck", Evidence: []string{why},
			Summary: fmt.Sprintf("the data for %s cannot be moved off node %s, which is draining", r.Name(), n.Name),
			Advice:  "The service keeps running there, and the rack keeps retrying. Do not remove the node.",
			Next:    []string{command(a.Name, "volumes", "move", s.v.VolumeName(r))},
		})
	}
}
