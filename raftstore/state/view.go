package state

import (
	"slipway/api"
	"slipway/raftstore/state/view"
)

// What package view says about the state.
type (
	View         = view.View
	Assigned     = view.Assigned
	Changes      = view.Changes
	Rack         = view.Rack
	Token        = view.Token
	Authority    = view.Authority
	Holding      = view.Holding
	Registry     = view.Registry
	Host         = view.Host
	HostConflict = view.HostConflict
	DeletedApp   = view.DeletedApp
	Stamp        = view.Stamp
	Spans        = view.Spans
)

// Never is the due time of a timer that will not run again.
var Never = view.Never

// Everything returns the changes for a first pass.
func Everything() Changes { return view.Everything() }

// Endpoint is the address that a process adds to the name of its service; "" if it does not serve.
func Endpoint(p *api.Process) string { return view.Endpoint(p) }

// HostsOf lists the names that services ask for, in addition to the addresses of their app.
func HostsOf(services []api.ServiceSpec) []string { return view.HostsOf(services) }

// VolumeDir is the directory of an app's volumes on a node.
func VolumeDir(a *api.App) string { return view.VolumeDir(a) }

// KeptVolumes lists the directories of the volumes that outlive a copy of a service.
func KeptVolumes(spec *api.ServiceSpec, slot int) []string { return view.KeptVolumes(spec, slot) }

// Directories returns where the data of volumes are, with all their generations.
func Directories(records []*api.VolumeRecord) []view.Directory { return view.Directories(records) }
