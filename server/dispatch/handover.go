package dispatch

import (
	"cmp"
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
)

// handover returns which files a process leaves to new volumes, or gets from earlier processes; nil for none. A copy
// learns what it leaves only when it is asked to stop, so a deployment does not change the assignments of running ones.
func handover(v *state.View, p *api.Process) *api.Handover {
	if p.Kind == api.KindBuild || p.Kind == api.KindPurge {
		return nil
	}
	spec, ok := v.Spec(p.Release, p.Service)
	if !ok || spec.Resource != "" {
		return nil
	}
	var h api.Handover
	if p.Desired != api.DesiredRun {
		h.Leave = leaves(v, p, spec)
	} else if p.Observed.Started.IsZero() {
		h.Take, h.TakeBack = takes(v, p, spec), takesBack(v, p)
	}
	if len(h.Leave)+len(h.Take)+len(h.TakeBack) == 0 {
		return nil
	}
	return &h
}

// leaves returns the paths at which the open deployment gives the successors of a copy a volume.
func leaves(v *state.View, p *api.Process, spec *api.ServiceSpec) (all []api.Leave) {
	app, ok := v.App(p.App)
	if !ok || p.Kind != api.KindService {
		return nil
	}
	d, ok := v.Deployment(app.Deployment)
	if !ok || d.Status.Ended() {
		return nil
	}
	release := d.Release
	if d.Status == api.DeployRollingBack && p.Release == d.Release {
		release = d.Previous
	}
	heir, ok := v.HeirIn(release, spec)
	if !ok {
		return nil
	}
	for _, volume := range heir.Gains(spec) {
		node := v.HeirNode(state.Donor{Process: p, Volume: volume, Heir: heir}, release)
		all = append(all, api.Leave{Path: volume.Path, Elsewhere: node != p.Node})
	}
	return all
}

// takes returns the files on the node of a process that belong in its volumes.
func takes(v *state.View, p *api.Process, spec *api.ServiceSpec) (all []api.OldFiles) {
	if !spec.LendsVolumes() {
		return nil
	}
	slot := cmp.Or(p.Slot, api.LentSlot)
	for _, d := range v.Donors(p.Release, spec.Home()) {
		dir := d.Volume.Directory(d.Slot)
		mounts := slices.ContainsFunc(spec.Volumes, func(own api.Volume) bool { return own.Directory(slot) == dir })
		if mounts && d.Node == p.Node && !d.Observed.Healthy.IsZero() {
			all = append(all, api.OldFiles{Process: d.ID, Service: d.Service, Path: d.Volume.Path, Volume: dir,
				Sub: d.Volume.Sub, Running: d.Running()})
		}
	}
	return all
}

// takesBack returns the files of one copy on the node of a process, if the process replaces it after a failed
// deployment. The copy of the same slot is preferred.
func takesBack(v *state.View, p *api.Process) (all []api.OldFiles) {
	if p.Kind != api.KindService {
		return nil
	}
	donors := slices.DeleteFunc(v.Returned(p.Key(), p.Release), func(d state.Donor) bool { return d.Node != p.Node })
	chosen := max(0, slices.IndexFunc(donors, func(d state.Donor) bool { return d.Slot == p.Slot }))
	for _, d := range donors {
		if d.ID == donors[chosen].ID {
			all = append(all, api.OldFiles{Process: d.ID, Service: d.Service, Path: d.Volume.Path})
		}
	}
	return all
}
