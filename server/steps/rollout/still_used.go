package rollout

import "slipway/api"

// stillUsed reports whether a service is a resource that a release has removed, but that a job, a one-off, a timer
// or a leaving copy of an earlier release may still use. A job counts until it has ended, also while none of its tasks
// runs. Links are not checked, because a process can reach a resource by its host name or through a pooler.
//
// The deployment does not wait for this work. A job can take days, and it can wait for a restore that waits for the
// deployment.
func (p *pass) stillUsed(service api.ServiceName, release api.ReleaseID) bool {
	if _, stays := p.v.Spec(release, service); stays {
		return false
	}
	for j := range p.v.JobsOpen() {
		if j.App == p.app.Name && p.isResource(j.Release, service) {
			return true
		}
	}
	for q := range p.v.ProcessesOfApp(p.app.Name) {
		works := q.Leaving() || q.Live() && (q.Kind == api.KindRun || q.Kind == api.KindTimer)
		if works && p.isResource(q.Release, service) && !p.isResource(q.Release, q.Service) {
			return true
		}
	}
	return false
}

func (p *pass) isResource(release api.ReleaseID, service api.ServiceName) bool {
	spec, ok := p.v.Spec(release, service)
	return ok && spec.Resource != ""
}
