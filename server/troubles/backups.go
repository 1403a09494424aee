package troubles

import (
	"fmt"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps/backups"
)

// backupAge is how old the newest proved backup may be. There is one each night, and three more tries.
const backupAge = 30 * time.Hour

// backups finds the databases whose last backup is bad, or whose last proved one is too old.
func (s *search) backups(a *api.App) {
	for k, proved := range backups.LastVerifiedOf(s.v, a) {
		name := string(k.Service.Resource())
		all := s.Files.Lost.Dumps(s.v.Backups(a.Name, k.Service))
		last, good := lastBackups(all, s.Now)
		refused := s.refusedByBucket(last, all)
		t := api.Trouble{Kind: api.TroubleBackup, App: a.Name, Object: name,
			Next: []string{command(a.Name, "backups"), command(a.Name, "backups", "create", name)}}
		deadline := s.backupDeadline(a, k, proved)
		late := s.Now.After(deadline) || state.FromFuture(proved, s.Now)
		switch {
		case last != nil && last.Status != api.BackupProved:
			t.State, t.Since, t.Urgent = string(last.Status), last.Ended, late || last.Status == api.BackupDamaged
			t.Summary = "the last backup of " + name + " " + backupResult(last.Status)
			t.Evidence = []string{fmt.Sprintf("backup %s%s", last.ID, AfterColon(last.Message))}
		case late:
			t.State, t.Summary, t.Since, t.Urgent = "late", "the backup of "+name+" is overdue", deadline, true
		case refused != nil:
			t.State, t.Summary, t.Since = "unstored", "the last backup of "+name+" is not in the bucket", last.Ended
			t.Evidence, t.Next = []string{refused.StoreProblem}, t.Next[:1]
			t.Advice = "The rack retries the upload at least every ten minutes, and immediately if the bucket is " +
				"configured again. An admin can check the bucket with: " + command("", "rack", "bucket")
		default:
			continue
		}
		if good == nil {
			t.Evidence = append(t.Evidence, noProvedBackup)
		} else {
			t.Evidence = append(t.Evidence, newestProved(good.ID, good.Created))
		}
		if spec, ok := s.v.Spec(a.Release, k.Service); ok && (t.State == "late" || t.State == "failed") {
			if cause, found := s.serviceTrouble(a, spec); found {
				t.Cause, t.Next = api.TroubleKey(cause.Kind, cause.App, cause.Object), t.Next[:1]
			}
		}
		s.blameClock(&t, proved)
		s.add(t)
	}
}

const noProvedBackup = "there is no backup that passed a test restore"

// newestProved is the evidence that names the newest proved backup.
func newestProved(id api.BackupID, created time.Time) string {
	return fmt.Sprintf("the newest backup that passed a test restore is %s, from %s", id, stamp(created))
}

// backupResult ends a sentence about a backup that is not proved.
func backupResult(status api.BackupStatus) string {
	switch status {
	case api.BackupFailed:
		return "has failed"
	case api.BackupUntried:
		return "could not be verified"
	}
	return "is " + string(status)
}

// blameClock explains the trouble of a backup whose age counts from a time in the future.
func (s *search) blameClock(t *api.Trouble, since time.Time) {
	if state.FromFuture(since, s.Now) {
		t.Evidence = append(t.Evidence, stamp(since)+" is in the future, so a clock is or was wrong; "+
			"check the machines with: slipwayd check")
	}
}

// backupDeadline returns when the backup after one of a time is late.
func (s *search) backupDeadline(a *api.App, k api.ServiceKey, last time.Time) time.Time {
	if spec, ok := s.v.Spec(s.v.TargetRelease(a), k.Service); ok && spec.BackupSchedule != "" {
		return backups.NextTurn(k, spec.BackupSchedule, last).Add(backupAge - 24*time.Hour)
	}
	return last.Add(backupAge)
}

// lastBackups returns the backup that was made or tried last, and the newest proved one. all is sorted from new to old.
func lastBackups(all []*api.Backup, now time.Time) (last, proved *api.Backup) {
	for _, b := range all {
		ended := b.Status != api.BackupRunning && !b.AwaitsProof()
		if ended && (last == nil || b.Ended.After(last.Ended) && !state.FromFuture(b.Ended, now)) {
			last = b
		}
		if b.Status == api.BackupProved && proved == nil {
			proved = b
		}
	}
	return last, proved
}

// refusedByBucket returns the newest backup that the bucket has refused, unless it has the last one; nil for none.
// After a refusal the rack pauses, so a later backup is not stored either, but has no problem of its own yet. last may
// be nil.
func (s *search) refusedByBucket(last *api.Backup, all []*api.Backup) *api.Backup {
	store, wanted := s.v.BackupStore()
	if !wanted || last == nil || last.Elsewhere == store.URL() {
		return nil
	}
	for _, b := range all {
		if b.StoreProblem != "" {
			return b
		}
		if b.Elsewhere == store.URL() {
			break // the bucket has worked since
		}
	}
	return nil
}
