package troubles

import (
	"fmt"
	"time"

	"slipway/api"
)

// stallGrace is how long the WAL of a database may fail to reach the vault before that is a trouble.
const stallGrace = time.Minute

// archives finds the databases that cannot be restored to every second, although they should.
func (s *search) archives(a *api.App) {
	for _, r := range s.v.Volumes(a.Name) {
		if r.Archive == nil {
			continue
		}
		spec, ok := s.v.Spec(s.v.TargetRelease(a), r.Service)
		if !ok || spec.HistoryDays() == 0 || s.v.Primary(r.Key()) == nil { // if it is down, that is its trouble
			continue
		}
		t, found := s.archiveTrouble(r)
		if !found {
			continue
		}
		if latest := r.Archive.Latest(); latest.IsZero() {
			t.Evidence = append(t.Evidence, "no point-in-time restore is possible")
		} else if t.State == "stalled" {
			t.Evidence = append(t.Evidence, "the latest restorable time is "+stamp(latest))
		}
		if t.State == "stalled" {
			s.blameDatabaseDisk(&t, r)
		}
		s.add(t)
	}
}

// blameDatabaseDisk adds to a stalled archive that the database's own disk is full, if it is. The database may then
// hang although it passes its health check, which does not write.
func (s *search) blameDatabaseDisk(t *api.Trouble, r *api.VolumeRecord) {
	s.blameDisk(t, r.Current.Node)
	if t.Cause != "" {
		t.Evidence = append(t.Evidence, "writes to "+r.Name()+" may hang or fail until that disk has free space")
		t.Next = []string{diskCommand}
		t.Advice = diskAdvice
	}
}

func (s *search) archiveTrouble(r *api.VolumeRecord) (t api.Trouble, found bool) {
	a, name := r.Archive, r.Name()
	t = api.Trouble{Kind: api.TroubleArchive, App: r.App, Object: name,
		Next: []string{command(r.App, "backups", "create", s.v.BackupName(r), "--base")}}
	switch {
	case a.Stalled != nil && s.Now.Sub(a.Stalled.Since) >= stallGrace:
		t.State, t.Since, t.Urgent = "stalled", a.Stalled.Since, true
		t.Summary = "the " + api.LogOf(r.Resource) + " of " + name + " is not being archived"
		t.Evidence, t.Next = []string{a.Stalled.Message}, []string{command(r.App, "resources", "info", name)}
		if a.Held > 0 {
			t.Evidence = append(t.Evidence,
				fmt.Sprintf("the database keeps up to %s of WAL on its own disk; "+
					"beyond that, the archive will have a gap", a.Held))
		}
		t.Advice = "The rack keeps retrying. To turn off point-in-time restores, " +
			"set history: 0 in the database's options."
	case a.BaseFailed != nil:
		t.State, t.Summary, t.Since = "failed", "the last base backup of "+name+" has failed", a.BaseFailed.Since
		t.Evidence, t.Urgent = []string{a.BaseFailed.Message}, a.Latest().IsZero()
	case a.Base != nil && a.Base.Message != "":
		t.State, t.Since, t.Urgent = string(a.Base.Status), a.Base.Ended, a.Base.Status == api.BackupDamaged
		t.Summary = "the last base backup of " + name + " " + backupResult(a.Base.Status)
		t.Evidence = []string{fmt.Sprintf("base backup %s: %s", a.Base.ID, a.Base.Message)}
	case !a.Shortened.IsZero() && len(a.Windows) > 0:
		t.State, t.Since = "shortened", a.Shortened
		t.Summary = "the restore window of " + name + " was shortened to free disk space"
		t.Evidence = []string{
			"the earliest restorable time is " + stamp(a.Earliest()),
			fmt.Sprintf("the archive uses %s on each server", a.Size),
		}
		t.Next = []string{command(r.App, "resources", "info", name)}
		t.Advice = "The window grows back once the servers have enough disk space. " +
			"Free up space, give the rack a bucket for the older history, or keep fewer days with the history option."
	default:
		return t, false
	}
	return t, true
}
