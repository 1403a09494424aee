package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/raftstore/state"
)

// healWithin is how long service may take to return while a fault lasts, and recoverWithin after it has ended.
const healWithin, recoverWithin = 3*time.Minute + 30*time.Second, time.Minute

var slowStart = Behaviour{Pull: time.Second, Boot: 8 * time.Second, ExitDelay: time.Second, Drain: time.Second}

// badDay is one fault on one rack.
type badDay struct {
	seed           uint64
	fault          string
	length         time.Duration
	servers, nodes int
	together       bool          // each server shares its machine with a node
	deployAhead    time.Duration // how long before the fault a deployment begins; 0 for none
}

func drawBadDay(seed uint64) badDay {
	r := rand.New(rand.NewPCG(seed, 0))
	d := []badDay{
		{servers: 3, nodes: 3}, {servers: 3, nodes: 3, together: true}, {servers: 3, nodes: 5}, {servers: 1, nodes: 2},
		{servers: 1, nodes: 1, together: true},
	}[r.IntN(5)]
	d.seed, d.fault = seed, faultNames[seed%uint64(len(faultNames))]
	d.length = time.Duration(2000+r.IntN([]int{8_000, 28_000, 180_000, 480_000}[r.IntN(4)])) * time.Millisecond
	if r.IntN(2) == 0 {
		d.deployAhead = time.Duration(1+r.IntN(12_000)) * time.Millisecond
	}
	return d
}

// shop stores a release of an app that starts slowly. Only web differs between its releases.
func shop(w *World) api.ReleaseID {
	clock := Web(1, 0, 100)
	clock.Name, clock.Port, clock.Singleton = "clock", api.Port{}, true
	release := usual(w.rand.Release(), "shop", Web(3, 50, 200), clock)
	uploads := &release.Services[2]
	uploads.Internal, uploads.Port = false, release.Services[0].Port
	release.ServiceDigests["uploads"], release.ServiceDigests["clock"] = "same", "same"
	release.Timers[1].Schedule = "*/5 * * * *"
	w.apps[release.ID] = slowStart
	w.Apply("ann", state.CreateRelease{Release: release})
	return release.ID
}

// outcome is what visitors got on a bad day, and which promises were broken.
type outcome struct {
	lost   map[api.ServiceName]time.Duration
	broken []string
	trace  string
}

// play lets the day happen. If passive is set, the rack decides nothing from the start of the fault on.
func (d badDay) play(passive bool) outcome {
	w := NewCluster(d.seed, d.servers, d.nodes)
	w.App("shop")
	w.Await(w.Promote("shop", shop(w)), time.Minute)
	w.Run(9*time.Minute - time.Duration(w.pick(200))*time.Second) // the timer runs, and is due again soon
	v := newVisitors(w)
	var deployment api.DeploymentID
	if d.deployAhead > 0 {
		deployment = w.Promote("shop", shop(w))
		w.Run(d.deployAhead)
	}
	before := copiesRunning(w)
	w.faulty, w.passive = true, passive
	f := &fault{badDay: d, w: w, v: v, victim: w.pick(d.nodes)}
	f.begin()
	w.Run(d.length)
	var o outcome
	if since, fails := v.failing["web"]; fails && d.length > healWithin && f.hasCapacity() {
		o.broken = append(o.broken, "it heals: web fails since "+since.Format(time.TimeOnly))
	}
	f.end()
	w.Run(recoverWithin)
	if len(v.failing) > 0 {
		o.broken = append(o.broken, fmt.Sprint("it heals: after the fault, these still fail: ", v.failing))
	}
	if d.keepsEverything() && !slices.Equal(before, copiesRunning(w)) {
		o.broken = append(o.broken, fmt.Sprintf("never worse: %s ran before, and now %s", before, copiesRunning(w)))
	}
	w.Run(2 * time.Minute)
	if !passive {
		o.broken = append(o.broken, aftermath(w, deployment)...)
	}
	if v.untold != "" {
		o.broken = append(o.broken, "it tells: "+v.untold)
	}
	o.lost, o.trace = v.lost, w.Trace()
	return o
}

