package steps

import (
	"cmp"
	"fmt"
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
)

// WaitsFor returns for which other service a service waits before it starts in a release; "" for none. One that has
// begun waits for nothing, whatever happens to the others. Outside of a deployment, only one without copies waits.
func WaitsFor(v *state.View, a *api.App, release api.ReleaseID, spec *api.ServiceSpec) string {
	if len(spec.DependsOn) == 0 && !spec.LendsVolumes() {
		return ""
	}
	key, d := api.ServiceKey{App: a.Name, Service: spec.Name}, deploying(v, a, release)
	if spec.Once {
		if _, ran := onceRun(v, d, key); ran || d == nil {
			return ""
		}
		return Unmet(v, a, release, spec.DependsOn)
	}
	var want []api.Want
	if s, ok := v.Service(key); ok {
		want = s.Want
	}
	begun := slices.ContainsFunc(want, func(w api.Want) bool { return v.SameProcesses(w.Release, release, spec.Name) })
	switch {
	case begun || Wanted(v, a.Name, spec).Count == 0:
		return ""
	case len(want) == 0:
		return cmp.Or(Unmet(v, a, release, spec.DependsOn), predecessor(v, a, release, spec))
	case d != nil:
		return Unmet(v, a, release, spec.DependsOn)
	}
	return ""
}

// AwaitedOldCode returns what a deployment needs to end before a service can go on; nil for nothing. That is an old
// copy which the service's migration could break, or the hook after the last promotion.
func AwaitedOldCode(v *state.View, a *api.App, release api.ReleaseID, spec *api.ServiceSpec) *api.Blocker {
	d := deploying(v, a, release)
	if d == nil {
		return nil
	}
	if hook := v.HookAhead(d); hook != nil {
		if _, stays := v.Spec(release, hook.Service); stays && hook.Service != spec.Name || spec.Resource != "" {
			return nil
		}
		text := fmt.Sprintf("the %s hook of the live release runs first (to skip it: slipway ps stop %s -a %s)",
			api.HookAfter, hook.ID, hook.App)
		if hook.Waiting != "" {
			text += ", and waits: " + hook.Waiting
		}
		return &api.Blocker{Kind: api.OpHook, ID: api.OperationID(hook.ID), Text: text}
	}
	hook := api.HookBefore
	if spec.Once {
		hook = api.HookOnce
	} else if d.Hooked || !slices.Contains(spec.Hooks, hook) {
		return nil
	}
	_, ran := v.HookRun(d.ID, api.ServiceKey{App: a.Name, Service: spec.Name}, hook)
	b := v.HeldMigration(d)
	if ran || b == nil {
		return nil
	}
	b.Text = "its migration could break older code, and " + b.Text
	return b
}

// deploying returns the deployment that moves an app forward to a release; nil for none.
func deploying(v *state.View, a *api.App, release api.ReleaseID) *api.Deployment {
	if d, ok := v.Deployment(a.Deployment); ok && d.Status == api.DeployRunning && d.Release == release {
		return d
	}
	return nil
}

// onceRun returns the process of a service that runs once, in a deployment that may be nil.
func onceRun(v *state.View, d *api.Deployment, k api.ServiceKey) (*api.Process, bool) {
	if d == nil {
		return nil, false
	}
	return v.HookRun(d.ID, k, api.HookOnce)
}

// Completed reports whether the process of a service that runs once has succeeded. One that was stopped has not,
// whatever its exit code is.
func Completed(q *api.Process) bool {
	return q.Observed.State == api.StateExited && q.Observed.ExitCode == 0 && q.Desired == api.DesiredRun
}

// Unmet describes the first of some dependencies that has not come far enough in a release; "" if all have.
func Unmet(v *state.View, a *api.App, release api.ReleaseID, all []api.Dependency) string {
	for _, dep := range all {
		spec, ok := v.Spec(release, dep.Service)
		if !ok || met(v, a, release, spec, dep.Condition) {
			continue
		}
		name := string(spec.Name)
		if spec.Resource != "" {
			name = "resource " + string(spec.Name.Resource())
		}
		if dep.Condition == api.ConditionHealthy {
			return fmt.Sprintf("it depends on %s, which is not healthy yet", name)
		}
		return fmt.Sprintf("it depends on %s, which has not %s yet", name, dep.Condition)
	}
	return ""
}

// met reports whether a service has come as far as a condition says. Nobody waits for one that is not meant to run.
func met(v *state.View, a *api.App, release api.ReleaseID, spec *api.ServiceSpec, c api.Condition) bool {
	key, d := api.ServiceKey{App: a.Name, Service: spec.Name}, deploying(v, a, release)
	if spec.Once {
		q, ran := onceRun(v, d, key)
		return d == nil || ran && (Completed(q) || c == api.ConditionStarted && !q.Observed.Started.IsZero())
	}
	anyRelease := d == nil || spec.Resource == "" && sharesClients(v, d)
	for q := range v.LiveOf(key) {
		if q.Kind == api.KindService && q.Desired == api.DesiredRun && !q.Stranded() &&
			(q.Ready || c == api.ConditionStarted && q.Observed.State == api.StateRunning) &&
			(anyRelease || v.SameProcesses(q.Release, release, spec.Name)) {
			return true
		}
	}
	return Wanted(v, a.Name, spec).Count == 0
}

// sharesClients reports whether a canary of a deployment is in progress. The other services keep their old copies until
// its end, so it must not wait for their new ones.
func sharesClients(v *state.View, d *api.Deployment) bool {
	return slices.ContainsFunc(d.Canaries.All(), func(at api.CanaryStep) bool {
		spec, ok := v.Spec(d.Release, at.Service)
		return ok && spec.Canary != nil && at.Step < len(spec.Canary.Shares)
	})
}

// predecessor describes the copy of another service that must end before a service starts; "" for none.
func predecessor(v *state.View, a *api.App, release api.ReleaseID, spec *api.ServiceSpec) string {
	if !spec.LendsVolumes() {
		return ""
	}
	for q := range v.ProcessesOfApp(a.Name) {
		if !q.Live() || q.Kind != api.KindService || q.Service == spec.Name {
			continue
		}
		if old, ok := v.Spec(q.Release, q.Service); ok && Inherits(v, release, spec, old) {
			return fmt.Sprintf("%s has had its volume until now, and has not ended yet", q.Service)
		}
	}
	return ""
}

// Inherits reports whether a service of a release takes a volume over from another one, which does not have it
// in that release. That is how a rename looks, so the two must not run together, as two copies of one must not.
func Inherits(v *state.View, release api.ReleaseID, heir, old *api.ServiceSpec) bool {
	if heir.Name != old.Name && heir.DataName() == old.DataName() { // the manifest has declared the rename
		return !heir.Once && heir.Shares(old)
	}
	next, stays := v.Spec(release, old.Name)
	return !heir.Once && heir.GuardsVolume() && old.WritesSharedVolume() && heir.Shares(old) &&
		(!stays || !heir.Shares(next))
}
