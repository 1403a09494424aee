package rollout

import (
	"cmp"
	"fmt"
	"slices"

	"slipway/api"
	"slipway/server/steps"
)

// onceStatus is how far the services that run once have come in a deployment.
type onceStatus struct {
	running, left bool // one of them runs; one has not completed
	failure       *api.Failure
}

// runOnce starts each service that runs once, when it has nothing to wait for.
func (p *pass) runOnce(d *api.Deployment) (s onceStatus) {
	r, ok := p.v.Release(d.Release)
	if !ok {
		return s
	}
	for i := range r.Services {
		spec := &r.Services[i]
		if !spec.Once || spec.Scale.Stopped {
			continue
		}
		key := api.ServiceKey{App: p.app.Name, Service: spec.Name}
		q, ran := p.v.HookRun(d.ID, key, api.HookOnce)
		if ran && steps.Completed(q) {
			continue
		}
		s.left = true
		switch {
		case ran:
			s.running, s.failure = true, cmp.Or(s.failure, p.onceFailure(q, spec))
		case p.onceRuns(key): // of a deployment that this one replaced
			s.running = true
		case p.v.HeldMigration(d) != nil:
			s.running = true
		case !p.waits(spec, d.Release) && p.vacate(spec, d.Release):
			p.runHook(d, spec, api.HookOnce)
			s.running = true
		}
	}
	return s
}

// onceFailure returns why a process that has not completed never will; nil if it still may.
func (p *pass) onceFailure(q *api.Process, spec *api.ServiceSpec) *api.Failure {
	switch {
	case !q.Live() && q.Desired != api.DesiredRun:
		return newFailure(q, fmt.Sprintf("%s was stopped before its end: %s", q.Service, q.Reason))
	case !q.Live():
		return newFailure(q, fmt.Sprintf("%s failed: %s", q.Service, q.Observed.Message))
	case !q.Observed.Started.IsZero():
		return nil
	}
	limit := cmp.Or(spec.ProgressDeadline, progressDeadline)
	if deadline := p.in.Since(q.Created).Add(limit); p.in.Now.Before(deadline) {
		p.wake = steps.Sooner(p.wake, deadline)
		return nil
	}
	return newFailure(q, fmt.Sprintf("%s did not start within %s: %s", q.Service, limit,
		cmp.Or(q.Waiting, q.Observed.Message, "nobody knows why")))
}

// onceRuns reports whether a service runs once now, for any deployment.
func (p *pass) onceRuns(k api.ServiceKey) bool {
	return slices.ContainsFunc(slices.Collect(p.v.LiveOf(k)), isOnce)
}

func isOnce(q *api.Process) bool { return q.Run != nil && q.Run.Hook == api.HookOnce }
