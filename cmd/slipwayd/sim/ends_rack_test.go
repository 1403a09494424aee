package sim

import (
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// A slow worker needs longJob to stop, which is longer than a deployment may go without progress.
const longJob, longGrace = 11 * time.Minute, 13 * time.Minute

// busyApp is the app of a busyRack. It has the name that the model of Postgres looks for.
var busyApp = ledgerKey.App

// traits are what makes it hard for work to end on a rack.
type traits struct {
	nodes, copies int
	// tight means that each node has room for only two copies of web.
	tight bool
	// unhealthy means that a copy of web fails its health check for good.
	unhealthy bool
	// singleton means that the old worker must end before the new one starts.
	slowWorker, singleton bool
	hooks, oneOff         bool
	// everyNode and cluster add a service on every node, and a stateful one.
	standbys, everyNode, cluster bool
}

// busyRack is a rack with one app that has a database, a volume, a timer and some traits.
type busyRack struct {
	traits
	w      *World
	ledger *ledger // nil without standbys
	// served has the builds that were live, in that order.
	served      []api.BuildID
	deployments []*watchedDeployment
	// started has the hooks whose start was checked.
	started map[api.ProcessID]bool
}

func newBusyRack(seed uint64) *busyRack {
	w := NewWorld(seed, 3+int(seed%4)/3)
	oneIn := func(n int) bool { return w.pick(n) == 0 }
	r := &busyRack{w: w, started: map[api.ProcessID]bool{}, traits: traits{
		nodes: len(w.nodes), copies: 2 + w.pick(3), tight: oneIn(3), unhealthy: oneIn(3), slowWorker: oneIn(2),
		singleton: oneIn(4), hooks: oneIn(2), oneOff: oneIn(3), standbys: oneIn(4), everyNode: oneIn(4), cluster: oneIn(4),
	}}
	if r.tight {
		r.copies = 2*r.nodes - 1
	}
	w.App(busyApp)
	if r.standbys {
		r.ledger = startLedger(w, 500*time.Millisecond)
	}
	r.deploy(r.build(good), false)
	r.awaitDeployments()
	r.awaitWhole()
	if !r.tight {
		r.scaleUpAndDown()
	}
	if r.unhealthy {
		r.sickenWeb()
	}
	if r.oneOff {
		r.runOneOff([]api.ServiceName{"web", "uploads"}[w.pick(2)])
	}
	return r
}

func (r *busyRack) view() *state.View { return r.w.State.View() }

func (r *busyRack) liveRelease() *api.Release {
	a, _ := r.view().App(busyApp)
	release, _ := r.view().Release(a.Release)
	return release
}

// services returns the services of the app, without those that every app has.
func (r *busyRack) services() []api.ServiceSpec {
	web, worker := Web(r.copies, 50, 200), Web(1, 50, 200)
	if r.tight {
		web.Scale.Ask.Memory = 3 * api.GiB
	}
	worker.Name, worker.Port, worker.Grace = "worker", api.Port{}, longGrace
	worker.Scale.Ask.Memory = 64 * api.MiB
	if r.singleton {
		worker.Singleton, worker.Minimum, worker.Maximum = true, 0, 100
	}
	all := []api.ServiceSpec{web, worker}
	if r.everyNode {
		shipper := Web(1, 75, 100)
		shipper.Name, shipper.Agent, shipper.Internal, shipper.Scale.Ask = "shipper", true, true, worker.Scale.Ask
		all = append(all, shipper)
	}
	if r.cluster {
		store := stateful(3)
		store.Minimum = 100
		all = append(all, store)
	}
	return all
}

// build stores a release with new code, and returns it.
func (r *busyRack) build(b Behaviour) *api.Release {
	release := usual(r.w.rand.Release(), busyApp, r.services()...)
	release.Build, release.Timers = r.w.rand.Build(), release.Timers[:1]
	images := map[api.ServiceName]api.Image{}
	for i := range release.Services {
		spec := &release.Services[i]
		release.ServiceDigests[spec.Name], images[spec.Name] = "same", api.Image{Digest: "sha256:" + string(release.Build)}
		switch spec.Hooks = nil; {
		case spec.Resource != "" && r.standbys:
			spec.Copies = 3
			fallthrough
		case spec.Resource != "":
			images[spec.Name] = api.Image{Digest: "sha256:db"}
		case spec.Name == "uploads" && r.hooks:
			spec.Hooks = []api.Hook{api.HookBefore, api.HookAfter}
		}
	}
	if r.slowWorker {
		b.Job = longJob
	}
	r.w.apps[release.ID] = b
	r.must(state.CreateBuild{Build: api.Build{ID: release.Build, App: busyApp, Images: images}})
	r.must(state.EndBuild{Build: release.Build, Images: images, Release: &release})
	return &release
}

// again stores a new release with the code of another one, as a rollback does.
func (r *busyRack) again(build api.BuildID) *api.Release {
	for old := range r.view().Releases(busyApp) {
		if old.Build == build {
			release := *old
			release.ID = r.w.rand.Release()
			r.w.apps[release.ID] = r.w.apps[old.ID]
			r.must(state.CreateRelease{Release: release})
			return &release
		}
	}
	panic("no release has build " + build)
}

func (r *busyRack) deploy(release *api.Release, rollback bool) {
	d := api.Deployment{ID: r.w.rand.Deployment(), App: busyApp, Release: release.ID, Author: "ann",
		Hooked: rollback && r.hooks}
	r.must(state.CreateDeployment{Deployment: d, AtOnce: rollback})
	r.deployments = append(r.deployments,
		&watchedDeployment{id: d.ID, rollback: rollback, bad: r.w.apps[release.ID].Crash > 0})
}

func (r *busyRack) must(c state.Command) {
	if err := r.w.Apply("ann", c).Err; err != nil {
		r.w.fail("%s is refused: %v", c.Type(), err)
	}
}

// scaleUpAndDown leaves gaps between the slots of web, as a rack has them after a while.
func (r *busyRack) scaleUpAndDown() {
	key := api.ServiceKey{App: busyApp, Service: "web"}
	r.must(state.SetScale{Key: key, Override: &api.ScaleOverride{Count: new(r.copies + 2)}})
	r.run(5 * time.Second)
	r.sickenWeb() // so that the last copy is not always the first to go
	r.must(state.SetScale{Key: key})
	r.run(5 * time.Second)
}

func (r *busyRack) sickenWeb() {
	copies := slices.Collect(r.view().LiveOf(api.ServiceKey{App: busyApp, Service: "web"}))
	copies = slices.DeleteFunc(copies, func(q *api.Process) bool { return q.Kind != api.KindService || !q.Ready })
	if len(copies) == 0 {
		return
	}
	q := copies[r.w.pick(len(copies))]
	r.w.note("%s fails its health check", q.ID)
	n := r.w.byID[q.Node]
	n.procs[q.ID].l.Status.Health = api.HealthUnhealthy
	n.step(n.procs[q.ID])
	r.run(5 * time.Second)
}

// runOneOff starts a command that never ends by itself.
func (r *busyRack) runOneOff(service api.ServiceName) {
	r.must(state.CreateProcess{Process: api.Process{
		ID: r.w.rand.Process(), App: busyApp, Service: service, Kind: api.KindRun, Release: r.liveRelease().ID,
		Ask: api.Amount{CPU: 10, Memory: 16 * api.MiB}, Run: &api.RunSpec{Timeout: 24 * time.Hour, Author: "ann"},
	}})
	r.run(5 * time.Second)
}

func (r *busyRack) addNode() {
	n := &node{w: r.w, id: api.NodeID(fmt.Sprintf("n%d", len(r.w.nodes)+1)), boot: 1}
	r.w.nodes, r.w.byID[n.id] = append(r.w.nodes, n), n
	n.start()
}

// awaitWhole waits until the database has its standbys, if it should have any.
func (r *busyRack) awaitWhole() {
	whole := func() bool {
		record := recordOf(r.view())
		return len(record.Standbys) == 2 && r.view().NoFailover(record) == "" &&
			!slices.ContainsFunc(record.Standbys, func(s api.Standby) bool { return s.Status != api.StandbySync })
	}
	if r.standbys && !r.runUntil(5*time.Minute, whole) {
		r.w.fail("the database does not get its standbys: %+v", recordOf(r.view()).Standbys)
	}
}

func (r *busyRack) run(d time.Duration) { r.runUntil(d, func() bool { return false }) }

// runUntil advances the time until done, and checks each new state on the way.
func (r *busyRack) runUntil(limit time.Duration, done func() bool) bool {
	seen := uint64(0)
	return r.w.RunUntil(limit, func(v *state.View) bool {
		if v.Index() == seen {
			return false
		}
		seen = v.Index()
		r.watchDeployments()
		r.watchHooks()
		return done()
	}) || len(r.w.broken) > 0
}
