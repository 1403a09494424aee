package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// hookMax is the timeout of a hook.
const hookMax = time.Hour

// runBeforeHooks runs the hooks that come before the processes of a release, one after the other, each when the
// resources of its service are ready. The processes wait until the last hook has succeeded. It reports whether a
// hook is running, and the failure of one that failed.
func (p *pass) runBeforeHooks(d *api.Deployment) (running bool, failure *api.Failure) {
	r, ok := p.v.Release(d.Release)
	if !ok || d.Hooked ||
		!slices.ContainsFunc(r.Services, func(s api.ServiceSpec) bool { return slices.Contains(s.Hooks, api.HookBefore) }) {
		return false, nil
	}
	p.heldRelease, p.early = d.Release, p.neededByHooks(d, r)
	for i := range r.Services {
		spec := &r.Services[i]
		if !slices.Contains(spec.Hooks, api.HookBefore) {
			continue
		}
		q, ran := p.v.HookRun(d.ID, api.ServiceKey{App: p.app.Name, Service: spec.Name}, api.HookBefore)
		switch {
		case !ran && (!p.resourcesReady(spec, d.Release) || p.hookWaits(spec, d.Release)):
			return false, nil
		case !ran && p.hookRuns(): // of a deployment that this one replaced
			return true, nil
		case !ran && p.v.HeldMigration(d) != nil:
			return true, nil
		case !ran && p.awaitsMarks(d):
			return true, nil
		case !ran && !p.vacate(spec, d.Release):
			return false, nil
		case !ran:
			p.runHook(d, spec, api.HookBefore)
			return true, nil
		case q.Live() && q.Observed.Started.IsZero():
			deadline := p.in.Since(q.Created).Add(progressDeadline)
			if p.in.Now.Before(deadline) {
				p.wake = steps.Sooner(p.wake, deadline)
				return true, nil
			}
			return false, newFailure(q, fmt.Sprintf("%s did not start within %s: %s", api.HookBefore, progressDeadline,
				cmp.Or(q.Waiting, q.Observed.Message, "nobody knows why")))
		case q.Live():
			return true, nil
		case q.Desired != api.DesiredRun: // many programs exit with 0 when they get their stop signal
			return false, newFailure(q, fmt.Sprintf("%s was stopped before its end: %s", api.HookBefore, q.Reason))
		case !steps.Completed(q):
			return false, newFailure(q, fmt.Sprintf("%s failed: %s", api.HookBefore, q.Observed.Message))
		}
	}
	p.heldRelease, d.Hooked, d.Progress = "", true, p.in.Now
	p.update(*d)
	return false, nil
}

// awaitAfterHook reports whether a deployment must not begin, because the hook after the last promotion comes first.
func (p *pass) awaitAfterHook(d api.Deployment) bool {
	if p.v.HookAhead(&d) == nil {
		return false
	}
	p.keep(d.Previous)
	return true
}

// runAfterHooks runs the hooks that come after a deployment; see state.View.HeldHook for when they start. If one fails,
// the release stays in force. Those of an earlier release that have not started never will.
func (p *pass) runAfterHooks(d *api.Deployment) {
	for q := range p.v.ProcessesOfApp(p.app.Name) {
		if q.Live() && q.Node == "" && q.Run != nil && q.Run.Hook == api.HookAfter {
			p.cmds = append(p.cmds,
				state.StopProcess{Process: q.ID, Cause: api.StopObsolete, Reason: "its release is no longer live"})
		}
	}
	r, ok := p.v.Release(d.Release)
	if !ok || r.Stopped { // its databases have stopped too
		return
	}
	for i := range r.Services {
		if slices.Contains(r.Services[i].Hooks, api.HookAfter) {
			p.runHook(d, &r.Services[i], api.HookAfter)
		}
	}
}

func (p *pass) runHook(d *api.Deployment, spec *api.ServiceSpec, hook api.Hook) {
	cause := fmt.Sprintf("%s of deployment %s", hook, d.ID)
	if hook == api.HookOnce {
		cause = fmt.Sprintf("it runs once in deployment %s", d.ID)
	}
	p.cmds = append(p.cmds, state.CreateProcess{Process: api.Process{
		ID: p.in.IDs.Process(), App: p.app.Name, Service: spec.Name, Kind: api.KindRun,
		Release: d.Release, Ask: spec.Scale.Ask, Cause: cause,
		Run: &api.RunSpec{Hook: hook, Deployment: d.ID, Timeout: hookMax, Author: d.Author},
	}})
}

// hookRuns reports whether a HookBefore of any deployment of the app is running.
func (p *pass) hookRuns() bool {
	for q := range p.v.ProcessesOfApp(p.app.Name) {
		if q.Live() && q.Run != nil && q.Run.Hook == api.HookBefore {
			return true
		}
	}
	return false
}

// stopHooks stops the hooks of a deployment that rolls back, because a user cancelled it or a hook did not start.
func (p *pass) stopHooks(d *api.Deployment) {
	for q := range p.v.ProcessesOfApp(p.app.Name) {
		if q.Live() && q.Run != nil && q.Run.Deployment == d.ID && q.Desired == api.DesiredRun {
			p.cmds = append(p.cmds,
				state.StopProcess{Process: q.ID, Cause: api.StopObsolete, Reason: "the deployment goes back"})
		}
	}
}
