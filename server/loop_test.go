package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"slipway/api"
	"slipway/e2e/virtual"
	"slipway/raftstore"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// fakeStore is a store with one replica. It applies proposals at once, and sends updates to the loop that follows it.
type fakeStore struct {
	*statetest.Rack
	t       *testing.T
	updates chan raftstore.Update
	fail    error // if set, every proposal returns it

	mu      sync.Mutex
	batches []int // entries per proposal
}

func newFakeStore(t *testing.T) *fakeStore {
	return &fakeStore{Rack: statetest.NewWith(t, statetest.Options{Clock: time.Now}), t: t, updates: make(chan raftstore.Update, 1)}
}

func (f *fakeStore) Follow(context.Context, func(state.Changes) state.Changes) (*state.View, <-chan raftstore.Update) {
	return f.View(), f.updates
}

func (f *fakeStore) ProposeEach(_ context.Context, entries []state.Entry) ([]state.Result, error) {
	if f.fail != nil {
		return nil, f.fail
	}
	f.mu.Lock()
	f.batches = append(f.batches, len(entries))
	f.mu.Unlock()
	var results []state.Result
	for _, e := range entries {
		results = append(results, f.apply(e.Command))
	}
	return results, nil
}

// apply applies a command. If the loop has not received the last update yet, apply merges the two.
func (f *fakeStore) apply(c state.Command) state.Result {
	f.mu.Lock()
	defer f.mu.Unlock()
	r := f.Try(c)
	u := raftstore.Update{View: f.View(), Changes: r.Changes}
	select {
	case old := <-f.updates:
		u.Changes.Merge(old.Changes)
	default:
	}
	f.updates <- u
	return r
}

func (f *fakeStore) must(c state.Command) {
	f.t.Helper()
	if r := f.apply(c); r.Err != nil {
		f.t.Fatal(r.Err)
	}
}

func (f *fakeStore) loop(heartbeats map[api.NodeID]time.Time) *loop {
	return &loop{
		store: f, heartbeats: func() map[api.NodeID]time.Time { return heartbeats }, now: time.Now,
		unanswered: func() map[api.NodeID]time.Time { return nil }, canaries: func() map[api.CanaryID]api.CanaryCount { return nil },
		reached: func() map[api.NodeID]bool { return nil }, resumed: func() time.Time { return time.Time{} },
		proposed: func([]state.Entry) {}, processed: func(uint64) {}, advanced: func() {},
		seed: func() uint64 { return f.View().Index() + 1 }, log: slog.New(slog.DiscardHandler),
	}
}

// lead runs a loop during a function, and checks that the loop ends with its context.
func (f *fakeStore) lead(l *loop, during func()) {
	f.t.Helper()
	lost := errors.New("leadership lost")
	ctx, cancel := context.WithCancelCause(f.t.Context())
	ended := make(chan error, 1)
	go func() { ended <- l.run(ctx) }()
	during()
	cancel(lost)
	if err := <-ended; !errors.Is(err, lost) {
		f.t.Errorf("the loop ended with %v, want %v", err, lost)
	}
}

func (f *fakeStore) node(id api.NodeID) {
	f.must(state.RegisterNode{Node: api.Node{ID: id, Name: string(id), Capacity: api.Amount{CPU: 4000, Memory: api.GiB}}})
}

func (f *fakeStore) promote(app api.AppName, count int) {
	f.must(state.CreateApp{App: api.App{Name: app}})
	release := api.ReleaseID("R" + app)
	f.must(state.CreateRelease{Release: api.Release{ID: release, App: app, Services: []api.ServiceSpec{{
		Name: "worker", Minimum: 50, Maximum: 200, Scale: api.Scale{Count: count, Ask: api.Amount{CPU: 1, Memory: 1}},
	}}}})
	f.must(state.CreateDeployment{Deployment: api.Deployment{ID: api.DeploymentID("D" + app), App: app, Release: release}})
}

func (f *fakeStore) live() int {
	n := 0
	for range f.View().LiveProcesses() {
		n++
	}
	return n
}

