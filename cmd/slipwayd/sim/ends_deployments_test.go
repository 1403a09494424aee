package sim

import (
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// promptly is how long a deployment may take that has nothing to wait for.
const promptly = 3 * time.Minute

// watchedDeployment is what the test has seen of a deployment.
type watchedDeployment struct {
	id            api.DeploymentID
	rollback, bad bool
	// mayWait means that the deployment had a reason to wait for an old worker.
	mayWait bool
	// judged means that the deployment has succeeded, or that its failure was checked.
	judged bool
}

func (r *busyRack) watchDeployments() {
	for _, seen := range r.deployments {
		d, ok := r.view().Deployment(seen.id)
		switch {
		case !ok || seen.judged || d.Status == api.DeploySuperseded:
			seen.judged = true
		case d.Status == api.DeployRunning:
			seen.mayWait = seen.mayWait || r.needsWorkerGone(seen)
			if r.w.Now.Sub(d.Created) > promptly && !seen.mayWait && !r.lacksRoom("web") {
				r.w.fail("deployment %s (%+v) waits for nothing that it needs", d.ID, *seen)
			}
		case d.Status == api.DeploySucceeded:
			seen.judged = true
			r.served = append(r.served, r.liveRelease().Build)
			if seen.bad {
				r.w.fail("deployment %s of a release that crashes has succeeded", d.ID)
			}
		default:
			seen.judged = true
			if !seen.bad && !r.lacksRoom(d.Failure.Service) && !r.keepsUnhealthy(d.Failure) {
				r.w.fail("deployment %s (%+v) of a good release has failed: %s", d.ID, *seen, d.Cause)
			}
		}
		if ok && seen.bad && d.Status == api.DeployRunning {
			r.checkDamage(d)
		}
	}
}

// needsWorkerGone reports whether a worker is finishing its job that a deployment has to wait for: its replacement must
// not run beside it, or a hook must not.
func (r *busyRack) needsWorkerGone(d *watchedDeployment) bool {
	for q := range r.view().LiveOf(api.ServiceKey{App: busyApp, Service: "worker"}) {
		if q.Desired != api.DesiredRun && (r.singleton || r.hooks && !d.rollback && r.buildOf(q) != r.liveRelease().Build) {
			return true
		}
	}
	return false
}

func (r *busyRack) buildOf(q *api.Process) api.BuildID {
	release, _ := r.view().Release(q.Release)
	return release.Build
}

// lacksRoom reports whether no node that takes processes has room for another copy of a service.
func (r *busyRack) lacksRoom(service api.ServiceName) bool {
	i := slices.IndexFunc(r.services(), func(s api.ServiceSpec) bool { return s.Name == service })
	if i < 0 {
		return false
	}
	ask := r.services()[i].Scale.Ask
	return !slices.ContainsFunc(slices.Collect(r.view().Nodes()), func(n *api.Node) bool {
		return n.Eligible() && ask.Fits(r.view().RoomOn(n))
	})
}

// keepsUnhealthy reports whether a failure names a copy that was unhealthy before, and that the release does not change.
func (r *busyRack) keepsUnhealthy(f *api.Failure) bool {
	q, ok := r.view().Process(f.Process)
	return ok && r.unhealthy && q.Observed.Health == api.HealthUnhealthy
}

// checkDamage checks that a bad release replaces only one copy of a cluster, and only one copy of a service on every
// node.
func (r *busyRack) checkDamage(d *api.Deployment) {
	for _, service := range []api.ServiceName{"store", "shipper"} {
		places := map[int]bool{}
		for q := range r.view().LiveOf(api.ServiceKey{App: busyApp, Service: service}) {
			if q.Kind == api.KindService && q.Release == d.Release && q.Desired == api.DesiredRun {
				places[q.Slot] = true
			}
		}
		if len(places) > 1 && len(r.deployments) == 2 && !r.drains() {
			r.w.fail("a bad release runs in %d places of %s", len(places), service)
		}
	}
}

func (r *busyRack) drains() bool {
	return slices.ContainsFunc(slices.Collect(r.view().Nodes()), func(n *api.Node) bool { return !n.Eligible() })
}

// watchHooks checks that no hook starts beside code that it may break. A migration is written for the live release,
// and the hook after a promotion for its own.
func (r *busyRack) watchHooks() {
	for hook := range r.view().LiveOf(api.ServiceKey{App: busyApp, Service: "uploads"}) {
		if hook.Run == nil || hook.Run.Hook == "" || hook.Node == "" || r.started[hook.ID] || r.liveRelease() == nil {
			continue
		}
		r.started[hook.ID] = true
		if hook.Run.Hook == api.HookAfter && hook.Release != r.liveRelease().ID {
			r.w.fail("the %s hook of release %s starts, although it is no longer live", hook.Run.Hook, hook.Release)
		}
		for q := range r.view().ProcessesOfApp(busyApp) {
			if q.Live() && q.Kind == api.KindService && q.Service == "worker" && r.buildOf(q) != r.liveRelease().Build &&
				slices.Contains(r.served, r.buildOf(q)) && q.Desired != api.DesiredRun {
				r.w.fail("%s %s starts while %s still runs old code", hook.Run.Hook, hook.ID, q.ID)
			}
		}
	}
}

// awaitDeployments waits until the newest deployment has ended. At worst, it waits for two old workers in turn, finds no
// room for ten minutes, and then its rollback finds none either.
func (r *busyRack) awaitDeployments() {
	ended := func() bool { return len(slices.Collect(r.view().DeploymentsOpen())) == 0 }
	if !r.runUntil(2*longGrace+2*api.ProgressDeadlineDefault, ended) {
		r.w.fail("a deployment does not end")
	}
}

// awaitAfterHook checks that the hook after the last promotion gets to run.
func (r *busyRack) awaitAfterHook() {
	for d := range r.view().Deployments(busyApp) {
		if d.Status != api.DeploySucceeded {
			continue
		}
		ran := func(v *state.View) bool {
			hook, ok := v.HookRun(d.ID, api.ServiceKey{App: busyApp, Service: "uploads"}, api.HookAfter)
			return ok && hook.Observed.State == api.StateExited
		}
		if r.hooks && !r.runUntil(2*longGrace, func() bool { return ran(r.view()) }) {
			r.w.fail("the %s hook of deployment %s never runs", api.HookAfter, d.ID)
		}
		return
	}
}
