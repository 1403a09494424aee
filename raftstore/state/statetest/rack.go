package statetest

import (
	"cmp"
	"sync"
	"time"

	"slipway/raftstore/state"
)

// T is the part of a test that a Rack needs. Both *testing.T and *rapid.T have it.
type T interface {
	Helper()
	Fatalf(format string, args ...any)
}

// Options say how a rack differs from the default one.
type Options struct {
	// Settings replace the default settings: the name "test", the cluster "c1" and the domain "rack.test".
	Settings state.Rack
	// PreviousFormat starts the rack as one whose upgrade is not finished. FinishUpgrade raises its format.
	PreviousFormat bool
	// Format starts the rack in a certain format, to create records as an older version stored them.
	Format uint32
	// Actor is the author of the test's commands. The default is "ann".
	Actor string
	// Now is the time at which the rack's clock starts. The default is time.Unix(1e9, 0).
	Now time.Time
	// Tick is how far the clock advances before each of the test's commands. By default it stands still.
	Tick time.Duration
	// Clock replaces the rack's clock, for example with time.Now.
	Clock func() time.Time
}

// Rack is a state to which a test applies commands. It is also a store for the code under test. Its methods are safe
// for concurrent use.
type Rack struct {
	// Now is the time of the test's commands, unless Options.Clock is set. A test changes it to let time pass.
	Now time.Time

	t       T
	options Options

	mu      sync.Mutex
	state   *state.State
	changed chan struct{} // closed by the next entry
}

// New returns a configured rack that has the newest format.
func New(t T) *Rack {
	t.Helper()
	return NewWith(t, Options{})
}

// NewWith is New with options.
func NewWith(t T, o Options) *Rack {
	t.Helper()
	o.Actor = cmp.Or(o.Actor, "ann")
	o.Settings = cmp.Or(o.Settings, state.Rack{Name: "test", ClusterID: "c1", Domain: "rack.test"})
	format := cmp.Or(o.Format, state.FormatNewest)
	if o.PreviousFormat {
		format = state.FormatFloor
	}
	r := &Rack{
		Now: cmp.Or(o.Now, time.Unix(1e9, 0).UTC()), t: t, options: o, state: state.New(), changed: make(chan struct{}),
	}
	r.Must(state.ConfigureRack{Rack: o.Settings}, state.RaiseFormat{To: format}) // in the order of a real bootstrap
	return r
}

// FinishUpgrade raises a rack that was started with Options.PreviousFormat to the newest format.
func (r *Rack) FinishUpgrade() {
	r.t.Helper()
	r.Must(state.RaiseFormat{To: state.FormatNewest})
}

// Must applies commands, and returns the result of the last one. It ends the test if the state rejects a command or
// drops a part of it.
func (r *Rack) Must(commands ...state.Command) (last state.Result) {
	r.t.Helper()
	for _, cmd := range commands {
		last = r.MustAt(r.tick(), cmd)
	}
	return last
}

// MustAt is Must at a given time. It does not change the rack's clock.
func (r *Rack) MustAt(at time.Time, commands ...state.Command) (last state.Result) {
	r.t.Helper()
	for _, cmd := range commands {
		last = r.Apply(state.Entry{At: at, Actor: r.options.Actor, Command: cmd})
		if last.Err != nil {
			r.t.Fatalf("%s was rejected: %v", cmd.Type(), last.Err)
		}
		if len(last.Dropped) > 0 {
			r.t.Fatalf("parts of %s were dropped: %q", cmd.Type(), last.Dropped)
		}
	}
	return last
}

// Try applies a command that may be rejected, and returns its result.
func (r *Rack) Try(cmd state.Command) state.Result {
	return r.Apply(state.Entry{At: r.tick(), Actor: r.options.Actor, Command: cmd})
}

// tick returns the time of the test's next command.
func (r *Rack) tick() time.Time {
	if r.options.Clock != nil {
		return r.options.Clock()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.options.Tick != 0 {
		r.Now = r.Now.Add(r.options.Tick)
	}
	return r.Now
}
