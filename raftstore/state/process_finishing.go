package state

import (
	"fmt"
	"time"

	"slipway/api"
)

// A deployment ends while old copies are still finishing their work. This file has what still waits for them.

// EndsBy returns when the grace period of a leaving copy ends at the latest.
func (v *View) EndsBy(p *api.Process) time.Time {
	spec, ok := v.Spec(p.Release, p.Service)
	switch {
	case !ok || p.Desired == api.DesiredKill:
		return p.DrainedAt
	case p.Desired == api.DesiredDrain:
		return p.DrainSince.Add(spec.Drain + spec.Grace)
	}
	return p.DrainedAt.Add(spec.Grace)
}

// runsCode reports whether a process is a live copy of the app's own code, rather than of a resource.
func (v *View) runsCode(p *api.Process) bool {
	spec, ok := v.Spec(p.Release, p.Service)
	return ok && p.Live() && p.Kind == api.KindService && spec.Resource == ""
}

// HeldHook returns what the hook after a promotion waits for; nil for nothing, and for all other processes. Such a hook
// may remove what other releases need, so it starts only when nothing else runs, or is about to.
func (v *View) HeldHook(hook *api.Process) *api.Blocker {
	if hook.Node != "" || hook.Run == nil || hook.Run.Hook != api.HookAfter {
		return nil
	}
	if a, ok := v.App(hook.App); ok {
		if d, ok := v.Deployment(a.Deployment); ok && !d.Status.Ended() && d.ID != hook.Run.Deployment &&
			v.HookAhead(d) == nil {
			return &api.Blocker{
				Kind: api.OpDeployment, ID: api.OperationID(d.ID), Text: fmt.Sprintf("deployment %s has not ended", d.ID),
			}
		}
	}
	for p := range v.ProcessesOfApp(hook.App) {
		if v.runsCode(p) && !v.SameProcesses(p.Release, hook.Release, p.Service) {
			return v.oldCopy(p)
		}
	}
	return nil
}

// HookAhead returns a hook of the live release that was still waiting for old copies when a deployment of new code
// began; nil for none. The deployment lets it finish first. A rollback overtakes such a hook, and so does a change of
// variables, which runs the same one again.
func (v *View) HookAhead(d *api.Deployment) (hook *api.Process) {
	for p := range v.ProcessesOfApp(d.App) {
		if p.Live() && p.Run != nil && p.Run.Hook == api.HookAfter && p.Release == d.Previous &&
			(p.Observed.Started.IsZero() || p.Observed.Started.After(d.Created)) {
			hook = p
		}
	}
	if hook == nil || d.Status != api.DeployRunning || d.Cancel || !v.hasNewCode(d) {
		return nil
	}
	for p := range v.ProcessesOfApp(d.App) {
		if v.runsCode(p) && !p.Leaving() && !v.SameProcesses(p.Release, d.Previous, p.Service) {
			return nil // another release has begun to take over, so the hook could never start
		}
	}
	return hook
}

// HeldMigration returns what the hooks of a deployment, and its services that run once, wait for; nil for nothing. New
// migrations are written so that the live code survives them, but they may break the code from before it. A build that
// has been live brings no new migrations, so a rollback or a change of variables never waits.
func (v *View) HeldMigration(d *api.Deployment) *api.Blocker {
	next, live := v.buildOf(d.Release), v.buildOf(d.Previous)
	for p := range v.ProcessesOfApp(d.App) {
		if !p.Leaving() || !v.runsCode(p) || v.SameProcesses(p.Release, d.Previous, p.Service) {
			continue
		}
		if build := v.buildOf(p.Release); build != live && build != next && v.hasNewCode(d) {
			return v.oldCopy(p)
		}
	}
	return nil
}

func (v *View) buildOf(id api.ReleaseID) api.BuildID {
	if r, ok := v.Release(id); ok {
		return r.Build
	}
	return ""
}

// hasNewCode reports whether the build of a deployment has never been live.
func (v *View) hasNewCode(d *api.Deployment) bool {
	build := v.buildOf(d.Release)
	for earlier := range v.Deployments(d.App) {
		if earlier.Status == api.DeploySucceeded && v.buildOf(earlier.Release) == build {
			return false
		}
	}
	return build != v.buildOf(d.Previous)
}

// oldCopy describes a copy whose end something waits for.
func (v *View) oldCopy(p *api.Process) *api.Blocker {
	text := fmt.Sprintf("an old copy of %s is still running", p.Service)
	if p.Leaving() {
		text = fmt.Sprintf("an old copy of %s has not ended: %s", p.Service, v.StillFinishing(p))
	}
	return &api.Blocker{Kind: api.OpCopy, ID: api.OperationID(p.ID), Text: text}
}

// StillFinishing says how long a leaving copy may still run, and how to end it sooner.
func (v *View) StillFinishing(p *api.Process) string {
	return fmt.Sprintf("it may finish its work until %s; to end it now: slipway ps stop --kill %s -a %s",
		api.FormatMoment(v.EndsBy(p).Truncate(time.Second)), p.ID, p.App)
}
