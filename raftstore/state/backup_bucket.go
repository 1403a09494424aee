package state

import (
	"iter"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// BackupStore is the bucket outside the rack that gets every backup. The secret key is encrypted with the servers'
// keyring.
type BackupStore struct {
	Endpoint  string // a URL
	Bucket    string
	Region    string
	AccessKey string
	Sealed    []byte
	Changed   time.Time // set by Apply
}

// Info returns the store without its secret key, for callers.
func (s *BackupStore) Info() api.BackupStore {
	return api.BackupStore{Endpoint: s.Endpoint, Bucket: s.Bucket, Region: s.Region,
		AccessKey: s.AccessKey, Changed: s.Changed}
}

// URL returns the URL of the bucket.
func (s *BackupStore) URL() string {
	info := s.Info()
	return info.URL()
}

// Leftover is a backup that the rack has deleted and that is still in the bucket.
type Leftover struct {
	Store string // URL of the bucket
	Name  string
}

// Commands about the bucket.
type (
	// PutBackupStore sets the bucket and replaces the previous one.
	PutBackupStore struct{ Store BackupStore }
	// RemoveBackupStore makes the rack keep new backups only on its own disks. The bucket keeps what it has. In a rack
	// without a bucket, it only records the decision.
	RemoveBackupStore struct{}
	// StoreBackup records that a backup, given by its name in a bucket, was uploaded, or why it was not.
	StoreBackup struct {
		Name, Elsewhere, Problem string
		Reason                   api.Reason `json:",omitzero" since:"13"`
	}
	// DropLeftovers records which backups, by name, were deleted from the bucket.
	DropLeftovers struct{ Names []string }
)

// Type names of the commands in the log.
func (PutBackupStore) Type() string    { return "put_backup_store" }
func (RemoveBackupStore) Type() string { return "remove_backup_store" }
func (StoreBackup) Type() string       { return "store_backup" }
func (DropLeftovers) Type() string     { return "drop_leftovers" }

// theStore is the key of the only record in its table.
const theStore = "store"

// BackupStore returns the bucket that gets every backup.
func (v *View) BackupStore() (*BackupStore, bool) { return table.Get(v.backupStore, theStore) }

// Leftovers iterates over the backups that have to be deleted from a bucket.
func (v *View) Leftovers() iter.Seq[*Leftover] { return table.Values(v.leftovers, "") }

// BackupsToStore returns the backups that belong in the bucket, including those of apps that can be undeleted.
func (v *View) BackupsToStore() []*api.Backup {
	all := slices.Collect(v.AllBackups())
	for d := range v.DeletedApps() {
		for i := 0; i < len(d.Backups) && !v.older().bucketSkipsDeletedApps(); i++ {
			all = append(all, &d.Backups[i])
		}
	}
	return slices.DeleteFunc(all, func(b *api.Backup) bool { return !b.Status.Kept() || b.Digest == "" })
}

func (c *change) saveBackupStore(s BackupStore) { put(c, &c.backupStore, theStore, &s) }

func (c *change) eraseBackupStore() { drop(c, &c.backupStore, theStore) }

func (c *change) saveLeftover(l Leftover) { put(c, &c.leftovers, l.Name, &l) }

func (c *change) eraseLeftover(name string) { drop(c, &c.leftovers, name) }

func (cmd PutBackupStore) apply(c *change) *api.Error { return c.putBackupStore(cmd.Store) }

// putBackupStore sets the bucket that gets every backup.
func (c *change) putBackupStore(s BackupStore) *api.Error {
	if s.Endpoint == "" || s.Bucket == "" || s.AccessKey == "" || len(s.Sealed) == 0 {
		return api.Errorf(api.CodeInvalid, "a bucket for backups needs an endpoint, a name and keys")
	}
	if s.URL() != c.Recovery().Life.Bucket {
		c.leaveBucket()
	}
	s.Changed = c.at
	c.saveBackupStore(s)
	c.setDeclined(false)
	c.event("backups.store", "", s.URL(), "gets every backup from now on")
	return nil
}

// apply makes the rack keep new backups only on its own disks.
func (RemoveBackupStore) apply(c *change) *api.Error {
	s, ok := c.BackupStore()
	switch {
	case ok:
		c.eraseBackupStore()
		c.leaveBucket()
		c.event("backups.store", "", s.URL(), "gets no backups any more")
	case c.older().bucketCannotBeDeclined():
		return api.Errorf(api.CodeNotFound, "the rack has no bucket for backups; set one with: slipway rack bucket set")
	case !c.Recovery().Declined:
		c.event("backups.store", "", c.Rack().Name, "runs without a bucket")
	}
	c.setDeclined(!c.older().bucketCannotBeDeclined())
	return nil
}

func (c *change) setDeclined(declined bool) {
	if r := c.Recovery(); r.Declined != declined {
		r.Declined = declined
		put(c, &c.recovery, theRecovery, &r)
	}
}

// LacksBucket reports whether the rack has no bucket, and no admin has decided against one. It is false during an
// upgrade in which that decision cannot be stored yet.
func (v *View) LacksBucket() bool {
	_, has := v.BackupStore()
	r := v.Recovery()
	return !has && !r.Declined && !r.Drill && !v.older().bucketCannotBeDeclined()
}

// apply records that a backup was uploaded, or why it was not.
func (cmd StoreBackup) apply(c *change) *api.Error {
	old, ok := c.Backup(cmd.Name)
	switch {
	case !ok && c.storeBackupOfDeleted(cmd):
		return nil
	case !ok && cmd.Elsewhere != "": // it was deleted during the upload
		c.saveLeftover(Leftover{Store: cmd.Elsewhere, Name: cmd.Name})
		return nil
	case !ok:
		return api.NotFound("backup", cmd.Name, nil)
	}
	b := *old
	b.Elsewhere, b.StoreProblem, b.StoreReason = cmd.Elsewhere, cmd.Problem, cmd.Reason
	c.saveBackup(b)
	switch {
	case b.Elsewhere != "":
		c.event("backup.stored", b.App, string(b.Resource), string(b.ID)+" in "+b.Elsewhere)
	case b.StoreProblem != old.StoreProblem:
		c.event("backup.unstored", b.App, string(b.Resource), string(b.ID)+": "+b.StoreProblem)
	}
	return nil
}

// storeBackupOfDeleted is StoreBackup for an app that can be undeleted. It reports whether one has the backup.
func (c *change) storeBackupOfDeleted(cmd StoreBackup) bool {
	for d := range c.DeletedApps() {
		i := slices.IndexFunc(d.Backups, func(b api.Backup) bool { return BackupName(&b) == cmd.Name })
		if i >= 0 && !c.older().bucketSkipsDeletedApps() {
			own := *d
			own.Backups = slices.Clone(d.Backups)
			b := &own.Backups[i]
			b.Elsewhere, b.StoreProblem, b.StoreReason = cmd.Elsewhere, cmd.Problem, cmd.Reason
			c.saveDeletedApp(own)
			return true
		}
	}
	return false
}

// leaveInBucket records that a bucket still has a backup that the rack deletes.
func (c *change) leaveInBucket(b *api.Backup) {
	if b.Elsewhere != "" {
		c.saveLeftover(Leftover{Store: b.Elsewhere, Name: BackupFile(b)})
	}
}

func (cmd DropLeftovers) apply(c *change) *api.Error { return c.dropLeftovers(cmd.Names) }

// dropLeftovers records which backups, by name, were deleted from the bucket.
func (c *change) dropLeftovers(names []string) *api.Error {
	for _, name := range names {
		c.eraseLeftover(name)
	}
	return nil
}
