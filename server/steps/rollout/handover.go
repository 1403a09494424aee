package rollout

import (
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// A new volume starts with the files of the copies that had none. All of these copies end before anything mounts the
// volume, so no write comes after the files have moved. They stop as late as possible: when a service or a hook waits
// for nothing else.

// vacate stops the copies whose files go into the volumes of a service. It reports whether all of them have ended.
func (p *pass) vacate(spec *api.ServiceSpec, release api.ReleaseID) (ended bool) {
	donors := steps.LiveDonors(p.v, release, spec)
	if slices.ContainsFunc(donors, func(d state.Donor) bool { return p.impaired[d.Node] != "" }) {
		return false // until the node recovers, or its copies are displaced
	}
	for _, d := range donors {
		p.stopForVolume(d.Process, "its files move into a new volume")
	}
	return len(donors) == 0
}

// vacateFor calls vacate for each service that is ready to start in a release.
func (p *pass) vacateFor(release api.ReleaseID) {
	r, ok := p.v.Release(release)
	if !ok {
		return
	}
	for i := range r.Services {
		spec := &r.Services[i]
		if spec.LendsVolumes() && !spec.Once && len(steps.LiveDonors(p.v, release, spec)) > 0 &&
			steps.Wanted(p.v, p.app.Name, spec).Count > 0 && !p.waits(spec, release) {
			p.vacate(spec, release)
		}
	}
}

// returning reports whether a service that rolls back must wait, because it gets its files back from a new volume that
// copies of the failed release still write to. It stops these copies.
func (p *pass) returning(svc *api.Service, release api.ReleaseID) (waits bool) {
	donors := p.v.Returned(svc.Key, release)
	if len(donors) == 0 {
		return false
	}
	heir := donors[0].Heir
	for q := range p.v.LiveOf(api.ServiceKey{App: p.app.Name, Service: heir.Name}) {
		switch its, _ := p.v.Spec(q.Release, q.Service); {
		case its != heir || q.Stranded():
		case q.Kind == api.KindService:
			p.stopForVolume(q, "the deployment goes back")
			waits = true
		case q.Run != nil && q.Run.Hook != "": // stopHooks has asked it to stop
			waits = true
		}
	}
	return waits
}

// stopForVolume stops a copy without waiting for a successor, and notes that no copy of its release is wanted any more.
func (p *pass) stopForVolume(q *api.Process, reason string) {
	if p.vacated == nil {
		p.vacated = map[serviceRelease]bool{}
	}
	p.vacated[serviceRelease{q.Service, q.Release}] = true
	stop := state.StopProcess{Process: q.ID, Cause: api.StopData, Reason: reason}
	if q.Desired == api.DesiredRun && !slices.Contains(p.stops, stop) {
		p.stops = append(p.stops, stop)
	}
}

// withoutVacated returns what is wanted of a service, without the releases whose copies make way for a volume.
func (p *pass) withoutVacated(service api.ServiceName, want []api.Want) []api.Want {
	if len(p.vacated) == 0 {
		return want
	}
	return slices.DeleteFunc(slices.Clone(want), func(w api.Want) bool {
		return p.vacated[serviceRelease{service, w.Release}]
	})
}