// keepsEverything reports whether the fault must not cost a single copy.
func (d badDay) keepsEverything() bool {
	short := d.length <= 30*time.Second && strings.Contains(d.fault, "servers")
	return d.deployAhead == 0 && !strings.Contains(d.fault, "crash") &&
		(short || d.length < 9*time.Second && d.fault == "node isolated" || d.nodes == 1 && d.fault == "pause")
}

// copiesRunning returns the copies that run.
func copiesRunning(w *World) (all []api.ProcessID) {
	for _, n := range w.nodes {
		for id, p := range n.procs {
			if n.up && p.runs() && p.a.Kind == api.KindService {
				all = append(all, id)
			}
		}
	}
	slices.Sort(all)
	return all
}

// aftermath checks that the rack converges with its copies spread, and that a fault has not cost a good release.
func aftermath(w *World, deployment api.DeploymentID) (broken []string) {
	spread := func(v *state.View) bool {
		nodes := map[api.NodeID]bool{}
		for p := range v.LiveOf(api.ServiceKey{App: "shop", Service: "web"}) {
			if p.Kind == api.KindService {
				nodes[p.Node] = true
			}
		}
		return len(nodes) == min(3, len(w.nodes)) && Converged(v)
	}
	for end := w.Now.Add(20 * time.Minute); !spread(w.State.View()) && len(w.broken) == 0; w.Run(10 * time.Second) {
		if w.Now.After(end) {
			return []string{"it heals: the rack does not converge with its copies spread"}
		}
	}
	// A hook that was lost may have run in part, so it is not repeated.
	if d, ok := w.State.View().Deployment(deployment); ok && d.Status != api.DeploySucceeded && !lostHook(w, d) {
		broken = append(broken, fmt.Sprintf("it heals: a good deployment is %s: %s", d.Status, d.Cause))
	}
	return append(broken, w.broken...)
}

func lostHook(w *World, d *api.Deployment) bool {
	hook, ok := w.State.View().HookRun(d.ID, api.ServiceKey{App: "shop", Service: "uploads"}, api.HookBefore)
	return ok && hook.Observed.State == api.StateLost
}

// judge plays a day twice, and returns the broken promises.
func (d badDay) judge() (broken []string, trace string) {
	got, control := d.play(false), d.play(true)
	for service, lost := range got.lost {
		if lost > control.lost[service]+visitEvery { // a new table may arrive just after a visit
			got.broken = append(got.broken, fmt.Sprintf("never worse: %s lost %s of requests, and %s if the rack does nothing",
				service, lost, control.lost[service]))
		}
	}
	return got.broken, got.trace
}

// TestPromises: whatever the fault and however long it lasts, visitors lose no more than if the rack did nothing,
// service returns, and status says what is wrong.
func TestPromises(t *testing.T) {
	first, count := uint64(1), need.Size[uint64](44, 660)
	if *seed != 0 {
		first, count = *seed, *tries
	}
	for s := first; s < first+count; s++ {
		d := drawBadDay(s)
		if broken, trace := d.judge(); len(broken) > 0 {
			if count > 1 {
				trace = ""
			}
			t.Errorf("%+v\n%s\n%s", d, strings.Join(broken, "\n"), trace)
		}
	}
}

// TestPromisesCanBeBroken: a rack that does nothing about a hung engine neither heals nor tells.
func TestPromisesCanBeBroken(t *testing.T) {
	d := badDay{seed: 1, fault: "hung engine and crash", length: 5 * time.Minute, servers: 3, nodes: 3}
	o := d.play(true)
	for _, promise := range []string{"it heals", "it tells"} {
		if !strings.Contains(strings.Join(o.broken, "\n"), promise) {
			t.Errorf("%q is not among the broken promises: %q", promise, o.broken)
		}
	}
	if healed := d.play(false); healed.lost["web"] == 0 || healed.lost["web"] > o.lost["web"]/10 {
		t.Errorf("visitors lose %s, and %s if the rack does nothing", healed.lost["web"], o.lost["web"])
	}
}
