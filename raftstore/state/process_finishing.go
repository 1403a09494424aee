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
		if d, ok := v.Deployment(a.Deployment); ok && !d.Status.Ended() && d.ID != hook.Run.Deployment {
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

// HeldMigration returns what the hooks of a deployment, and its services that run once, wait for; nil for nothing. New
// migrations are written so that the live code survives them, but they may break the code from before it. A build that
// has been live brings no new migrations, so a rollback or a change of variables never waits.
func (v *View) HeldMigration(d *api.Deployment) *api.Blocker {
	next, live := v.buildOf(d.Release), v.buildOf(d.Previous)
	for p := range v.ProcessesOfApp(d.App) {
		if !p.Leaving() || !v.runsCode(p) || v.SameProcesses(p.Release, d.Previous, p.Service) {
			continue
		}
		if build := v.buildOf(p.Release); build != live && build != next && next != live && !v.wasLive(d.App, next) {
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

// wasLive reports whether a deployment of a build has succeeded.
func (v *View) wasLive(app api.AppName, build api.BuildID) bool {
	for d := range v.Deployments(app) {
		if d.Status == api.DeploySucceeded && v.buildOf(d.Release) == build {
			return true
		}
	}
	return false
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
