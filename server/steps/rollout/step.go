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

// progressDeadline is how long a deployment may go without a new copy becoming ready, unless its services say
// otherwise.
const progressDeadline = api.ProgressDeadlineDefault

// causeCancelled is the cause of a deployment that rolls back on request.
const causeCancelled = "cancelled by a user"

// Step moves all open deployments at their pace, and keeps all other services at their scale.
func Step(v *state.View, ch state.Changes, in steps.Input) (cmds []state.Command, wake time.Time) {
	faulty := impaired(v)
	for _, a := range apps(v, ch) {
		if a.Deleting {
			cmds = append(cmds, wantNothing(v, a.Name)...)
			continue
		}
		p := &pass{v: v, app: a, in: in, impaired: faulty}
		p.step()
		cmds = append(cmds, p.cmds...)
		for _, stop := range p.stops { // after SetWant, so that the scheduler does not replace them
			cmds = append(cmds, stop)
		}
		wake = steps.Sooner(wake, p.wake)
	}
	return cmds, wake
}

// wantNothing takes back the copies that a deleted app still wants. The deletion has done that once, but an older
// decision may have entered the log after it. The scheduler would then replace each copy that is stopped, without end.
func wantNothing(v *state.View, app api.AppName) (cmds []state.Command) {
	for s := range v.Services(app) {
		if len(s.Want) > 0 {
			cmds = append(cmds, state.SetWant{Key: s.Key})
		}
	}
	return cmds
}

// apps returns the apps that changed, and those whose scale or deployment depends on nodes that changed.
func apps(v *state.View, ch state.Changes) []*api.App {
	out := steps.Apps(v, ch)
	if ch.All || len(ch.Nodes) == 0 {
		return out
	}
	for a := range v.Apps() {
		d, ok := v.Deployment(a.Deployment)
		if (ok && !d.Status.Ended() || followsNodes(v, a)) && !slices.Contains(out, a) {
			out = append(out, a)
		}
	}
	return out
}

// followsNodes reports whether an app has services whose scale is the number of nodes. A service that no node
// can run at present wants nothing, so the active release has to be asked too.
func followsNodes(v *state.View, a *api.App) bool {
	for s := range v.Services(a.Name) {
		if spec, ok := v.Spec(a.Release, s.Key.Service); ok && spec.Agent {
			return true
		}
		for _, w := range s.Want {
			if spec, ok := v.Spec(w.Release, s.Key.Service); ok && spec.Agent {
				return true
			}
		}
	}
	return false
}

// pass handles one app.
type pass struct {
	v              *state.View
	app            *api.App
	in             steps.Input
	cmds           []state.Command
	wake           time.Time
	impaired       map[api.NodeID]string
	sourceReleases map[serviceRelease]api.ReleaseID // see sourceRelease
	// began is when the deployment that is rolled back began; zero if there is none.
	began time.Time
	// failed is the service for which the app's last deployment has failed; "" for none.
	failed api.ServiceName
	// heldRelease is the release whose processes wait for its hooks; "" for none. Services in early do not wait.
	heldRelease api.ReleaseID
	early       map[api.ServiceName]bool
	// canaries are the services whose clients leave the release canaryFrom share by share; "" if none does. holds means
	// that a share is in force, so that nothing else has to happen for a while.
	canaries   []api.CanaryStep
	canaryFrom api.ReleaseID
	holds      bool
	side       side // what want sees of a service
	// vacated has the releases of services whose copies make way for a volume, and stops the commands that stop them.
	vacated map[serviceRelease]bool
	stops   []state.StopProcess
}

func (p *pass) step() {
	d, ok := p.v.Deployment(p.app.Deployment)
	if ok && d.Failure != nil {
		p.failed = d.Failure.Service
	}
	if !ok || d.Status.Ended() {
		p.move(p.app.Release)
		return
	}
	switch d.Status {
	case api.DeployRunning:
		p.forward(*d)
	case api.DeployRollingBack:
		p.back(*d)
	}
}

// forward moves the app towards the deployment's release, or starts to roll back.
func (p *pass) forward(d api.Deployment) {
	if p.awaitImages(d) || p.awaitData(d) || p.awaitDetachBackup(d) || p.awaitRehearsal(d) || p.awaitAfterHook(d) ||
		p.awaitBackups(d) {
		return
	}
	if !d.Cancel && p.awaken(d.Release) || p.awaitFinalBackup(d) {
		return
	}
	failure := cmp.Or(p.watchCanaries(&d), p.failure(&d))
	running, failed := p.runBeforeHooks(&d)
	once := p.runOnce(&d)
	failure = cmp.Or(failure, failed, once.failure)
	switch {
	case d.Cancel:
		p.startRollback(d, causeCancelled, nil)
	case failure != nil:
		p.fail(d, failure)
	case p.move(d.Release) && p.settled(d.Release) && p.heldRelease == "" && !once.left && !d.FinalBackup.Pending():
		d.Status, d.Ended, d.Cause = api.DeploySucceeded, p.in.Now, "every copy is ready"
		d.Receipt = p.receipt(&d)
		p.update(d)
		p.runAfterHooks(&d)
	case running, once.running, p.holds: // the hook and the share have their own limits
	default:
		p.progress(d)
	}
}

