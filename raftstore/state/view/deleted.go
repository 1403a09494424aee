package view

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"slipway/api"
)

// DeletedApp is a deleted app, with everything that is needed to restore it.
type DeletedApp struct {
	ID       string        `json:"id"`
	App      api.App       `json:"app"`
	Deleted  time.Time     `json:"deleted"`
	Releases []api.Release `json:"releases,omitempty"`
	Builds   []api.Build   `json:"builds,omitempty"`
	Services []api.Service `json:"services,omitempty"`
	// VolumeProcesses are ended processes that record where the volumes are, one for each service and node, if it
	// was deleted before FormatVolumes.
	VolumeProcesses []api.Process `json:"keepers,omitempty"`
	Backups         []api.Backup  `json:"backups,omitempty"`
	// Succeeded is set when another app has had the name since, and was deleted too.
	Succeeded bool `json:"succeeded,omitempty" since:"12"`
	// Volumes are the records of its volumes, if it was deleted in FormatVolumes or later.
	Volumes []*api.VolumeRecord `json:"volumes,omitempty"`
}

// Directories returns where the data of the app are.
func (d *DeletedApp) Directories() []Directory {
	all := Directories(d.Volumes)
	for _, p := range d.VolumeProcesses {
		all = append(all, Directory{p.Node, VolumeDir(&d.App) + "/" + string(p.Service)})
	}
	return all
}

// DeletedApps iterates over the deleted apps that can be restored, by ID.
func (v *View) DeletedApps() iter.Seq[*DeletedApp] { return v.deletedApps.Values("") }

// DeletedApp returns a deleted app by its ID.
func (v *View) DeletedApp(id string) (*DeletedApp, bool) { return v.deletedApps.Get(id) }

// DeletedAppsNamed iterates over the deleted apps that had a name.
func (v *View) DeletedAppsNamed(app api.AppName) iter.Seq[*DeletedApp] {
	return v.deletedApps.Values(string(app) + ".")
}

// VolumeDir is the directory of an app's volumes on a node.
func VolumeDir(a *api.App) string { return cmp.Or(a.Volumes, string(a.Name)) }

// PurgesVolumesOnDelete reports whether nodes remove the volumes of a deleted app with its processes.
func (v *View) PurgesVolumesOnDelete() bool { return v.format < FormatUndelete }

// VolumeProcesses returns the processes that record where an app has volumes: the oldest of a service on a node, or, if
// copies have their own volumes, the oldest of each slot on a node. From FormatVolumes on, only Volumes knows.
func (v *View) VolumeProcesses(app api.AppName) (keepers []*api.Process) {
	type place struct {
		service api.ServiceName
		node    api.NodeID
		slot    int
	}
	seen := map[place]bool{}
	all := slices.SortedStableFunc(v.ProcessesOfApp(app), func(a, b *api.Process) int {
		return a.Created.Compare(b.Created)
	})
	for _, p := range all {
		if p.Kind != api.KindService || p.Node == "" || p.Observed.Started.IsZero() {
			continue
		}
		spec, ok := v.Spec(p.Release, p.Service)
		if !ok || len(KeptVolumes(spec, p.Slot)) == 0 {
			continue
		}
		at := place{p.Service, p.Node, 0}
		if spec.Stateful() {
			at.slot = p.Slot
		}
		if !seen[at] {
			seen[at] = true
			keepers = append(keepers, p)
		}
	}
	return v.withBorrowers(keepers, all)
}

// formatLent is the first format in which a one-off, timer or hook can record where volumes are.
const formatLent = 12

// withBorrowers adds a process for each service whose volumes no copy has had, but a one-off, timer or hook: that of a
// first deployment that failed, for example.
func (v *View) withBorrowers(keepers, all []*api.Process) []*api.Process {
	for _, p := range all {
		if v.format < formatLent || p.Kind != api.KindRun && p.Kind != api.KindTimer || p.Observed.Started.IsZero() {
			continue
		}
		known := slices.ContainsFunc(keepers, func(k *api.Process) bool { return k.Service == p.Service })
		if spec, ok := v.Spec(p.Release, p.Service); ok && !known && spec.LendsVolumes() {
			keepers = append(keepers, p)
		}
	}
	return keepers
}

// KeptVolumes lists the directories of the volumes that outlive a copy of a service.
func KeptVolumes(spec *api.ServiceSpec, slot int) (names []string) {
	for _, v := range spec.Volumes {
		if v.Kept() {
			names = append(names, v.Directory(cmp.Or(slot, api.LentSlot)))
		}
	}
	return names
}
