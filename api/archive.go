package api

import "time"

// HistoryDefault is how many days a database can go back.
const HistoryDefault = 7

// HasArchive reports whether a type of resource can be restored to a point in time.
func HasArchive(kind string) bool { return CanHaveStandbys(kind) || HasBinaryLog(kind) }

// HasBinaryLog reports whether the archive of a type of resource has binary logs and dumps, not WAL and files.
func HasBinaryLog(kind string) bool { return kind == "mysql" || kind == "mariadb" }

// LogOf returns what a type of resource calls the log of its changes.
func LogOf(kind string) string {
	if HasBinaryLog(kind) {
		return "binary log"
	}
	return "WAL"
}

// HistoryDays returns how many days a resource can go back; 0 if the rack keeps no archive of it.
func (s *ServiceSpec) HistoryDays() int {
	switch {
	case !HasArchive(s.Resource), s.Backups < 0, s.History < 0:
		return 0
	case s.History == 0:
		return HistoryDefault
	}
	return s.History
}

// Archive describes the base backups and the WAL that the vault has of a database. The one in a VolumeRecord
// is up to a quarter of an hour old.
type Archive struct {
	// Windows are the times to which the database can be restored, oldest first. Between two of them is a gap. InBucket
	// are those for which the bucket has all that is needed.
	Windows  []Window `json:"windows,omitempty"`
	InBucket []Window `json:"in_bucket,omitempty"`
	// Through is the latest time up to which the vault has had all commits. It never goes back.
	Through time.Time `json:"through,omitzero"`
	// Base is the newest base backup; nil for none. Size is the disk space that the archive takes on each server.
	Base *BaseBackup `json:"base,omitempty"`
	Size Bytes       `json:"size,omitempty"`
	// Held is the most WAL that the database keeps for the archive while that does not take it; 0 if it keeps none.
	Held Bytes `json:"held,omitempty"`
	// Stalled says why the WAL of a database that runs does not reach the vault. Without it, a commit does within seconds.
	Stalled *Setback `json:"stalled,omitempty"`
	// BaseFailed says why the last attempt at a base backup has failed.
	BaseFailed *Setback `json:"base_failed,omitempty"`
	// Unsupported says why this database can have no archive.
	Unsupported string `json:"unsupported,omitempty"`
	// Marks are the restore points before releases, oldest first.
	Marks []Mark `json:"marks,omitempty"`
	// Replaced is when a restore or a revert last replaced the data. Their WAL does not continue that of before.
	Replaced time.Time `json:"replaced,omitzero"`
	// Outdated means that all windows have the data of before, because the present ones have no base backup yet.
	Outdated bool `json:"outdated,omitempty"`
	// Shortened is since when the windows lack times that the option history asks for, because the rack needed the disk
	// space. It is zero again once those times would have expired anyway.
	Shortened time.Time `json:"shortened,omitzero" since:"14"`
}

// Latest returns the latest time to which the database can be restored; zero for none. The archive may be nil.
func (a *Archive) Latest() time.Time {
	if a == nil || len(a.Windows) == 0 {
		return time.Time{}
	}
	return a.Windows[len(a.Windows)-1].To
}

// Earliest returns the earliest time to which the database can be restored; zero for none. The archive may be nil.
func (a *Archive) Earliest() time.Time {
	if a == nil || len(a.Windows) == 0 {
		return time.Time{}
	}
	return a.Windows[0].From
}

// Setback is something that fails again and again.
type Setback struct {
	Since   time.Time `json:"since"`
	Message string    `json:"message"`
}

// Window is a period without a gap. Both ends belong to it.
type Window struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// String returns the window in whole seconds that are inside it, if it has any.
func (w Window) String() string {
	from, to := w.From.Add(time.Second-1).Truncate(time.Second), w.To.Truncate(time.Second)
	if from.After(to) {
		from, to = w.From, w.To
	}
	return FormatMoment(from) + " to " + FormatMoment(to)
}

// FormatMoment writes a time as a restore reads it.
func FormatMoment(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05.999 UTC") }

// BaseBackup is a copy of the files of a Postgres server, or a dump of a MySQL server. With the log after it, it leads
// to any later time.
type BaseBackup struct {
	ID    BackupID  `json:"id"`
	Ended time.Time `json:"ended"`
	// Status is BackupUntried until the proof has a result. Message says why it is not proved.
	Status  BackupStatus `json:"status"`
	Message string       `json:"message,omitempty"`
	// Size is the size of the files, before they are compressed.
	Size Bytes `json:"size"`
}

// Position is a place in the WAL of an archive. A history is the WAL from one restore, revert or gap to the next.
type Position struct {
	History  string `json:"history"`
	Timeline uint32 `json:"timeline,omitempty"`
	LSN      uint64 `json:"lsn,omitempty"`
}

// Mark is a restore point that was written before the first before-promote hook of a deployment.
type Mark struct {
	Release    ReleaseID    `json:"release"`
	Deployment DeploymentID `json:"deployment"`
	At         time.Time    `json:"at"`
	Position   Position     `json:"position"`
}

// When says how far a database is to go back: to a time, or to before a release, which is given by its ID or its
// number. The zero value is the latest moment that the archive has.
type When struct {
	At            time.Time `json:"at,omitzero"`
	BeforeRelease string    `json:"before_release,omitempty"`
}

// Point is a moment that an archive can restore.
type Point struct {
	// Volume is the record whose archive has it. Base is the base backup with which a restore begins.
	Volume VolumeID `json:"volume"`
	Base   BackupID `json:"base"`
	// At is its time. If Position has an LSN, the restore stops there; otherwise after the last commit up to At.
	At       time.Time `json:"at"`
	Position Position  `json:"position"`
	// Disk is the space that the base backup and the WAL take when they are unpacked.
	Disk Bytes `json:"disk"`
	// Short is set for the latest moment if the database is known to have had later commits, and says why they cannot be
	// restored.
	Short string `json:"short,omitempty"`
}

// Refusal returns the error for a restore of a point that is Short, with the command that accepts the loss; nil for any
// other point. into is "" for the resource itself.
func (p *Point) Refusal(app AppName, r, into ResourceName) error {
	if p.Short == "" {
		return nil
	}
	to := ""
	if into != "" && into != r {
		to = " --to " + string(into)
	}
	return Errorf(CodeConflict,
		"%s was not restored: %s; to do without the rest: slipway backups restore %[1]s --at %[3]q%[4]s -a %[5]s", r,
		p.Short, FormatMoment(p.At), to, app)
}