// progress records when a copy last became ready or an old one ended, and fails a deployment without progress.
func (p *pass) progress(d api.Deployment) {
	newest, creates := p.managed(d.Release)
	if creates {
		return
	}
	if d.Progress.After(newest) {
		newest = d.Progress
	}
	for q := range p.v.ProcessesOfApp(p.app.Name) {
		if q.Ready && q.ReadyAt.After(newest) && p.uses(d.Release, q) {
			newest = q.ReadyAt
		}
		isHook := q.Run != nil && q.Run.Hook != ""
		if finished := p.in.Past(q.Observed.Finished); (isHook || wasStopped(q)) && finished.After(newest) {
			newest = finished
		}
	}
	deadline, limit := p.deadline(d.Release, newest)
	if deadline = steps.Later(deadline, p.oldCopiesDue(&d, limit)); !p.in.Now.Before(deadline) {
		p.fail(d, p.stalled(&d, limit))
		return
	}
	p.wake = steps.Sooner(p.wake, deadline)
	if newest.After(d.Progress) {
		d.Progress = newest
		p.update(d)
	}
}

// startRollback gives up a deployment: from now on the app rolls back.
func (p *pass) startRollback(d api.Deployment, cause string, f *api.Failure) {
	p.cmds, p.stops, p.vacated = nil, nil, nil // they would move it forward
	d.Status, d.Cause, d.Failure, d.Progress = api.DeployRollingBack, cause, f, p.in.Now
	d.BackingUp, d.Waiting = false, false
	p.update(d)
	p.heldRelease, p.canaryFrom = "", ""
	p.began = d.Created
	if f != nil {
		p.failed = f.Service
	}
	p.stopHooks(&d)
	p.move(d.Previous)
}

// back moves the app to the previous release, and then ends the deployment. If that takes too long, or the
// previous release keeps crashing on what the new one has left in a volume, the deployment ends anyway, so that its
// user gets the result. The app continues to move back.
func (p *pass) back(d api.Deployment) {
	deadline := p.in.Since(d.Progress).Add(progressDeadline)
	p.began = d.Created
	switch there := p.move(d.Previous) && (d.Previous == d.Release || p.gone(d.Release, d.Previous)); {
	case there:
	case p.strand(&d, !p.in.Now.Before(deadline)):
	case p.in.Now.Before(deadline):
		p.wake = steps.Sooner(p.wake, deadline)
		return
	default:
		d.Cause += fmt.Sprintf("; release %s is not fully active again after %s", d.Previous, progressDeadline)
	}
	d.Status, d.Ended = api.DeployFailed, p.in.Now
	if d.Cancel {
		d.Status = api.DeployCancelled
	}
	d.Receipt = p.receipt(&d)
	p.update(d)
}

func (p *pass) update(d api.Deployment) {
	p.cmds = append(p.cmds, state.UpdateDeployment{Deployment: d})
}

// move sets what is wanted of every service so that release comes into force. It reports whether that is done for all
// of them: every copy is ready, and all others are leaving.
func (p *pass) move(release api.ReleaseID) (there bool) {
	there = true
	p.vacateFor(release)
	for _, name := range p.services(release) {
		there = p.moveService(name, release) && there
	}
	return there
}

// moveService is move for one service.
func (p *pass) moveService(name api.ServiceName, release api.ReleaseID) (there bool) {
	key := api.ServiceKey{App: p.app.Name, Service: name}
	svc, ok := p.v.Service(key)
	if !ok {
		svc = &api.Service{Key: key}
	}
	var want []api.Want
	done := false
	if !p.returning(svc, release) {
		want, done = p.next(svc, release)
		want = p.withoutVacated(name, want)
	}
	if !slices.Equal(want, svc.Want) {
		p.cmds = append(p.cmds, state.SetWant{Key: key, Want: want})
		return false
	}
	return done
}

// services lists the services of a release, and those of which copies are still wanted.
func (p *pass) services(release api.ReleaseID) []api.ServiceName {
	var names []api.ServiceName
	if r, ok := p.v.Release(release); ok {
		for i := range r.Services {
			names = append(names, r.Services[i].Name)
		}
	}
	for s := range p.v.Services(p.app.Name) {
		if len(s.Want) > 0 && !slices.Contains(names, s.Key.Service) {
			names = append(names, s.Key.Service)
		}
	}
	slices.Sort(names)
	return names
}

// unready returns the processes that a release uses, oldest first, without those that are ready.
func (p *pass) unready(release api.ReleaseID) []*api.Process {
	var out []*api.Process
	for q := range p.v.ProcessesOfApp(p.app.Name) {
		if !q.Ready && p.uses(release, q) {
			out = append(out, q)
		}
	}
	slices.SortStableFunc(out, func(a, b *api.Process) int { return a.Created.Compare(b.Created) })
	return out
}

// stalled returns the failure of a deployment that made no progress.
func (p *pass) stalled(d *api.Deployment, limit time.Duration) *api.Failure {
	f := &api.Failure{Reason: fmt.Sprintf("no copy became ready within %s", limit)}
	if q := p.awaitedNode(d.Release); q != nil {
		f.Reason += fmt.Sprintf(": %s runs on node %s, which %s", q.Service, p.v.NodeName(q.Node), p.impaired[q.Node])
		return f
	}
	if service, why := p.awaited(d.Release); why != "" {
		f.Service, f.Reason = service, f.Reason+": "+string(service)+" waits for "+why
		return f
	}
	for s := range p.v.Services(p.app.Name) {
		if s.Waiting != "" {
			f.Service, f.Reason = s.Key.Service, f.Reason+": "+string(s.Key.Service)+": "+s.Waiting
			return f
		}
	}
	for _, q := range p.unready(d.Release) {
		if q.Live() && !q.Ready {
			return newFailure(q, f.Reason)
		}
	}
	for _, name := range p.services(d.Release) {
		if spec, ok := p.v.Spec(d.Release, name); ok {
			if why := steps.WaitsFor(p.v, p.app, d.Release, spec); why != "" {
				return &api.Failure{Service: name, Reason: f.Reason + ": " + string(name) + ": " + why}
			}
		}
	}
	return f
}
