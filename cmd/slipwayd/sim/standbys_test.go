package sim

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/raftstore/state"
)

// ledgerFaults are the faults of a rack that matter to a database.
var ledgerFaults = []string{
	"crash", "blackout", "partition", "oneway", "delay", "loss", "duplicate", "skew", "power", "power", "agent", "drain",
}

// TestStandbys: under all faults, no acknowledged commit is lost, and no two primaries acknowledge. When the faults end, the
// database gets all its copies again.
func TestStandbys(t *testing.T) {
	need.Time(t)
	first, count := uint64(1), need.Size[uint64](24, 1000)
	if *seed != 0 {
		first, count = *seed, *tries
	}
	switches := 0
	for s := first; s < first+count && !t.Failed(); s++ {
		l := runLedger(s)
		if len(l.w.broken) > 0 {
			t.Errorf("seed %d: %s\n%s", s, strings.Join(l.w.broken, "\n"), l.w.Trace())
		}
		switches += strings.Count(l.w.all.String(), ".done db")
	}
	if t.Logf("%d switches", switches); switches < int(count) && !t.Failed() {
		t.Errorf("%d databases have had only %d switches", count, switches)
	}
}

func TestAStandbyThatIsConnectedAndTakesNothingIsClonedAnew(t *testing.T) {
	l := newLedger(NewCluster(1, 3, 3), 3, false)
	l.awaitWhole(3)
	number := recordOf(l.w.State.View()).Standbys[0].Number
	l.directories[number].astray = true
	l.w.Run(20 * time.Second)
	if l.awaitWhole(3); len(l.w.broken) > 0 || l.directories[number].astray {
		t.Errorf("the standby was not cloned: %s\n%s", strings.Join(l.w.broken, "\n"), l.w.Trace())
	}
}

// newLedger deploys a database with so many copies.
func newLedger(w *World, copies int, strict bool) *ledger {
	w.all = &strings.Builder{}
	w.App(ledgerKey.App)
	l := startLedger(w, ledgerTick)
	l.deploy(copies, strict)
	return l
}

// startLedger starts the model of Postgres, for the database with ledgerKey.
func startLedger(w *World, tickEvery time.Duration) *ledger {
	l := &ledger{
		w: w, tickEvery: tickEvery, directories: map[int32]*directory{}, servers: map[api.ProcessID]*postgres{}, leaders: map[*Server]*leaderLoop{},
		clients: map[*node]api.ProcessID{}, slow: map[*node]bool{}, disks: map[*node]diskFault{},
	}
	l.tick()
	return l
}

// runLedger simulates a database with two to four copies, on three to five nodes.
func runLedger(seed uint64) *ledger {
	r := &run{Config: Config{Servers: 3, Nodes: 3 + int(seed%3)}, apps: []api.AppName{ledgerKey.App}}
	r.w = NewCluster(seed, r.Servers, r.Nodes)
	w, copies := r.w, min(r.Nodes, []int{3, 3, 2, 4}[seed%4])
	strict := seed%5 == 0
	l := newLedger(w, copies, strict)
	l.awaitWhole(copies)
	if l.strict = strict; seed%2 == 0 {
		l.forget()
	}
	for round := 0; round < 4 && len(w.broken) == 0; round++ {
		l.awaitWhole(copies)
		w.faulty = true
		for range 12 {
			l.fault(r, copies)
			l.awaitChange()
		}
		w.faulty = false
		l.heal()
		r.calm()
	}
	l.awaitWhole(copies)
	return l
}

func (l *ledger) deploy(copies int, strict bool) {
	spec, id := database(), l.w.rand.Release()
	spec.Copies, spec.Strict, spec.Scale.Ask.CPU = copies, strict, api.MilliCPU(50+l.w.pick(2))
	release := api.Release{ID: id, App: ledgerKey.App, Services: []api.ServiceSpec{spec},
		ServiceDigests: map[api.ServiceName]string{spec.Name: "same"}}
	l.w.Submit("ann", state.CreateRelease{Release: release}, func(state.Result) {
		l.w.Submit("ann", state.CreateDeployment{
			Deployment: api.Deployment{ID: l.w.rand.Deployment(), App: ledgerKey.App, Release: id, Author: "ann"},
		}, nil)
	})
}

// awaitChange lets some seconds pass. Half of the time it ends soon after the roles have changed, so that the next fault
// meets a change that is half done.
func (l *ledger) awaitChange() {
	before, eager := state.DatabaseOf(recordOf(l.w.State.View())), l.w.pick(2) == 0
	l.w.RunUntil(time.Duration(1+l.w.pick(20))*time.Second, func(v *state.View) bool {
		return eager && state.DatabaseOf(recordOf(v)) != before
	})
	l.w.Run(time.Duration(l.w.pick(600)) * time.Millisecond)
}

func (l *ledger) fault(r *run, copies int) {
	w := l.w
	n, primary := w.nodes[w.pick(len(w.nodes))], w.byID[recordOf(w.State.View()).Current.Node]
	switch w.pick(14) {
	case 0:
		w.note("the standby on %s is slow: %t", n.id, !l.slow[n])
		l.slow[n] = !l.slow[n]
	case 1:
		w.note("%s and %s are cut apart", n.id, primary.id)
		if n != primary {
			w.Cut(string(n.id), string(primary.id))
			w.Cut(string(primary.id), string(n.id))
		}
	case 2:
		if ids := slices.Sorted(maps.Keys(l.servers)); len(ids) > 0 {
			s := l.servers[ids[w.pick(len(ids))]]
			w.note("%s crashes", s.id)
			s.node.exit(s.proc, 0, 137)
		}
	case 3:
		w.Submit("ann", state.RestartService{Key: ledgerKey}, nil)
	case 4:
		l.deploy(copies, l.strict)
	case 5:
		r.nodeFault("power", primary)
	case 6:
		w.note("%s is cut off from the servers", primary.id)
		w.Isolate(string(primary.id))
	case 7, 8:
		l.sicken(primary, sicknesses[w.pick(len(sicknesses))])
	case 9:
		l.sicken(n, sicknesses[w.pick(len(sicknesses))])
	case 10:
		l.heal()
	default:
		r.fault(ledgerFaults[w.pick(len(ledgerFaults))])
	}
}

// awaitWhole waits until the database has all its copies in step, nothing is left to replace, and it takes commits.
func (l *ledger) awaitWhole(copies int) {
	w, acked := l.w, len(l.acked)
	whole := func(v *state.View) bool {
		r := recordOf(v)
		return r != nil && len(l.acked) > acked && len(r.Standbys) == copies-1 && v.NoFailover(r) == "" && Converged(v) &&
			!slices.ContainsFunc(r.Standbys, func(s api.Standby) bool { return s.Status != api.StandbySync })
	}
	for end := w.Now.Add(settleWithin); !whole(w.State.View()) && len(w.broken) == 0; w.Run(time.Second) {
		if r := recordOf(w.State.View()); w.Now.After(end) {
			w.fail("the database is not whole within %s of calm: %+v, %+v", settleWithin, r, r.Replication)
		}
	}
}
