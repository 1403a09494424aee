package api

import (
	"slices"
	"time"
)

// BackupSet marks a backup of a database or of volumes as a part of a backup of its whole app. All parts have the same.
type BackupSet struct {
	ID BackupID `json:"id,omitempty" since:"12"`
	// Name is what its author calls it; "" for nothing. Release was active when it was made.
	Name    string    `json:"name,omitempty" since:"12"`
	Release ReleaseID `json:"release,omitempty" since:"12"`
	// Parts is how many parts it has.
	Parts int `json:"parts,omitzero" since:"12"`
	// Before is set if it has the data that a restore was about to replace. It names the set to be restored.
	Before BackupID `json:"before,omitempty" since:"12"`
	// Clone is the app that it was made to fill. It is deleted when that is done.
	Clone AppName `json:"clone,omitempty" since:"12"`
	// Proposal is the proposal whose change it precedes.
	Proposal ProposalID `json:"proposal,omitempty" since:"12"`
}

// AppBackupsKept is how many backups of a whole app are kept, and how many more that restores have made.
const AppBackupsKept = 7

// AppBackup is a backup of all databases and volumes of an app.
type AppBackup struct {
	BackupSet
	App AppName `json:"app"`
	// Status is running until all parts have ended, and then the worst of them.
	Status  BackupStatus `json:"status"`
	Author  string       `json:"author,omitempty"`
	Created time.Time    `json:"created"`
	Members []BackupPart `json:"members"`
}

// BackupPart is the backup of one database, or of the volumes of one service, in an AppBackup.
type BackupPart struct {
	ID      BackupID    `json:"id"`
	Service ServiceName `json:"service"`
	// Type is that of the database. For volumes it is "", and Volume is their record.
	Type    string       `json:"type,omitempty"`
	Volume  VolumeID     `json:"volume,omitempty"`
	Status  BackupStatus `json:"status"`
	Message string       `json:"message,omitempty"`
	// Size is the length of the dump, or of the files.
	Size Bytes `json:"size"`
}

// Called returns the words for what the part has.
func (p *BackupPart) Called() string {
	if p.Type != "" || p.Service.Resource().Service() == p.Service { // or a bucket
		return string(p.Service.Resource())
	}
	return "volumes of " + string(p.Service)
}

// Worst returns the status of a backup from those of its members. One that lacks a part has failed.
func (b *AppBackup) Worst() BackupStatus {
	for _, status := range []BackupStatus{BackupRunning, BackupFailed, BackupDamaged, BackupUntried} {
		if slices.ContainsFunc(b.Members, func(p BackupPart) bool { return p.Status == status }) &&
			(status == BackupRunning || len(b.Members) == b.Parts) {
			return status
		}
	}
	if len(b.Members) != b.Parts {
		return BackupFailed
	}
	return BackupProved
}
