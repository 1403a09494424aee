package api

import "time"

// VolumeInfo describes a volume that the rack keeps for a service on a node.
type VolumeInfo struct {
	App     AppName     `json:"app"`
	Service ServiceName `json:"service"`
	Name    string      `json:"name"`
	Node    string      `json:"node"`
	// Size is the disk space that it takes, and Created when it was created. Both are empty if they are unknown;
	// Problem then says why.
	Size    Bytes     `json:"size"`
	Created time.Time `json:"created,omitzero"`
	Problem string    `json:"problem,omitempty"`
	// Limit is the size at which the file system refuses writes to it; 0 for none.
	Limit Bytes `json:"limit,omitempty"`
}

// DeletedApp is a deleted app that can still be restored.
type DeletedApp struct {
	// ID distinguishes it from other deleted apps with the same name: "shop.1234".
	ID      string    `json:"id"`
	Name    AppName   `json:"name"`
	Deleted time.Time `json:"deleted"`
	// Until is when its volumes and records are deleted for good.
	Until time.Time `json:"until"`
}

// KeptDeleted is how long a deleted app can be restored, unless it was temporary or its backups are kept longer.
const KeptDeleted = 7 * 24 * time.Hour
