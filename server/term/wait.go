package term

import (
	"context"
	"iter"
	"sync"
	"time"

	"slipway/raftstore/state"
	"slipway/server/panics"
)

// Views reads the replicated state, and waits for it.
type Views interface {
	View() *state.View
	// Next returns a view whose index is above after, as soon as there is one.
	Next(ctx context.Context, after uint64) (*state.View, error)
}

// Sleep waits for a time, and reports whether ctx still lasts.
func Sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
	return ctx.Err() == nil
}

// Ticks yields at regular intervals until ctx ends, first after one of them.
func Ticks(ctx context.Context, every time.Duration) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		tick := time.NewTicker(every)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case at := <-tick.C:
				if !yield(at) {
					return
				}
			}
		}
	}
}

// Every calls do now, and then at regular intervals until ctx ends.
func Every(ctx context.Context, every time.Duration, do func()) {
	do()
	for range Ticks(ctx, every) {
		do()
	}
}

// Follow yields the present state, and then the newest one after each change, until ctx ends or the store is closed. It
// rests between two, because the state may change thousands of times a second.
func Follow(ctx context.Context, s Views, rest time.Duration) iter.Seq[*state.View] {
	return func(yield func(*state.View) bool) {
		for v := s.View(); yield(v); {
			if rest > 0 && !Sleep(ctx, rest) {
				return
			}
			var err error
			if v, err = s.Next(ctx, v.Index()); err != nil {
				return
			}
		}
	}
}

// Await returns the first state that is as wanted, or why there will be none.
func Await(ctx context.Context, s Views, wanted func(*state.View) bool) (*state.View, error) {
	for v := s.View(); ; {
		if wanted(v) {
			return v, nil
		}
		var err error
		v, err = s.Next(ctx, v.Index())
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		} else if err != nil {
			return nil, err
		}
	}
}

// AwaitFor is Await with a limit. It reports whether the state has become as wanted.
func AwaitFor(ctx context.Context, s Views, limit time.Duration, wanted func(*state.View) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	_, err := Await(ctx, s, wanted)
	return err == nil
}

// While calls work with a context that ends as soon as broken finds an error in the state. If work fails then, that
// error is returned. A stream to a node without power would wait much longer.
func While(ctx context.Context, s Views, broken func(*state.View) error, work func(context.Context) error) error {
	own, cancel := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		defer panics.Recover(ctx)
		for v := range Follow(own, s, 0) {
			if err := broken(v); err != nil {
				cancel(err)
				return
			}
		}
	})
	err := work(own)
	cancel(nil)
	watcher.Wait()
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	}
	if cause := broken(s.View()); cause != nil {
		return cause
	}
	if cause := context.Cause(own); cause != context.Canceled { // it has healed since
		return cause
	}
	return err
}

// Backoff is a wait that doubles with each failure in a row, from Min to Max.
type Backoff struct{ Min, Max time.Duration }

// After returns the wait after a number of failures, which is at least 1.
func (b Backoff) After(failures int) time.Duration {
	wait := b.Min
	for ; failures > 1 && wait < b.Max; failures-- {
		wait *= 2
	}
	return min(wait, b.Max)
}

// Turns limits how much work of a kind is done at the same time.
type Turns chan struct{}

// NewTurns returns so many turns.
func NewTurns(n int) Turns { return make(Turns, n) }

// Take calls work when a turn is free, and holds it meanwhile. work must not wait for other operations.
func (t Turns) Take(ctx context.Context, work func() error) error {
	select {
	case t <- struct{}{}:
		defer func() { <-t }()
		return work()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
