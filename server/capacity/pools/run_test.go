package pools

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"slipway/api"
	phases "slipway/api/pools"
	"slipway/e2e/virtual"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	step "slipway/server/steps/pools"
)

// world is a state, and a provider whose machines join at once. mu guards all of it.
type world struct {
	*statetest.Rack
	mu       sync.Mutex
	machines map[api.NodeID]bool
	calls    []string
	wanted   int           // nodes that each pool needs
	slow     time.Duration // that each call takes
	broken   error         // what list returns
}

// called records a call, and waits as long as it takes.
func (w *world) called(ctx context.Context, what string) error {
	w.mu.Lock()
	w.calls = append(w.calls, what)
	slow := w.slow
	w.mu.Unlock()
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(slow):
		return nil
	}
}

func (w *world) Add(ctx context.Context, m Machine) error {
	if err := w.called(ctx, "add "+string(m.Pool)); err != nil {
		return err
	}
	w.mu.Lock()
	w.machines[m.ID] = true
	w.mu.Unlock()
	_, err := w.Propose(ctx, state.Entry{At: time.Now(), Command: state.RegisterNode{Node: api.Node{
		ID: m.ID, Name: string(m.ID), BootID: "1", Capacity: api.Amount{CPU: 1000, Memory: api.GiB},
	}}})
	return err
}

func (w *world) Remove(ctx context.Context, m Machine) error {
	if err := w.called(ctx, "remove "+string(m.Pool)); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.machines, m.ID)
	return nil
}

func (w *world) List(_ context.Context, pool api.PoolName) (out []api.NodeID, _ error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for id := range w.machines {
		if strings.HasPrefix(string(id), string(pool)) {
			out = append(out, id)
		}
	}
	return out, w.broken
}

// missing says how many nodes a pool lacks.
func (w *world) missing(v *state.View, t step.Trial, _ time.Time, _ *api.IDs) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	have := t.Add - len(t.Without)
	for n := range v.Nodes() {
		if n.Pool == t.Pool && n.Eligible() {
			have++
		}
	}
	return max(0, w.wanted-have), nil
}

func start(t *testing.T, names ...api.PoolName) (*world, *Runner) {
	w := &world{Rack: statetest.NewWith(t, statetest.Options{Clock: time.Now}), machines: map[api.NodeID]bool{}, wanted: 1}
	for _, name := range names {
		w.Must(state.SetGrowth{Pool: name, Growth: &phases.Growth{Max: 3, Provider: phases.Command, Program: "/cloud",
			Idle: time.Minute}})
	}
	seed := uint64(0)
	return w, New(Config{
		Store: w, Missing: w.missing, Now: time.Now, Log: slog.New(slog.DiscardHandler), Rand: func() uint64 { seed++; return seed },
		Open:      func(*state.Fleet) (Provider, error) { return w, nil },
		NewSecret: func(api.NodeID) (sealed, hash []byte, err error) { return []byte("s"), []byte("h"), nil },
		Machine:   func(f *state.Fleet, id api.NodeID) (Machine, error) { return Machine{ID: id, Pool: f.Pool}, nil },
	})
}

// lead lets a server be the leader for a while.
func lead(t *testing.T, r *Runner, d time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	if err := r.Run(ctx); err != nil {
		t.Fatal(err)
	}
}

// TestRun: machines come when they are needed and go when they are not, in every pool, and one slow provider delays
// nothing else.
func TestRun(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		w, r := start(t, "a", "b")
		w.slow = time.Minute
		lead(t, r, 3*time.Minute)
		if slices.Sort(w.calls); !slices.Equal(w.calls, []string{"add a", "add b"}) || len(w.machines) != 2 {
			t.Fatalf("calls %q, machines %v; next: %s", w.calls, w.machines, r.Next("a"))
		}
		w.wanted = 0
		lead(t, r, 10*time.Minute)
		if len(w.machines) != 0 || len(w.calls) != 4 || len(slices.Collect(w.View().Nodes())) != 0 {
			t.Fatalf("calls %q, machines %v; next: %s", w.calls, w.machines, r.Next("a"))
		}
	})
}

// TestAnotherLeader: a leader that ends while its provider creates a machine leaves it to the next one, which asks for
// the same machine again.
func TestAnotherLeader(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		w, r := start(t, "a")
		w.slow = time.Minute
		lead(t, r, 30*time.Second)
		f, _ := w.View().Fleet("a")
		if len(w.calls) != 1 || len(w.machines) != 0 || len(f.Machines) != 1 || f.Machines[0].Phase != phases.Asked {
			t.Fatalf("calls %q, machines %+v", w.calls, f.Machines)
		}
		id := f.Machines[0].ID
		lead(t, r, 10*time.Minute)
		if len(w.calls) != 2 || len(w.machines) != 1 || !w.machines[id] {
			t.Errorf("calls %q, machines %v, want %s", w.calls, w.machines, id)
		}
	})
}

// TestProblems: what a provider cannot do is told, once, and so is when it can again.
func TestProblems(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		w, r := start(t, "a")
		w.broken = errors.New("no login")
		lead(t, r, 5*time.Minute)
		if next := r.Next("a"); len(w.calls) != 0 || !strings.Contains(next, "no login") {
			t.Errorf("calls %q, next: %s", w.calls, next)
		}
		w.broken = nil
		lead(t, r, 5*time.Minute)
		var told []string
		for _, e := range w.View().Events() {
			if strings.HasPrefix(e.Type, "provider.") {
				told = append(told, e.Type+" "+e.Object)
			}
		}
		if !slices.Equal(told, []string{"provider.failed a", "provider.recovered a"}) || len(w.machines) != 1 {
			t.Errorf("events %q, machines %v", told, w.machines)
		}
	})
}

// careless makes a machine that never joins and then fails, and removes nothing.
type careless struct{ *world }

func (c careless) Add(_ context.Context, m Machine) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.machines[m.ID] = true
	return errors.New("no DNS record")
}

func (careless) Remove(context.Context, Machine) error { return nil }

// TestCarelessProvider: the error of an add stays when the machine is listed, and a remove without effect is told.
func TestCarelessProvider(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		w, r := start(t, "a")
		r.Open = func(*state.Fleet) (Provider, error) { return careless{w}, nil }
		says := func(after time.Duration, want string) {
			t.Helper()
			lead(t, r, after)
			if f, _ := w.View().Fleet("a"); !slices.ContainsFunc(f.Machines, func(m state.FleetMachine) bool {
				return strings.Contains(m.Reason+m.Problem, want)
			}) {
				t.Errorf("no machine says %q: %+v", want, f.Machines)
			}
		}
		says(5*time.Minute, "no DNS record")
		says(25*time.Minute, "says that it has removed it, but still lists it")
	})
}
