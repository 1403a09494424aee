package rollout

import (
	"fmt"

	"slipway/api"
	"slipway/server/steps"
)

// serviceRelease is a service in a release.
type serviceRelease struct {
	service api.ServiceName
	release api.ReleaseID
}

// sourceRelease returns the release whose copies a service uses in a release. That is the same one, unless copies of
// another one are wanted already and the release changes nothing for them: then these are kept. Want records which
// release they are from, so this works across any number of releases, and also when a deployment rolls back. After a
// requested restart, the new copies are from the release itself.
func (p *pass) sourceRelease(service api.ServiceName, release api.ReleaseID) api.ReleaseID {
	at := serviceRelease{service, release}
	if of, known := p.sourceReleases[at]; known {
		return of
	}
	of := release
	if svc, ok := p.v.Service(api.ServiceKey{App: p.app.Name, Service: service}); ok {
		for _, w := range svc.Want {
			if p.v.SameProcesses(w.Release, release, service) && (w.Release == release || !p.outdated(svc, w.Release)) {
				of = w.Release
				break
			}
		}
	}
	if p.sourceReleases == nil {
		p.sourceReleases = map[serviceRelease]api.ReleaseID{}
	}
	p.sourceReleases[at] = of
	return of
}

// outdated reports whether all running copies of a release are from before a requested restart.
func (p *pass) outdated(svc *api.Service, release api.ReleaseID) bool {
	if svc.RestartAt.IsZero() {
		return false
	}
	runs := false
	for q := range p.v.LiveOf(svc.Key) {
		if q.Kind != api.KindService || q.Release != release || q.Desired != api.DesiredRun {
			continue
		}
		if !q.Created.Before(svc.RestartAt) {
			return false
		}
		runs = true
	}
	return runs
}

// uses reports whether a release uses a copy.
func (p *pass) uses(release api.ReleaseID, q *api.Process) bool {
	return q.Kind == api.KindService && q.Release == p.sourceRelease(q.Service, release)
}

// keptFailure returns why a copy that the deployment keeps has failed, or nil. The new release is not the cause
// of its problems, but a successful deployment says that every copy is ready. So it has as long to recover as a new
// copy has to become healthy.
func (p *pass) keptFailure(d *api.Deployment, q *api.Process) *api.Failure {
	o := q.Observed
	spec, ok := p.v.Spec(q.Release, q.Service)
	if !ok || q.Ready || q.Desired != api.DesiredRun || o.State != api.StateRunning || o.Health == api.HealthHealthy {
		return nil
	}
	heard, judged := p.judged(q)
	if !judged {
		return nil
	}
	deadline := p.in.Since(d.Created, q.ReadyAt, o.Started, heard).Add(spec.VerdictWithin())
	if p.in.Now.Before(deadline) {
		p.wake = steps.Sooner(p.wake, deadline)
		return nil
	}
	return newFailure(q,
		fmt.Sprintf("%s, which release %s does not change, is not healthy: %s; start it anew with: slipway restart %s -a %s",
			q.Service, d.Release, o.Message, q.Service, q.App))
}
