package state

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

func volumeKey(r *api.VolumeRecord) string { return r.Key().String() + "/" + string(r.ID) }

// Volumes returns the records of the volumes of an app, by service and slot. Of those for the same slot, the oldest
// comes first: new copies go to its node.
func (v *View) Volumes(app api.AppName) []*api.VolumeRecord {
	if v.older().volumesHaveNoRecords() {
		return v.DerivedVolumes(app)
	}
	return slices.SortedStableFunc(table.Values(v.volumes, string(app)+"/"), volumeOrder)
}

// VolumesOf is Volumes for one service.
func (v *View) VolumesOf(k api.ServiceKey) []*api.VolumeRecord {
	if v.older().volumesHaveNoRecords() {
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
	return slices.SortedStableFunc(table.Values(v.volumes, k.String()+"/"), volumeOrder)
}

// Restores iterates over the records with a restore in progress.
func (v *View) Restores() iter.Seq[*api.VolumeRecord] {
	return table.Joined(v.restoresOpen, "", v.volumes)
}

// ByID returns some records by their IDs.
func ByID(records iter.Seq[*api.VolumeRecord]) map[api.VolumeID]*api.VolumeRecord {
	all := map[api.VolumeID]*api.VolumeRecord{}
	for r := range records {
		all[r.ID] = r
	}
	return all
}

// SameApp reports whether two versions of a record have the same app, which they do not after a rename.
func SameApp(a, b *api.VolumeRecord) bool { return a.App == b.App }

// saveVolume stores a record.
func (c *change) saveVolume(r api.VolumeRecord) {
	c.older().explainVolume(&r)
	key := volumeKey(&r)
	put(c, &c.volumes, key, &r)
	set(c, &c.restoresOpen, r.Restoring(), key, key)
	set(c, &c.volumesBusy, r.BackingUp() != nil || r.RestoringFiles() || r.Moving(), key, key)
	if r.Replication != nil {
		mark(&c.changes.Endpoints, r.Key()) // of its readers
	}
	unsettled, _ := Unsettled(&r)
	set(c, &c.unsettled, unsettled != "", key, key)
	set(c, &c.passwords, r.Password != nil, key, key)
	c.markUsers(&r)
}

// markUsers marks the services that have the volumes of a record as changed.
func (c *change) markUsers(r *api.VolumeRecord) {
	c.changes.MarkService(r.Key())
	for _, k := range c.wantedOn(r) {
		c.changes.MarkService(k)
	}
}

// eraseVolume removes a record.
func (c *change) eraseVolume(r *api.VolumeRecord) {
	drop(c, &c.volumes, volumeKey(r))
	drop(c, &c.restoresOpen, volumeKey(r))
	drop(c, &c.volumesBusy, volumeKey(r))
	drop(c, &c.unsettled, volumeKey(r))
	drop(c, &c.passwords, volumeKey(r))
	c.changes.MarkService(r.Key())
}

// volumeSlot returns the slot of the record that has the volumes of a process.
func volumeSlot(spec *api.ServiceSpec, slot int) int {
	if spec.Stateful() {
		return max(1, slot)
	}
	return 1
}

// GenerationOf returns the generation of volumes that a process uses, and its record. If there is none on the node of
// the process yet, it is another one with the same directory. The record is nil if there is no such generation either.
func (v *View) GenerationOf(p *api.Process, spec *api.ServiceSpec) (record *api.VolumeRecord, found api.Generation) {
	for r := range table.Values(v.volumes, spec.HomeIn(p.App).String()+"/") {
		if r.Slot != volumeSlot(spec, p.Slot) {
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
		ID: api.VolumeID("V" + strings.ToUpper(strings.TrimPrefix(string(p.ID), "p"))), App: p.App, Service: spec.Home(),
		Slot: volumeSlot(spec, p.Slot), Resource: spec.Database(), Bucket: spec.Resource == api.TypeBucket,
		PerNode: spec.Agent, Generations: 1,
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
				volumeSlot(then, p.Slot) == r.Slot {
				r.Current.Used = withVolumes(r.Current.Used, then, r.Slot)
			}
		}
		all = append(all, &r)
	}
	return all
}

// withVolumes returns a sorted list of volumes with those that a copy has. It does not change the list.
func withVolumes(list []string, spec *api.ServiceSpec, slot int) []string {
	return union(list, KeptVolumes(spec, slot))
}

// Directory is a directory that a node must remove, relative to that of all its volumes.
type Directory struct {
	Node api.NodeID
	Path string
	// Since is RunSpec.PurgeSince; zero if the directory goes in any case.
	Since time.Time
}

// Directories returns where the data of records are, with all their generations.
func Directories(records []*api.VolumeRecord) (all []Directory) {
	for _, r := range records {
		for _, g := range r.All() {
			all = append(all, Directory{Node: g.Node, Path: g.Directory + "/" + string(r.Service)})
		}
	}
	return all
}

// OwnDirectories returns what belongs to one generation alone. The first generations of copies with their own volumes
// are in the same directory.
func (v *View) OwnDirectories(r *api.VolumeRecord, g api.Generation) (own []Directory) {
	whole, since := g.Directory+"/"+string(r.Service), g.Rank()
	if since.IsZero() {
		since = g.Created
	}
	for _, name := range g.Used {
		if g.Number == 1 && strings.Contains(name, "@") {
			own = append(own, Directory{g.Node, whole + "/" + name, since})
		}
	}
	shared := slices.ContainsFunc(v.VolumesOf(r.Key()), func(other *api.VolumeRecord) bool {
		return other.ID != r.ID &&
			slices.Contains(Directories([]*api.VolumeRecord{other}), Directory{Node: g.Node, Path: whole})
	})
	if len(own) > 0 || shared {
		return own
	}
	return []Directory{{g.Node, whole, since}}
}

// adoptVolumes gives the volumes of an app their records, where they are.
func (c *change) adoptVolumes(app api.AppName) {
	for _, r := range c.DerivedVolumes(app) {
		c.saveVolume(*r)
	}
}

// volumeSpec returns the spec of a process that uses the volumes of its service. The separate databases that try and
// restore backups do not, and neither do one-offs of a resource.
func (c *change) volumeSpec(p *api.Process) (*api.ServiceSpec, bool) {
	if c.older().volumesHaveNoRecords() {
		return nil, false
	}
	spec, ok := c.Spec(p.Release, p.Service)
	return spec, ok && UsesVolumes(p, spec)
}

// UsesVolumes reports whether a process runs on the volumes that its service has in use.
func UsesVolumes(p *api.Process, spec *api.ServiceSpec) bool {
	return spec.LendsVolumes() || p.Kind == api.KindService && keepsVolumes(spec)
}

// placeOnVolumes gives a process that gets its node the generation in use there. It returns a reason if the data are
// elsewhere: they were replaced after the plan was made.
func (c *change) placeOnVolumes(p *api.Process) (reason string) {
	if p.Run != nil && p.Run.Restore != "" {
		return c.placeRestore(p)
	}
	spec, ok := c.volumeSpec(p)
	if !ok {
		return ""
	}
	free := int32(0)
	for _, r := range c.VolumesOf(spec.HomeIn(p.App)) {
		switch {
		case r.Slot != volumeSlot(spec, p.Slot):
		case r.Current.Node == p.Node && r.Paused() != "":
			return r.Paused()
		case r.Current.Node == p.Node:
			p.Generation = r.Current.Number
			return c.placePrimary(r, p)
		case r.Current.Node == "":
			free = r.Current.Number
			c.placePrimary(r, p) // no standby takes over from an empty volume
		case !spec.Agent:
			reason = "its volume is on node " + r.Current.NodeName
		}
	}
	p.Generation = free
	if free != 0 || reason == "" {
		return c.placedApart(p, spec)
	}
	return reason
}

// noteVolumes records what the new status of a process says about its volumes.
func (c *change) noteVolumes(before *api.ProcessStatus, p *api.Process) {
	o := &p.Observed
	healthy := o.Health == api.HealthHealthy || !o.Healthy.IsZero()
	progressed := !o.Started.IsZero() && (before.Started.IsZero() || healthy && before.Health != o.Health)
	missing := o.State == api.StateFailed && o.Started.IsZero() && o.NoVolume
	if !progressed && !missing {
		return
	}
	spec, ok := c.volumeSpec(p)
	if !ok {
		return
	}
	r, ok := c.recordFor(p, spec)
	switch g := &r.Current; {
	case !ok, missing && (len(g.Used) == 0 || !g.Missing.IsZero()):
		return
	case missing:
		g.Missing = c.at
		c.event("volume.missing", r.App, r.Name(), "its data is not on node "+g.NodeName+", so it does not start")
	default:
		if !g.Missing.IsZero() {
			c.event("volume.found", r.App, r.Name(), "on node "+g.NodeName)
		}
		g.Missing, r.PerNode = time.Time{}, spec.Agent
		if before.Started.IsZero() && !c.older().takenStraysStay() {
			c.forgetTakenStrays(p, spec, g.Used)
		}
		if healthy || spec.Database() == "" {
			g.Used, r.Shared = withVolumes(g.Used, spec, r.Slot), union(r.Shared, spec.SharedVolumes())
		}
		if healthy && p.Kind == api.KindService {
			c.noteResumed(&r)
		}
	}
	c.saveVolume(r)
}

// recordFor returns a copy of the record whose generation in use is that of a process, or a new record. It returns
// false if the generation of the process has been replaced.
func (c *change) recordFor(p *api.Process, spec *api.ServiceSpec) (api.VolumeRecord, bool) {
	r, g := c.GenerationOf(p, spec)
	switch {
	case r != nil && (g.Node == p.Node || g.Node == ""):
		found := *r
		found.Current.Node, found.Current.NodeName = p.Node, c.NodeName(p.Node)
		return found, g.Number == r.Current.Number
	case r == nil && p.Generation > 1, p.Desired != api.DesiredRun && c.replaced(p, spec):
		return api.VolumeRecord{}, false
	}
	first := c.NewVolume(p, spec)
	if r != nil { // copies that were placed together can be on several nodes
		first.Current.Number, first.Current.Directory, first.Generations = g.Number, g.Directory, g.Number
		first.Current.Since, first.Current.Order = g.Since, g.Order
	}
	return first, true
}

// replaced reports whether the slot of a process has a newer generation than the process.
func (c *change) replaced(p *api.Process, spec *api.ServiceSpec) bool {
	return slices.ContainsFunc(c.VolumesOf(spec.HomeIn(p.App)), func(r *api.VolumeRecord) bool {
		return r.Slot == volumeSlot(spec, p.Slot) && r.Current.Number > max(1, p.Generation)
	})
}

// leaveVolumes records that a node with volumes is removed. Services wait until somebody restores their data or gives
// them up, except those that have other volumes on each node.
func (c *change) leaveVolumes(n *api.Node) {
	if c.older().volumesHaveNoRecords() {
		return
	}
	for _, r := range c.VolumesOn(n.ID) {
		if r.PerNode {
			c.vacate(r)
			continue
		}
		c.markUsers(r)
		c.event("volume.lost", r.App, r.Name(), fmt.Sprintf("its data was on node %s, which was removed", n.Name))
	}
}
