package rollout

import (
	"slices"

	"slipway/api"
	"slipway/server/steps"
	"slipway/server/steps/stops"
)

// side is the part of a service that want looks at, while it has copies of two releases on purpose. The zero value is
// the whole service. Other services are always whole.
type side struct {
	service api.ServiceName
	// fresh is the new release, as far as the service is concerned. With old, the side is everything else.
	fresh api.ReleaseID
	old   bool
	// count is how many copies the side has in the end.
	count int
}

// hides reports whether the copies of a service in a release belong to the other side.
func (s side) hides(service api.ServiceName, release api.ReleaseID) bool {
	return service == s.service && (release == s.fresh) == s.old
}

// next returns what should be alive of a service on its way to a release, as want does. While clients move share by
// share, their service has copies of both releases. What else the release changes waits for the last share, so that a
// bad release reaches no other clients. Services that the old release does not have start at once.
func (p *pass) next(svc *api.Service, release api.ReleaseID) ([]api.Want, bool) {
	name := svc.Key.Service
	spec, runs := p.v.Spec(release, name)
	before, ran := p.v.Spec(p.canaryFrom, name)
	if p.canaryFrom == "" || !ran || before.Resource != "" {
		return p.want(svc, release)
	}
	at := slices.IndexFunc(p.canaries, func(s api.CanaryStep) bool { return s.Service == name })
	switch {
	case at >= 0 && runs && !before.Singleton && p.open(&p.canaries[at], release):
		return p.both(svc, spec, release, p.canaries[at].Step), false
	case at >= 0:
		return p.want(svc, release)
	}
	want, _ := p.want(svc, p.canaryFrom)
	return want, false
}

// open reports whether the clients of a service still move share by share.
func (p *pass) open(at *api.CanaryStep, release api.ReleaseID) bool {
	spec, ok := p.v.Spec(release, at.Service)
	return ok && spec.Canary != nil && at.Step < len(spec.Canary.Shares)
}

// both returns the copies of both releases that a service needs for a share of its clients. The old copies stay, unless
// the new ones find no room.
func (p *pass) both(svc *api.Service, spec *api.ServiceSpec, release api.ReleaseID, step int) []api.Want {
	fresh := p.sourceRelease(svc.Key.Service, release)
	if fresh == p.sourceRelease(svc.Key.Service, p.canaryFrom) || p.awaits(svc, spec, release, fresh) {
		want, _ := p.want(svc, p.canaryFrom)
		return want
	}
	count := steps.CanaryCopies(p.scale(svc, spec), spec.Canary.Shares[step])
	defer func() { p.side = side{} }()
	p.side = side{service: spec.Name, fresh: fresh, count: count}
	want, done := p.want(svc, release)
	before, _ := p.v.Spec(p.canaryFrom, svc.Key.Service)
	n := p.scale(svc, before)
	missing := stops.AllowanceOf(svc.AsUsed(before), n).Missing
	switch {
	case done:
	case svc.Waiting != "":
		n -= min(missing, p.tally(svc, fresh).ready+1)
	default: // an old copy that made room must not take it again before the new ones are ready
		n = min(n, max(n-missing, oldWanted(svc, fresh)))
	}
	p.side = side{service: spec.Name, fresh: fresh, old: true, count: n}
	old, _ := p.want(svc, p.canaryFrom)
	// A side that waits for something returns all that is wanted now, also of the other side.
	want = slices.DeleteFunc(slices.Clone(want), func(w api.Want) bool { return w.Release != fresh })
	for _, w := range old {
		if w.Release != fresh {
			want = append(want, w)
		}
	}
	return want
}

// oldWanted returns how many copies of other releases are wanted.
func oldWanted(svc *api.Service, fresh api.ReleaseID) (n int) {
	for _, w := range svc.Want {
		if w.Release != fresh {
			n += w.Count
		}
	}
	return n
}

// watchCanaries prepares the pass for the canaries of a deployment, and returns why the new release is worse, if it is.
func (p *pass) watchCanaries(d *api.Deployment) *api.Failure {
	for i := range d.Canaries.All() {
		at := &d.Canaries.All()[i]
		if at.Worse != "" {
			return &api.Failure{Service: at.Service, Reason: at.Worse}
		}
		if p.open(at, d.Release) {
			p.canaries, p.canaryFrom = d.Canaries.All(), d.Previous
			p.holds = p.holds || !at.Since.IsZero()
		}
	}
	return nil
}

// canaryResults returns what was measured of a service.
func canaryResults(d *api.Deployment, service api.ServiceName) []api.CanaryResult {
	for _, at := range d.Canaries.All() {
		if at.Service == service {
			return at.Results
		}
	}
	return nil
}
