package reap

import (
	"cmp"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// How much is kept.
const (
	EndedPerService   = 20 // newest ended processes
	RecentPerService  = 200
	RecentAge         = time.Hour // of the processes of the newest deployment
	EndedPerSlot      = 3         // of releases that are wanted: the scheduler's back-off reads them
	justEnded         = time.Minute
	DeploymentsPerApp = 20
	ReleasesPerApp    = 100
	ReleasesMin       = api.ReleasesMin // stay at any age
	RequestAge        = time.Hour
	requestBatch      = 1000
	// releaseBatch is how many releases an app gets before the step looks for old ones again. A look after each one, and
	// the command that removes another, would cost more than all other steps of a changed variable.
	releaseBatch  = 10
	sweepInterval = 10 * time.Minute
)

// Step looks at the apps that changed.
func Step(v *state.View, ch state.Changes, in steps.Input) (cmds []state.Command, wake time.Time) {
	var r state.Reap
	for _, a := range steps.Apps(v, ch) {
		if a.Deleting {
			stop, live := stopProcesses(v, a.Name)
			cmds = append(cmds, stop...)
			if !live {
				r.Apps = append(r.Apps, a.Name)
			}
			continue
		}
		processes(v, a, in.Now, &r)
		services(v, a, &r)
		deployments(v, a, &r)
		if ch.All || a.NextRelease%releaseBatch == 0 {
			releases(v, a.Name, in, &r)
		}
	}
	wake = in.Now.Add(sweepInterval)
	if ch.All && requests(v, in.Now, &r) {
		wake = in.Now
	}
	if len(r.Processes)+len(r.Deployments)+len(r.Releases)+len(r.Builds)+len(r.Requests)+len(r.Apps)+len(r.Services) > 0 {
		cmds = append(cmds, r)
	}
	return cmds, wake
}

// requests collects answered requests that nobody will repeat any more. more reports that there are others. It runs
// only when everything is checked, because a change set does not list requests.
func requests(v *state.View, now time.Time, r *state.Reap) (more bool) {
	for id, at := range v.Requests() {
		if now.Sub(at) < RequestAge {
			continue
		}
		if len(r.Requests) == requestBatch {
			return true
		}
		r.Requests = append(r.Requests, id)
	}
	return false
}

// stopProcesses stops the live processes of a deleted app.
func stopProcesses(v *state.View, app api.AppName) (cmds []state.Command, live bool) {
	for p := range v.ProcessesOfApp(app) {
		if !p.Live() {
			continue
		}
		live = true
		if p.Desired == api.DesiredRun {
			cmds = append(cmds, state.StopProcess{Process: p.ID, Cause: api.StopRequested, Reason: "the app was deleted"})
		}
	}
	return cmds, live
}

// processes keeps, for each service, the newest ended processes, those of the newest deployment for a while, the last
// ones of each slot, and the last one that ran. One-offs have a rule of their own.
func processes(v *state.View, a *api.App, now time.Time, r *state.Reap) {
	ended, runs := map[historyKey][]*api.Process{}, map[runsKey][]*api.Process{}
	rescuable := rescuableProcesses(v, a.Name, now)
	for p := range v.ProcessesOfApp(a.Name) {
		if p.Live() || rescuable[p.ID] {
			continue
		}
		if b, ok := v.Build(p.Build); ok && !b.Status.Ended() {
			continue // its result is still needed
		}
		if isOneOff(p) {
			of := runsKey{p.Service, succeeded(p)}
			runs[of] = append(runs[of], p)
			continue
		}
		of := historyKey{service: p.Service}
		if p.Kind == api.KindTimer {
			of.timer = p.Run.Timer
		}
		ended[of] = append(ended[of], p)
	}
	var deployed time.Time
	if d, ok := v.Deployment(a.Deployment); ok {
		deployed = d.Created
	}
	for of, list := range ended {
		if len(list) <= EndedPerService {
			continue
		}
		slices.SortFunc(list, func(a, b *api.Process) int {
			return cmp.Or(b.Created.Compare(a.Created), cmp.Compare(a.ID, b.ID))
		})
		k := retention{v: v, deployed: deployed, now: now, slots: map[slot]int{},
			wanted: map[api.ReleaseID]bool{}, ran: map[int]bool{}}
		if svc, ok := v.Service(api.ServiceKey{App: a.Name, Service: of.service}); ok {
			for _, w := range svc.Want {
				k.wanted[w.Release] = true
			}
		}
		for i, p := range list {
			if !k.keeps(i, p) {
				r.Processes = append(r.Processes, p.ID)
			}
		}
	}
	for _, list := range runs {
		r.Processes = append(r.Processes, oldRuns(list, now)...)
	}
	slices.Sort(r.Processes)
}

// historyKey identifies a list of ended processes. Timers have their own, so that one that runs every minute does not
// push out the processes of others.
type historyKey struct {
	service api.ServiceName
	timer   api.TimerName
}

// retention decides which ended processes of one service are kept. It gets the newest first.
type retention struct {
	v             *state.View
	deployed, now time.Time
	wanted        map[api.ReleaseID]bool
	slots         map[slot]int
	ran           map[int]bool // by slot if each copy has its own volumes, else 0
}

type slot struct {
	release api.ReleaseID
	slot    int
}

// lastRun reports whether a process is the one that records where volumes are.
func (k *retention) lastRun(p *api.Process) bool {
	if p.Observed.Started.IsZero() {
		return false
	}
	slot := 0
	if spec, ok := k.v.Spec(p.Release, p.Service); ok && spec.Stateful() {
		slot = p.Slot
	}
	if p.Kind != api.KindService {
		slot = -1 // a hook does not take the place of the copy that had the volumes
	}
	last := !k.ran[slot]
	k.ran[slot] = true
	return last
}

func (k *retention) keeps(i int, p *api.Process) bool {
	s := slot{p.Release, p.Slot}
	k.slots[s]++
	lastRun := k.lastRun(p)
	recent := !p.Created.Before(k.deployed) && k.now.Sub(p.Observed.Finished) < RecentAge
	// An old copy that served until just now may still be in a route table, and users will ask what happened to it.
	served := !p.Observed.Healthy.IsZero() && k.now.Sub(p.Observed.Finished).Abs() < justEnded
	switch {
	case i < EndedPerService, lastRun:
		return true
	case i < RecentPerService && (recent || served):
		return true
	}
	return p.Kind == api.KindService && k.wanted[p.Release] && k.slots[s] <= EndedPerSlot
}

// services removes services that are not in the active release, have nothing set by slipway scale, and have no wanted
// or live copies.
func services(v *state.View, a *api.App, r *state.Reap) {
	d, ok := v.Deployment(a.Deployment)
	if !ok || !d.Status.Ended() || a.Release == "" {
		return
	}
	for s := range v.Services(a.Name) {
		_, described := v.Spec(a.Release, s.Key.Service)
		if described || len(s.Want) > 0 || s.Override != nil || s.SharesVolumes {
			continue
		}
		alive := false
		for range v.LiveOf(s.Key) {
			alive = true
		}
		if !alive {
			r.Services = append(r.Services, s.Key)
		}
	}
}

func deployments(v *state.View, a *api.App, r *state.Reap) {
	n := 0
	for d := range v.Deployments(a.Name) {
		leftData := func(left state.LeftBehind) bool { return left.By.ID == d.ID }
		if n++; n > DeploymentsPerApp && d.Status.Ended() && !slices.ContainsFunc(v.LeftBehind(a), leftData) {
			r.Deployments = append(r.Deployments, d.ID)
		}
	}
}

// releases keeps the newest releases and the builds that they need. Apply keeps whatever is in use anyway. A developer
// makes many releases in a day (slipway start), so these are counted apart: the app returns to one of the others.
func releases(v *state.View, app api.AppName, in steps.Input, r *state.Reap) {
	old := func(nth int, created time.Time) bool {
		keep := in.Releases.Or(v.Settings())
		return nth > cmp.Or(keep.Count, ReleasesPerApp) || nth > ReleasesMin && keep.Age > 0 && in.Now.Sub(created) > keep.Age
	}
	a, _ := v.App(app)
	kinds := map[bool]int{}
	kept := map[api.BuildID]bool{}
	for rel := range v.Releases(app) {
		b, ok := v.Build(rel.Build)
		kind := ok && b.Options.Development
		if kinds[kind]++; old(kinds[kind], rel.Created) && rel.ID != a.Release && !live(v, rel) {
			r.Releases = append(r.Releases, rel.ID)
			continue
		}
		kept[rel.Build] = true
	}
	n := 0
	for b := range v.Builds(app) {
		if n++; old(n, b.Created) && b.Status.Ended() && !kept[b.ID] && !v.JobNeeds("", b.ID) {
			r.Builds = append(r.Builds, b.ID)
		}
	}
}

// live reports whether a release has live processes, has wanted copies, or may have to run again.
func live(v *state.View, rel *api.Release) bool {
	if v.JobNeeds(rel.ID, "") {
		return true
	}
	for p := range v.ProcessesOfApp(rel.App) {
		if p.Live() && p.Release == rel.ID {
			return true
		}
	}
	for s := range v.Services(rel.App) {
		if slices.ContainsFunc(s.Want, func(w api.Want) bool { return w.Release == rel.ID }) {
			return true // kept by later releases, and replaced by the same
		}
	}
	a, _ := v.App(rel.App)
	if slices.ContainsFunc(v.LeftBehind(a), func(left state.LeftBehind) bool { return left.Release == rel.ID }) {
		return true
	}
	d, ok := v.Deployment(a.Deployment)
	return ok && (d.Previous == rel.ID || d.Release == rel.ID)
}