func TestLoopActsOnWhatIsThereAndOnChanges(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newFakeStore(t)
		f.node("n1")
		f.promote("before", 2) // its update is dropped below: the first pass looks at everything
		<-f.updates
		f.lead(f.loop(map[api.NodeID]time.Time{}), func() {
			synctest.Wait()
			if n := f.live(); n != 2 {
				t.Errorf("%d processes live after the first pass, want 2", n)
			}
			f.promote("after", 3)
			synctest.Wait()
			if n := f.live(); n != 5 {
				t.Errorf("%d processes live after a change, want 5", n)
			}
			batches := len(f.batches)
			time.Sleep(5 * time.Second) // virtual
			synctest.Wait()
			if n := len(f.batches) - batches; n != 0 {
				t.Errorf("a rack at rest has %d proposals", n)
			}
		})
	})
}

func TestLoopLooksAtEverythingWhenTheClockIsSetBack(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newFakeStore(t)
		f.node("n1")
		var years atomic.Int64
		years.Store(1)
		l := f.loop(map[api.NodeID]time.Time{})
		l.now = func() time.Time { return time.Now().AddDate(int(years.Load()), 0, 0) }
		f.lead(l, func() {
			synctest.Wait()
			followed := f.updates
			f.updates = make(chan raftstore.Update, 1) // the loop does not hear of the app
			f.promote("shop", 1)
			f.updates = followed
			years.Store(0)
			f.updates <- raftstore.Update{View: f.View()}
			time.Sleep(pauseMax) // virtual
			synctest.Wait()
			if n := f.live(); n != 1 {
				t.Errorf("%d processes live, want 1", n)
			}
		})
	})
}

// TestLoopKeepsTheEarliestWakeUp: a pass for one app does not cancel the wake-up that another app needs. Here it is a
// process without a health check, which becomes ready after it has run for a while.
func TestLoopKeepsTheEarliestWakeUp(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newFakeStore(t)
		f.node("n1")
		f.promote("shop", 1)
		ready := func() bool {
			for p := range f.View().LiveProcesses() {
				return p.Ready
			}
			return false
		}
		f.lead(f.loop(map[api.NodeID]time.Time{}), func() {
			synctest.Wait()
			for p := range f.View().LiveProcesses() {
				f.must(state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{
					p.ID: {State: api.StateRunning, Health: api.HealthHealthy, Started: time.Now()},
				}))
			}
			for i := range 9 { // changes of other apps
				time.Sleep(api.WatchDefault / 10) // virtual
				f.must(state.CreateApp{App: api.App{Name: api.AppName("a" + string(rune('a'+i)))}})
			}
			synctest.Wait()
			if ready() {
				t.Error("the process is ready too soon")
			}
			time.Sleep(api.WatchDefault/10 + 100*time.Millisecond) // virtual
			synctest.Wait()
			if !ready() {
				t.Error("the process is not ready after its time")
			}
		})
	})
}

func TestLoopBoundsItsProposals(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newFakeStore(t)
		f.node("n1")
		for i := range 3 * batchMax {
			f.promote(api.AppName("a"+string(rune('a'+i/26))+string(rune('a'+i%26))), 1)
		}
		f.lead(f.loop(map[api.NodeID]time.Time{}), func() {
			synctest.Wait()
			if n := f.live(); n != 3*batchMax {
				t.Errorf("%d processes live, want %d", n, 3*batchMax)
			}
			for _, n := range f.batches {
				if n > batchMax {
					t.Errorf("a batch of %d entries, the limit is %d", n, batchMax)
				}
			}
		})
	})
}

// TestALargeChangeLeavesRoomForOthers: while a large change takes several passes, other apps get their copies too.
func TestALargeChangeLeavesRoomForOthers(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const apps, copies, most = 9, 10, 20
		f := newFakeStore(t)
		f.node("n1")
		for i := range apps {
			f.promote(api.AppName(fmt.Sprint("large", i)), copies)
		}
		l := f.loop(map[api.NodeID]time.Time{})
		l.decider.most = most
		all, before := 0, 0 // live copies after the last pass, and when the small app got its copy
		l.passed = func(time.Duration) {
			now := f.live()
			if all == 0 && now > 0 { // the large apps have their first copies
				f.promote("small", 1)
			}
			if now-all > most+copies {
				t.Errorf("one pass placed %d copies", now-all)
			}
			all = now
			for range f.View().LiveOf(api.ServiceKey{App: "small", Service: "worker"}) {
				if before == 0 {
					before = all
				}
			}
		}
		f.lead(l, func() {
			time.Sleep(time.Second) // virtual
			synctest.Wait()
			if all != apps*copies+1 || before == 0 || before >= all {
				t.Errorf("%d copies live, want %d; %d did when the small app had its own", all, apps*copies+1, before)
			}
		})
	})
}

