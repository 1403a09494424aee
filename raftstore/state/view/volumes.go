package view

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/table"
)

// FormatVolumes is the first format in which volumes have records. Before it, processes tell where volumes are.
const FormatVolumes = 12

func volumeKey(r *api.VolumeRecord) string { return r.Key().String() + "/" + string(r.ID) }

// Volumes returns the records of the volumes of an app, by service and slot. Of those for the same slot, the oldest
// comes first: new copies go to its node. Before FormatVolumes, they are derived from the processes.
func (v *View) Volumes(app api.AppName) []*api.VolumeRecord {
	if v.format < FormatVolumes {
		return v.DerivedVolumes(app)
	}
	return slices.SortedStableFunc(v.volumes.Values(string(app)+"/"), volumeOrder)
}

// VolumesOf is Volumes for one service.
func (v *View) VolumesOf(k api.ServiceKey) []*api.VolumeRecord {
	if v.format < FormatVolumes {
		return slices.DeleteFunc(v.DerivedVolumes(k.App), func(r *api.VolumeRecord) bool { return r.Service != k.Service })
	}
	return v.RecordedVolumes(k)
}

func volumeOrder(a, b *api.VolumeRecord) int {
	return cmp.Or(cmp.Compare(a.Service, b.Service), cmp.Compare(a.Slot, b.Slot),
		a.Current.Created.Compare(b.Current.Created))
}

// Volume returns a record by its ID.
func (v *View) Volume(app api.AppName, id api.VolumeID) (*api.VolumeRecord, bool) {
	for _, r := range v.Volumes(app) {
		if r.ID == id {
			return r, true
		}
	}
	return nil, false
}

// VolumesOn returns the records whose generation in use is on a node.
func (v *View) VolumesOn(node api.NodeID) (on []*api.VolumeRecord) {
	for a := range v.Apps() {
		for _, r := range v.Volumes(a.Name) {
			if r.Current.Node == node {
				on = append(on, r)
			}
		}
	}
	return on
}

// RecordedVolumes is VolumesOf without what is derived from processes.
func (v *View) RecordedVolumes(k api.ServiceKey) []*api.VolumeRecord {
	return slices.SortedStableFunc(v.volumes.Values(k.String()+"/"), volumeOrder)
}

// Restores iterates over the records with a restore in progress.
func (v *View) Restores() iter.Seq[*api.VolumeRecord] {
	return table.Joined(v.restoresOpen, "", v.volumes)
}

// SaveVolume stores a record.
func (c *Change) SaveVolume(r api.VolumeRecord) {
	key := volumeKey(&r)
	put(c, &c.volumes, key, &r)
	set(c, &c.restoresOpen, r.Restoring(), key, key)
	c.Changes.MarkService(r.Key())
}

// EraseVolume removes a record.
func (c *Change) EraseVolume(r *api.VolumeRecord) {
	drop(c, &c.volumes, volumeKey(r))
	drop(c, &c.restoresOpen, volumeKey(r))
	c.Changes.MarkService(r.Key())
}

// VolumeSlot returns the slot of the record that has the volumes of a process.
func VolumeSlot(spec *api.ServiceSpec, slot int) int {
	if spec.Stateful() {
		return max(1, slot)
	}
	return 1
}

// GenerationOf returns the generation of volumes that a process uses, and its record. If there is none on the node of
// the process yet, it is another one with the same directory. The record is nil if there is no such generation either.
func (v *View) GenerationOf(p *api.Process, spec *api.ServiceSpec) (record *api.VolumeRecord, found api.Generation) {
	for r := range v.volumes.Values(p.Key().String() + "/") {
		if r.Slot != VolumeSlot(spec, p.Slot) {
			continue
		}
		for _, g := range append(r.All(), r.Current) { // All leaves out one without a node
			switch {
			case g.Number != max(1, p.Generation):
			case g.Node == p.Node:
				return r, g
			case record == nil || g.Node == "":
				record, found = r, g
			}
		}
	}
	return record, found
}

// NewVolume returns the record of the volumes that a process is the first to use.
func (v *View) NewVolume(p *api.Process, spec *api.ServiceSpec) api.VolumeRecord {
	r := api.VolumeRecord{
		ID: api.VolumeID("V" + strings.ToUpper(strings.TrimPrefix(string(p.ID), "p"))), App: p.App, Service: p.Service,
		Slot: VolumeSlot(spec, p.Slot), Resource: spec.Resource, PerNode: spec.Agent, Generations: 1,
		Current: api.Generation{Number: 1, Node: p.Node, NodeName: v.NodeName(p.Node), Created: p.Created},
	}
	if a, ok := v.App(p.App); ok {
		r.Current.Directory = VolumeDir(a)
	}
	return r
}

// NodeName returns the name of a node, also of one that was removed; its ID if the name is not known.
func (v *View) NodeName(id api.NodeID) string {
	if n, ok := v.Node(id); ok {
		return cmp.Or(n.Name, string(id))
	}
	if gone, ok := v.Removal(id); ok {
		return cmp.Or(gone.Name, string(id))
	}
	return string(id)
}

// DerivedVolumes returns a record for each of the VolumeProcesses of an app, in their order. All volumes that a copy
// has started on count as used: the processes that would show whether a database was ever ready may be gone.
func (v *View) DerivedVolumes(app api.AppName) (all []*api.VolumeRecord) {
	for _, keeper := range v.VolumeProcesses(app) {
		spec, _ := v.Spec(keeper.Release, keeper.Service)
		r := v.NewVolume(keeper, spec)
		for p := range v.ProcessesOf(keeper.Key()) {
			then, ok := v.Spec(p.Release, p.Service)
			if ok && p.Kind == api.KindService && p.Node == keeper.Node && !p.Observed.Started.IsZero() &&
				VolumeSlot(then, p.Slot) == r.Slot {
				r.Current.Used = WithVolumes(r.Current.Used, then, r.Slot)
			}
		}
		all = append(all, &r)
	}
	return all
}

// WithVolumes returns a sorted list of volumes with those that a copy has. It does not change the list.
func WithVolumes(list []string, spec *api.ServiceSpec, slot int) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(list, KeptVolumes(spec, slot)))))
}

// Directory is a directory that a node must remove, relative to that of all its volumes.
type Directory struct {
	Node api.NodeID
	Path string
}

// Directories returns where the data of records are, with all their generations.
func Directories(records []*api.VolumeRecord) (all []Directory) {
	for _, r := range records {
		for _, g := range r.All() {
			all = append(all, Directory{g.Node, g.Directory + "/" + string(r.Service)})
		}
	}
	return all
}

// OwnDirectories returns what belongs to one generation alone. The first generations of copies with their own volumes
// are in the same directory.
func (v *View) OwnDirectories(r *api.VolumeRecord, g api.Generation) (own []Directory) {
	whole := g.Directory + "/" + string(r.Service)
	for _, name := range g.Used {
		if g.Number == 1 && strings.Contains(name, "@") {
			own = append(own, Directory{g.Node, whole + "/" + name})
		}
	}
	shared := slices.ContainsFunc(v.VolumesOf(r.Key()), func(other *api.VolumeRecord) bool {
		return other.ID != r.ID && slices.Contains(Directories([]*api.VolumeRecord{other}), Directory{g.Node, whole})
	})
	if len(own) > 0 || shared {
		return own
	}
	return []Directory{{g.Node, whole}}
}
