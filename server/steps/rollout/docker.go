package rollout

import (
	"cmp"
	"slices"
	"time"

	"slipway/api"
	"slipway/server/steps"
)

// bears reports whether a deployment goes on although a copy has ended. Compose files count on that: a service exits
// until another one answers, and Docker starts it again. If nothing else is new, it has nothing to wait for.
func (p *pass) bears(d *api.Deployment, q *api.Process) bool {
	spec, ok := p.v.Spec(d.Release, q.Service)
	switch {
	case !ok || q.Observed.State != api.StateExited:
		return false
	case spec.MayEnd() && q.Observed.ExitCode == 0 && steps.Wanted(p.v, p.app.Name, spec).Count <= 1:
		return true
	case !spec.Docker.Retries() || spec.CrashRestartLimit > 0 || q.Observed.OOM || !p.startsOthers(d, q.Service):
		return false
	}
	if s, ok := p.v.Service(q.Key()); ok && p.tally(s, q.Release).ready >= p.scale(s, spec) {
		return true
	}
	deadline := p.in.Since(p.firstStart(d, q)).Add(cmp.Or(spec.ProgressDeadline, bootMax))
	if !p.in.Now.Before(deadline) {
		return false
	}
	p.wake = steps.Sooner(p.wake, deadline)
	return true
}

// firstStart returns when a deployment created the first copy of the service of a process.
func (p *pass) firstStart(d *api.Deployment, q *api.Process) time.Time {
	first := q.Created
	for other := range p.v.ProcessesOf(q.Key()) {
		if other.Kind == api.KindService && !other.Created.Before(d.Created) && other.Created.Before(first) {
			first = other.Created
		}
	}
	return first
}

// startsOthers reports whether a deployment starts more than one service.
func (p *pass) startsOthers(d *api.Deployment, service api.ServiceName) bool {
	r, ok := p.v.Release(d.Release)
	return ok && slices.ContainsFunc(r.Services, func(s api.ServiceSpec) bool {
		return s.Name != service && (s.Once || !p.v.SameProcesses(d.Previous, d.Release, s.Name))
	})
}

// fail gives a deployment up. Usually it rolls back.
func (p *pass) fail(d api.Deployment, f *api.Failure) {
	if !p.stays(&d) {
		p.startRollback(d, f.Reason, f)
		return
	}
	d.Status, d.Ended, d.Cause, d.Failure, d.Stays = api.DeployFailed, p.in.Now, f.Reason, f, true
	d.Receipt = p.receipt(&d)
	p.update(d)
}

// stays reports whether the services of a failed deployment keep running: it is the first of an app that runs as under
// Docker. They must not if a hook or a service that runs once has not succeeded, for nothing would wait for that later.
func (p *pass) stays(d *api.Deployment) bool {
	r, ok := p.v.Release(d.Release)
	if !ok || d.Previous != "" || p.heldRelease != "" || p.app.Origin != "" || p.app.Preview != nil {
		return false
	}
	docker := false
	for i := range r.Services {
		s := &r.Services[i]
		q, ran := p.v.HookRun(d.ID, api.ServiceKey{App: d.App, Service: s.Name}, api.HookOnce)
		if s.Once && (!ran || !steps.Completed(q)) {
			return false
		}
		docker = docker || s.Docker != ""
	}
	return docker
}
