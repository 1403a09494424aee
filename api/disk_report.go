package api

import "time"

// DiskReport says what is on the disks of a rack.
type DiskReport struct {
	Measured time.Time     `json:"measured"`
	Disks    []MachineDisk `json:"disks"`
	// Deleted is the data that can still be brought back, and that an admin may remove early.
	Deleted []DeletedData `json:"deleted,omitempty"`
	// OldBackups are the backups that have a newer proved one. They are deleted early only if an admin asks for that.
	OldBackups []DeletedData `json:"old_backups,omitempty"`
	// Problems says what could not be measured or freed.
	Problems []string `json:"problems,omitempty"`
}

// MachineDisk is a file system of a node, of a server, or of both. Its largest use comes first.
type MachineDisk struct {
	DiskUsage
	Node   NodeID `json:"node,omitempty"`
	Server string `json:"server,omitempty"`
	// Freed is by how much the free space has grown, in the answer to a request to free space.
	Freed Bytes `json:"freed,omitempty"`
}

// Used returns the space that is not free.
func (d MachineDisk) Used() Bytes { return d.Size - d.Free }

// DeletedData is a deleted app, an older generation of a volume, or an old backup.
type DeletedData struct {
	// ID names it in a request to free space. No other data ever gets the same ID.
	ID      string  `json:"id"`
	App     AppName `json:"app"`
	Summary string  `json:"summary"`
}
