package api

import "time"

// BackupStatus is the status of a backup.
type BackupStatus string

// The statuses of a backup.
const (
	BackupRunning BackupStatus = "running" // it is being made or verified
	// BackupProved was loaded into a new database, which then had the same contents.
	BackupProved BackupStatus = "proved"
	// BackupUntried is complete, but could not be verified; Message says why.
	BackupUntried BackupStatus = "untried"
	BackupDamaged BackupStatus = "damaged" // verification found other contents than the database had
	BackupFailed  BackupStatus = "failed"  // nothing was kept
)

// BackupsDefault is how many backups of a resource are kept.
const BackupsDefault = 7

// Kept reports whether the rack can restore from the backup.
func (s BackupStatus) Kept() bool { return s == BackupProved || s == BackupUntried }

// Backup is a dump of a resource that the rack keeps.
type Backup struct {
	ID       BackupID     `json:"id"`
	App      AppName      `json:"app"`
	Resource ResourceName `json:"resource"`
	Status   BackupStatus `json:"status"`
	// Message says what went wrong.
	Message string    `json:"message,omitempty"`
	Reason  Reason    `json:"reason,omitzero" since:"13"`
	Author  string    `json:"author,omitempty"`
	Created time.Time `json:"created"`
	Ended   time.Time `json:"ended,omitzero"`
	// Type is the type of the resource. Image is the image that has its tools.
	Type  string `json:"type,omitempty"`
	Image string `json:"image,omitempty"`
	// Size is the disk space that the backup takes on the servers, and Dump the length of the dump in it.
	Size Bytes `json:"size,omitempty"`
	Dump Bytes `json:"dump,omitempty"`
	// Whole means that the dump is of the whole server. Before format 12, it was of the database of the app.
	Whole bool `json:"whole,omitzero" since:"12"`
	// Tables and Rows are how many tables and rows the verification found; for redis, databases and keys.
	Tables int   `json:"tables,omitempty"`
	Rows   int64 `json:"rows,omitempty"`
	// Digest is the name of the encrypted backup in the object store of the servers, and Sealed its key. Callers never
	// get them.
	Digest string `json:"digest,omitempty"`
	Sealed []byte `json:"sealed,omitempty"`
	// Elsewhere is the URL of the bucket that also has the backup, "" for none. It is set after the copy was stored
	// there and read back completely. StoreProblem says why it is not in the rack's bucket.
	Elsewhere    string `json:"elsewhere,omitempty" since:"5"`
	StoreProblem string `json:"store_problem,omitempty" since:"5"`
	StoreReason  Reason `json:"store_reason,omitzero" since:"13"`
	// Before is set if the backup has the data that a restore was about to replace. It names the backup to be restored.
	Before BackupID `json:"before,omitzero" since:"12"`
	// Set is set if it is a part of a backup of the whole app.
	Set *BackupSet `json:"set,omitempty" since:"12"`
	// Keep is how many backups its resource kept when it was made. If that number was lowered since, and the backup is
	// one too many, Expires is the earliest time at which it is deleted.
	Keep    int       `json:"keep,omitzero" since:"12"`
	Expires time.Time `json:"expires,omitzero" since:"12"`
	// File is its name in the bucket, if it got there before its app was renamed.
	File string `json:"file,omitempty" since:"13"`
	// Point is set if it has no dump, and stands for a moment of the archive. Only a backup that fills a clone can.
	Point *Point `json:"point,omitempty" since:"13"`
	// Interim marks the backups of a frequent schedule, except for the first of each day. They push out only each other.
	Interim bool `json:"interim,omitzero" since:"14"`
	// Misdated means that a later backup has an earlier date, because a clock was wrong. It then counts as the oldest.
	Misdated bool `json:"misdated,omitzero" since:"14"`
	// Offloaded means that the servers have deleted their copies to free disk space, because the bucket had one.
	Offloaded bool `json:"offloaded,omitzero" since:"14"`
}

// AwaitsProof reports whether the backup is complete and usable, and the rack has yet to finish its first test.
func (b *Backup) AwaitsProof() bool {
	return b.Status == BackupUntried && b.Reason == ReasonProofFollows
}

// OnlyInBucket reports whether the servers keep no copy of the backup.
func (b *Backup) OnlyInBucket() bool { return b.Offloaded && b.Elsewhere != "" }

// Service returns the key of the service that the rack runs for the resource.
func (b *Backup) Service() ServiceKey { return ServiceKey{b.App, b.Resource.Service()} }

// BackupPartial is what the message of a partial backup says.
const BackupPartial = "it has only the database of the app, without roles, grants and settings"

// Partial reports whether a backup lacks the other databases and the roles of its server. Those of caches never did.
func (b *Backup) Partial() bool {
	return !b.Whole && b.Status.Kept() && b.Type != "redis" && b.Type != "valkey"
}

// BackupStore is a bucket outside the rack that also gets every backup. Its secret key is never shown.
type BackupStore struct {
	Endpoint  string    `json:"endpoint"` // a URL
	Bucket    string    `json:"bucket"`
	Region    string    `json:"region,omitempty"`
	AccessKey string    `json:"access_key"`
	Changed   time.Time `json:"changed"`
	// Notes are what the operator may want to change in the settings of the bucket. Only the answer to a change has them.
	Notes []string `json:"notes,omitempty"`
	// Recovery says how well the rack could come back from the bucket.
	Recovery *Recovery `json:"recovery,omitempty"`
}

// RoleKey stands in the place of an access key of AWS. A machine then uses the role that it has at EC2, and needs no
// secret key.
const RoleKey = "role"

// URL returns the URL of the bucket.
func (s *BackupStore) URL() string { return s.Endpoint + "/" + s.Bucket }

// DefaultBackup returns the backup of a database that a restore takes if none is named, or nil. all is sorted newest
// first. The backup must have passed its test restore. Those that restores have made do not count, because they have
// the data that somebody wanted to replace.
func DefaultBackup(all []Backup, database ServiceName) *Backup {
	for i, b := range all {
		if b.Resource.Service() == database && b.Status == BackupProved && b.Before == "" {
			return &all[i]
		}
	}
	return nil
}
