package api

// DiskKind says what some space on a disk is used for.
type DiskKind string

// The kinds that nodes store.
const (
	DiskVolumes    DiskKind = "volumes" // including those of databases
	DiskBuildCache DiskKind = "build-cache"
	DiskUnpacked   DiskKind = "unpacked-images"
	DiskContainers DiskKind = "containers" // what processes have written outside of volumes
	DiskLogs       DiskKind = "logs"
)

// The kinds that servers store.
const (
	DiskImages  DiskKind = "images"
	DiskSources DiskKind = "sources"
	DiskBackups DiskKind = "backups" // dumps, and backups of volumes
	DiskHistory DiskKind = "history" // base backups and logs for point-in-time recovery
	DiskGarbage DiskKind = "garbage" // what nothing refers to any more
)

// The kinds that both store.
const (
	DiskDeleted DiskKind = "deleted" // deleted apps and replaced data, which can still be brought back
	DiskRack    DiskKind = "rack"    // the rack's state, metrics and own logs
	DiskOther   DiskKind = "other"   // files that do not belong to the rack
)

// DiskUse is the space that one kind of data takes on one disk.
type DiskUse struct {
	Kind DiskKind `json:"kind"`
	// App is empty if the data belongs to no single app.
	App  AppName `json:"app,omitempty"`
	Size Bytes   `json:"size"`
	// Reclaimable is the part of Size that the rack may delete by itself when it needs space.
	Reclaimable Bytes `json:"reclaimable,omitempty"`
	// OnlyCopy means that some of the reclaimable data cannot be rebuilt, and is not in the rack's bucket either.
	OnlyCopy bool `json:"only_copy,omitempty"`
	// Inodes is the number of files and directories. Nodes count them only for volumes and containers.
	Inodes int64 `json:"inodes,omitempty"`
}

// DiskUsage describes one file system of a machine.
type DiskUsage struct {
	// Machine is the name of the node or server, and Path one of its directories on that file system.
	Machine string `json:"machine"`
	Path    string `json:"path"`
	// ID is the same for a server and a node that share the file system.
	ID   string    `json:"id"`
	Size Bytes     `json:"size"`
	Free Bytes     `json:"free"`
	Uses []DiskUse `json:"uses"`
	// Inodes is how many files the file system can have; 0 if it has no such limit, or if no node has measured it.
	Inodes     int64 `json:"inodes,omitempty"`
	FreeInodes int64 `json:"free_inodes,omitempty"`
}
