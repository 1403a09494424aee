package troubles

import (
	"fmt"
	"time"

	"slipway/api"
	"slipway/server/steps/backups"
)

// backupAge is how old the newest proved backup may be. There is one each night, and three more tries.
const backupAge = 30 * time.Hour

// backups finds the databases whose last backup is bad, or whose last proved one is too old.
func (s *search) backups(a *api.App) {
	for k, proved := range backups.LastVerifiedOf(s.v, a) {
		name := string(k.Service.Resource())
		last, good := lastBackups(s.v.Backups(a.Name, k.Service))
		t := api.Trouble{Kind: api.TroubleBackup, App: a.Name, Object: name,
			Next: []string{command(a.Name, "resources", "backups"), command(a.Name, "resources", "backup", name)}}
		late := s.Now.Sub(proved) > backupAge
		switch {
		case last != nil && last.Status != api.BackupProved:
			t.State, t.Since, t.Urgent = string(last.Status), last.Ended, late || last.Status == api.BackupDamaged
			t.Summary = fmt.Sprintf("the last backup of %s is %s", name, last.Status)
			if last.Status == api.BackupFailed {
				t.Summary = fmt.Sprintf("the last backup of %s has failed", name)
			}
			t.Evidence = []string{fmt.Sprintf("backup %s%s", last.ID, AfterColon(last.Message))}
		case late:
			t.State, t.Summary, t.Since, t.Urgent = "late", "the backup of "+name+" is late", proved.Add(backupAge), true
		case s.notStored(last):
			t.State, t.Summary, t.Since = "unstored", "the last backup of "+name+" is not in the bucket", last.Ended
			t.Evidence, t.Next = []string{last.StoreProblem}, t.Next[:1]
			t.Advice = "An admin can see the bucket with: " + command("", "rack", "bucket")
		default:
			continue
		}
		if good == nil {
			t.Evidence = append(t.Evidence, "there is no proved backup")
		} else {
			t.Evidence = append(t.Evidence, fmt.Sprintf("the newest proved backup is %s of %s", good.ID, stamp(good.Created)))
		}
		if spec, ok := s.v.Spec(a.Release, k.Service); ok && (t.State == "late" || t.State == "failed") {
			if cause, found := s.serviceTrouble(a, spec); found {
				t.Cause, t.Next = api.TroubleKey(cause.Kind, cause.App, cause.Object), t.Next[:1]
			}
		}
		s.add(t)
	}
}

// lastBackups returns the backup that was made or tried last, and the newest proved one. all is sorted from new to old.
func lastBackups(all []*api.Backup) (last, proved *api.Backup) {
	for _, b := range all {
		if b.Status != api.BackupRunning && (last == nil || b.Ended.After(last.Ended)) {
			last = b
		}
		if b.Status == api.BackupProved && proved == nil {
			proved = b
		}
	}
	return last, proved
}

// notStored reports whether the rack has a bucket, and could not store a backup in it. b may be nil.
func (s *search) notStored(b *api.Backup) bool {
	_, wanted := s.v.BackupStore()
	return wanted && b != nil && b.StoreProblem != ""
}
