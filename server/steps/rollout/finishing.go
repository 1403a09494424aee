package rollout

import (
	"slices"
	"time"

	"slipway/api"
	"slipway/server/steps"
)

// A release is live when its copies serve and the old ones were told to stop. Those finish in the background.

// exitWait is how long a deployment still waits for a copy that was told to stop. Most exit at once, and then the
// receipt includes what their nodes found, and nobody needs to be told that they remain.
const exitWait = time.Second

// settled reports whether a deployment has no other copies to wait for than those that its release uses.
func (p *pass) settled(release api.ReleaseID) bool {
	for q := range p.v.ProcessesOfApp(p.app.Name) {
		if q.Live() && q.Kind == api.KindService && !p.uses(release, q) && !p.stillUsed(q.Service, release) &&
			(!p.finishesInBackground(q) || p.stopsApp(release)) {
			return false
		}
	}
	return true
}

// gone reports whether a rollback has no copy of the failed release to wait for, except those that other uses too.
func (p *pass) gone(release, other api.ReleaseID) bool {
	for q := range p.v.ProcessesOfApp(p.app.Name) {
		if q.Live() && q.Kind == api.KindService && q.Release == release && !p.uses(other, q) &&
			!p.stillUsed(q.Service, other) && !p.finishesInBackground(q) {
			return false
		}
	}
	return true
}

// finishesInBackground reports whether a copy may outlast its deployment. That of a resource may not, because its data
// is free for other operations from then on.
func (p *pass) finishesInBackground(q *api.Process) bool {
	if !q.Finishing() || p.isResource(q.Release, q.Service) {
		return false
	}
	if at := p.in.Past(q.DrainedAt).Add(exitWait); p.in.Now.Before(at) {
		p.wake = steps.Sooner(p.wake, at)
		return false
	}
	return true
}

// stopsApp reports whether a release runs none of the app's code. Whoever deploys it needs that code to be gone.
func (p *pass) stopsApp(release api.ReleaseID) bool {
	r, ok := p.v.Release(release)
	return ok && (r.Stopped || !slices.ContainsFunc(r.Services, func(s api.ServiceSpec) bool {
		return s.Resource == "" && (s.Scale.Max > 0 || steps.Wanted(p.v, p.app.Name, &s).Count > 0)
	}))
}

// oldCopiesDue returns until when a deployment without progress may be waiting for leaving copies, which have its
// volume, its port or its room; zero if there are none. That is no excuse for a new copy which does not get ready
// within the limit.
func (p *pass) oldCopiesDue(d *api.Deployment, limit time.Duration) (due time.Time) {
	for q := range p.v.ProcessesOfApp(p.app.Name) {
		if q.Leaving() && !q.FailsLiveness() {
			due = steps.Later(due, p.v.EndsBy(q).Add(limit))
		}
	}
	if due.IsZero() {
		return due
	}
	for _, q := range p.unready(d.Release) {
		if q.Live() && q.Desired == api.DesiredRun {
			due = steps.Sooner(due, p.in.Since(q.Created).Add(limit))
		}
	}
	return due
}

// wasStopped reports whether a copy has ended because the rack no longer needed it.
func wasStopped(q *api.Process) bool {
	return q.Kind == api.KindService && !q.Live() && q.Desired != api.DesiredRun && !q.Failed()
}
