package rollout

import (
	"slices"
	"time"

	"slipway/api"
)

// deadline returns until when a deployment whose last progress was at a time may go on without more, and the limit
// that this follows from. Of the services that it is working on, the most patient one counts.
func (p *pass) deadline(release api.ReleaseID, progress time.Time) (at time.Time, limit time.Duration) {
	r, ok := p.v.Release(release)
	if ok && slices.ContainsFunc(r.Services, func(s api.ServiceSpec) bool { return s.ProgressDeadline > 0 }) {
		for i := range r.Services {
			if own, its := p.serviceDeadline(release, &r.Services[i], progress); own.After(at) {
				at, limit = own, its
			}
		}
	}
	if at.IsZero() {
		return p.in.Since(progress).Add(progressDeadline), progressDeadline
	}
	return at, limit
}

// serviceDeadline is deadline for one service; zero if that has its copies, or waits for others. The time for which a
// new copy is watched does not count towards its own limit.
func (p *pass) serviceDeadline(
	release api.ReleaseID, spec *api.ServiceSpec, since time.Time,
) (at time.Time, limit time.Duration) {
	svc, ok := p.v.Service(api.ServiceKey{App: p.app.Name, Service: spec.Name})
	if !ok {
		return at, 0
	}
	of := p.sourceRelease(spec.Name, release)
	switch {
	case p.tally(svc, of).ready >= p.scale(svc, spec) || p.awaits(svc, spec, release, of):
		return at, 0
	case spec.ProgressDeadline == 0:
		return p.in.Since(since).Add(progressDeadline), progressDeadline
	}
	return p.in.Since(since).Add(spec.ProgressDeadline + spec.Watched()), spec.ProgressDeadline
}
