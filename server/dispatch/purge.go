package dispatch

import (
	"strings"

	"slipway/api"
)

// purgeAssignment tells a node to remove a directory of volumes.
func purgeAssignment(p *api.Process) api.Assignment {
	dir, service, _ := strings.Cut(p.Run.Purge, "/")
	a := api.Assignment{
		Process: p.ID, App: api.AppName(dir), Service: api.ServiceName(service), Kind: p.Kind,
		Desired: p.Desired, Purge: true,
	}
	if !p.Run.PurgeSince.IsZero() {
		a.VolumeState = &api.VolumeState{Since: p.Run.PurgeSince}
	}
	return a
}
