package api

import "time"

// ImportOptions says how a dump is imported into a database.
type ImportOptions struct {
	// Replace starts from an empty server. Without it, the dump is added to the current data.
	Replace bool `json:"replace,omitempty"`
}

// BeforeImport is the Before of a backup that has the data to which an import was about to add.
const BeforeImport BackupID = "import"

// ResourceImport is the part of a restore that loads a dump which a client has uploaded.
type ResourceImport struct {
	// Replace is as in ImportOptions. Size is the size of the upload.
	Replace bool  `json:"replace,omitzero" since:"14"`
	Size    Bytes `json:"size,omitzero" since:"14"`
	// Paused and Source are as in ResourceUpgrade. Only version 0.5 set them, for an import that added to a copy.
	Paused time.Time `json:"paused,omitzero" since:"14"`
	Source int32     `json:"source,omitzero" since:"14"`
}

// Importing reports whether an import is in progress.
func (r *VolumeRecord) Importing() bool { return r.Restoring() && r.Restore.Import != nil }

// Kind returns OpRestore, OpUpgrade or OpImport.
func (r *Restore) Kind() OperationKind {
	switch {
	case r.Upgrade != nil:
		return OpUpgrade
	case r.Import != nil:
		return OpImport
	}
	return OpRestore
}

// KeepsData reports whether the new generation starts as a copy of the current data. The database is closed to its
// clients while that copy is made.
func (r *Restore) KeepsData() bool { return r.Upgrade != nil || r.Import != nil && !r.Import.Replace }

// Pause returns when the database was closed to its clients, and which generation it used then. Both are zero before
// the pause.
func (r *Restore) Pause() (since time.Time, generation int32) {
	switch {
	case r.Upgrade != nil:
		return r.Upgrade.Paused, r.Upgrade.Source
	case r.Import != nil:
		return r.Import.Paused, r.Import.Source
	}
	return time.Time{}, 0
}

// Destination describes where the current data is copied to, if KeepsData is true.
func (r *Restore) Destination() string {
	if r.Upgrade != nil {
		return r.Upgrade.To.Image
	}
	return "a new generation for an import"
}
