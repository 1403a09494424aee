package state

import (
	"slices"

	"slipway/api"
)

// Many programs migrate their files when they start, and the version before cannot read these any more. So a deployment
// begins with a backup of the volumes that it gives to another image.

// VolumesAtRisk returns the records with data that a deployment lets another image write to, without those whose
// backups its release switches off.
func (v *View) VolumesAtRisk(d *api.Deployment) (all []*api.VolumeRecord) {
	before, ran := v.Release(d.Previous)
	next, ok := v.Release(d.Release)
	if !ran || !ok {
		return nil
	}
	for _, r := range v.Volumes(d.App) {
		if r.Resource != "" || r.PerNode || len(r.Current.Used) == 0 || v.LossOf(r) != nil && v.Unwanted(r) {
			continue
		}
		changes, backedUp := false, false
		for i := range next.Services {
			if spec := &next.Services[i]; spec.Home() == r.Service && spec.Pinned() {
				changes = changes || writesVolumes(spec) && !v.sameWriter(before, next, spec)
				backedUp = backedUp || spec.Backups >= 0
			}
		}
		if changes && backedUp {
			all = append(all, r)
		}
	}
	return all
}

func writesVolumes(spec *api.ServiceSpec) bool {
	return slices.ContainsFunc(spec.Volumes, func(v api.Volume) bool { return v.Kept() && !v.ReadOnly })
}

// sameWriter reports whether a service of the next release has written to its volumes before, with the same image. With
// another manifest, the command may be another program in that image. Commands are sealed together with the variables,
// so a change of either counts then.
func (v *View) sameWriter(before, next *api.Release, spec *api.ServiceSpec) bool {
	old, ok := v.Spec(before.ID, spec.Name)
	return ok && old.Home() == spec.Home() && writesVolumes(old) && v.sameImage(before, next, spec.Name) &&
		(before.Manifest == next.Manifest || before.ServiceDigests[spec.Name] == next.ServiceDigests[spec.Name])
}

// servesActive reports whether the active release is ready on the volumes of a record.
func (v *View) servesActive(r *api.VolumeRecord) bool {
	a, ok := v.App(r.App)
	return ok && v.Serves(r, func(p *api.Process) bool {
		return p.Ready && v.SameProcesses(p.Release, a.Release, p.Service)
	})
}

// WayBack returns the backup with the volumes of a record as the active release had them, before a deployment that has
// not succeeded; nil if there is none, or if they were restored since. If several deployments followed each other while
// the active release did not come back, it is that of the first.
func (v *View) WayBack(r *api.VolumeRecord) (found *api.VolumeBackup) {
	a, ok := v.App(r.App)
	if !ok {
		return nil
	}
	for i := range r.Backups {
		b := &r.Backups[i]
		if b.Deployment == "" || !b.Status.Kept() {
			continue
		}
		d, known := v.Deployment(b.Deployment)
		switch {
		case !known || d.Previous != a.Release || d.Status == api.DeploySucceeded || restoredSince(r, b):
			return found
		case found != nil && found.Deployment == b.Deployment:
			continue // an earlier try
		case found != nil && !d.Stranded && d.Status != api.DeploySuperseded:
			continue // it has gone back, or never began
		case !b.Down:
			return b
		}
		found = b
	}
	return found
}

// restoredSince reports whether all volumes of a record were restored after one of its backups began.
func restoredSince(r *api.VolumeRecord, b *api.VolumeBackup) bool {
	last := r.Restore
	return last != nil && last.Status == api.RestoreDone && last.Files != nil && last.Files.Path == "" &&
		last.Ended.After(b.Created)
}