func TestLoopEndsWhenItCannotPropose(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newFakeStore(t)
		f.node("n1")
		f.promote("shop", 1)
		f.fail = api.Errorf(api.CodeNotLeader, "this server does not lead the rack")
		if err := f.loop(map[api.NodeID]time.Time{}).run(t.Context()); api.CodeOf(err) != api.CodeNotLeader {
			t.Errorf("the loop ended with %v", err)
		}
	})
}

// TestLoopRestsAfterItThought: while changes keep coming, the leader pauses after each pass, longer if the pass took
// longer. So it is not busy all the time. The first change after a quiet time is handled at once.
func TestLoopRestsAfterItThought(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const thinks = 100 * time.Millisecond
		f := newFakeStore(t)
		l := f.loop(nil)
		l.seed = func() uint64 {
			time.Sleep(thinks) // virtual: how long a pass takes
			return 1
		}
		var passes []time.Time
		l.passed = func(time.Duration) { passes = append(passes, time.Now()) }
		f.lead(l, func() {
			time.Sleep(time.Minute) // virtual
			synctest.Wait()
			passes = nil
			began := time.Now()
			for i := range 20 {
				f.must(state.CreateApp{App: api.App{Name: api.AppName("a" + string(rune('a'+i)))}})
				time.Sleep(thinks / 4) // virtual
			}
			synctest.Wait()
			if len(passes) != 2 || passes[0].Sub(began) != thinks || passes[1].Sub(began) != (2+pauseShare)*thinks {
				t.Errorf("passes at %v of %v on", passes, began)
			}
		})
	})
}

// TestALostNodeIsReplacedAtOnce: the leader does not pause before the pass that finds a silent node, nor before the one
// that replaces its processes, however many other changes there are.
func TestALostNodeIsReplacedAtOnce(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const thinks = 500 * time.Millisecond
		f := newFakeStore(t)
		f.node("n1")
		f.promote("shop", 1)
		l := f.loop(nil)
		last := time.Now().Add(2 * time.Second)
		l.heartbeats = func() map[api.NodeID]time.Time { return map[api.NodeID]time.Time{"n1": last, "n2": time.Now()} }
		l.seed = func() uint64 {
			time.Sleep(thinks) // virtual: how long a pass takes
			return f.View().Index() + 1
		}
		var deadline, replaced time.Time
		l.passed = func(time.Duration) {
			// The node is unreachable first. The deadline is the end of the time in which other nodes can vouch for it.
			if n, _ := f.View().Node("n1"); n.Status != api.NodeDown {
				deadline = l.decider.livenessDue
			}
			for p := range f.View().ProcessesOn("n2") {
				if replaced.IsZero() && p.Live() {
					replaced = time.Now()
				}
			}
		}
		f.lead(l, func() {
			time.Sleep(5 * time.Second) // virtual: the process is on n1 by then
			f.node("n2")
			for i := range 200 { // changes all the time
				time.Sleep(thinks / 5) // virtual
				f.must(state.CreateApp{App: api.App{Name: api.AppName(fmt.Sprint("a", i))}})
			}
			synctest.Wait()
		})
		// A pass may have begun just before the deadline.
		if took := replaced.Sub(deadline); took <= 0 || took > 3*thinks {
			t.Errorf("replaced %v after the deadline, want at most %v", took, 3*thinks)
		}
	})
}

// TestLoopWakesUpAmidChanges: a change arrives during each pass, as with a large job.
func TestLoopWakesUpAmidChanges(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newFakeStore(t)
		f.node("n1")
		f.promote("shop", 1)
		l, n := f.loop(map[api.NodeID]time.Time{}), 0
		l.passed = func(time.Duration) {
			time.Sleep(api.WatchDefault / 100) // virtual
			n++
			f.apply(state.CreateApp{App: api.App{Name: api.AppName(fmt.Sprint("a", n))}})
		}
		f.lead(l, func() {
			time.Sleep(api.WatchDefault / 10) // virtual
			for p := range f.View().LiveProcesses() {
				f.must(state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{
					p.ID: {State: api.StateRunning, Health: api.HealthHealthy, Started: time.Now()},
				}))
			}
			time.Sleep(api.WatchDefault * 11 / 10) // virtual
			if all := slices.Collect(f.View().LiveProcesses()); len(all) != 1 || !all[0].Ready {
				t.Errorf("after its time, the process is not ready: %+v", all)
			}
		})
	})
}
