package state

import (
	"fmt"
	"slices"

	"slipway/api"
)

// A service with a copy on every node has one record for each node. Its backups are restored on that node only.

// BacksUp reports whether the rack takes scheduled backups of a record, whose service has a spec.
func (v *View) BacksUp(r *api.VolumeRecord, spec *api.ServiceSpec) bool {
	if r.PerNode {
		return spec.Agent && spec.Backups >= 0 && !v.older().perNodeVolumesLackBackups()
	}
	return spec.Pinned() && spec.Backups >= 0
}

// PerNodeAway reports whether a record belongs to one node, and that node is not ready or was removed.
func (v *View) PerNodeAway(r *api.VolumeRecord) bool {
	n, known := v.Node(r.Current.Node)
	return r.PerNode && (!known || n.Status != api.NodeReady)
}

// DataToBackUp returns the parts of a backup of an app: DataOf, and the per-node volumes of the nodes that are ready.
// A backup for a clone leaves those out, because the clone's copies may run on other nodes.
func (v *View) DataToBackUp(a *api.App, clone api.AppName) ([]*api.ServiceSpec, []*api.VolumeRecord) {
	databases, volumes := v.DataOf(a)
	if clone != "" || v.older().perNodeVolumesLackBackups() {
		return databases, volumes
	}
	for _, r := range v.Volumes(a.Name) {
		spec, ok := v.Spec(a.Release, r.Service)
		if ok && spec.Agent && keepsVolumes(spec) && r.PerNode && len(r.Current.Used) > 0 && !v.PerNodeAway(r) {
			volumes = append(volumes, r)
		}
	}
	return databases, volumes
}

// takesRestores reports whether backups can be restored into the volumes of a service.
func (v *View) takesRestores(spec *api.ServiceSpec) bool {
	return spec.Pinned() || keepsVolumes(spec) && !v.older().perNodeVolumesLackBackups()
}

// noPerNodeRestore returns why a per-node service of an app cannot get a backup of a record; nil if it can.
func (v *View) noPerNodeRestore(from *api.VolumeRecord, into api.AppName) *api.Error {
	switch {
	case from.App != into:
		return api.Errorf(api.CodeConflict, "service %s of app %s runs on every node, and takes only its own backups; "+
			"restore into an app in which it does not have agent: true", from.Service, into)
	case from.Current.Node == "":
		return api.Errorf(api.CodeConflict, "the node of volume %s was removed, so nothing was restored; add a node, "+
			"which takes over the volume, or restore into another app with --from", from.ID)
	case v.PerNodeAway(from):
		return api.Errorf(api.CodeConflict, "volume %s belongs to node %s, which is not ready, "+
			"so nothing was restored; see: slipway nodes", from.ID, from.Current.NodeName)
	}
	return nil
}

// isVacant reports whether a part of an app's backup is of a per-node volume that has no node now.
func (v *View) isVacant(app api.AppName, part *api.BackupPart) bool {
	r, ok := v.Volume(app, part.Volume)
	return ok && r.PerNode && r.Current.Node == ""
}

// vacate ends a per-node record whose node is removed. If it has backups, it stays without a node or data. The next
// node on which the service starts for the first time then takes it over, so a replacement machine gets the backups.
func (c *change) vacate(known *api.VolumeRecord) {
	a, ok := c.App(known.App)
	if !ok || len(known.Backups) == 0 {
		c.eraseVolume(known)
		return
	}
	r, _ := c.volume(known.App, known.ID) // it exists
	why := fmt.Sprintf("node %s was removed", r.Current.NodeName)
	if r.Restoring() {
		c.failRestore(&r, why)
	}
	c.interruptFiles(&r, why)
	if !slices.ContainsFunc(r.Backups, func(b api.VolumeBackup) bool { return b.Status.Kept() }) {
		c.eraseVolume(&r)
		return
	}
	r.Current, r.Older = api.Generation{Number: 1, Directory: VolumeDir(a), Created: c.at}, nil
	c.saveVolume(r)
}
