// Package diskquery has the question that a server asks a node about its disks. The answer is a list of api.DiskUsage.
package diskquery

import (
	"path"

	"slipway/api"
)

// StreamKind is the kind of stream that carries a Query.
const StreamKind = "disks"

// Query asks a node what its disks hold.
type Query struct {
	// Free makes the node delete everything that it can rebuild before it answers.
	Free   bool   `json:"free,omitempty"`
	Owners Owners `json:"owners,omitempty"`
}

// Owners says whose data the directories below a node's volume directory hold. Only the servers know that.
type Owners map[string]Owner

// Owner is the app that a directory belongs to. Kind is api.DiskVolumes or api.DiskDeleted.
type Owner struct {
	Kind api.DiskKind `json:"kind"`
	App  api.AppName  `json:"app"`
}

// Of returns the owner of a directory, or of the nearest one above it. A directory without an owner counts as live
// data, because the servers may have been restored to a state from before it was created.
func (o Owners) Of(dir string) Owner {
	for ; dir != path.Dir(dir); dir = path.Dir(dir) {
		if owner, ok := o[dir]; ok {
			return owner
		}
	}
	return Owner{Kind: api.DiskVolumes}
}
