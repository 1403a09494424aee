package term

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"slipway/raftstore/state"
	"slipway/server/panics"
)

// Work is what the leader has to do for each key that the state asks for.
type Work[K comparable, V any] struct {
	// Wanted returns the keys, each with what Do gets. It is called for every change of the state, but at most once in
	// Rest.
	Wanted func(*state.View) map[K]V
	Rest   time.Duration
	// Do does the work of a key, and records the result. Its context ends when the key is no longer wanted. If it still is
	// when Do returns, Do is called again: after an error with a back-off, and else after a change of the state. A panic
	// counts as an error; see package panics for the goroutines that Do starts.
	Do func(ctx context.Context, item V) error
	// Same, unless it is nil, reports whether a call that began with one item can go on with another. If not, its context
	// ends, and Do is called anew.
	Same func(began, now V) bool
	// Failed is logged with each error.
	Failed string
	Log    *slog.Logger
}

// again is the wait after Do has failed.
var again = Backoff{Min: time.Second, Max: 30 * time.Second}

// Each does work until ctx ends, and then waits for all of it. Keys do not wait for one another, and no key has two
// calls of Do at a time.
func Each[K comparable, V any](ctx context.Context, s Views, w Work[K, V]) {
	e := &each[K, V]{Work: w, store: s, running: map[K]call[V]{}, failures: map[K]int{},
		ended: make(chan result[K])}
	defer e.calls.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	changes := Changes(ctx, s, w.Rest, &e.calls)
	for {
		select {
		case _, open := <-changes:
			if !open {
				return
			}
		case r := <-e.ended:
			e.running[r.key].cancel()
			delete(e.running, r.key)
			e.failures[r.key] = r.failures
		}
		_ = panics.Catch(ctx, func() error { // after a panic in Wanted or Same, running calls go on
			e.look(ctx)
			return nil
		})
	}
}

// Changes returns a channel that has a value now, and after each change of the state; see Follow. It is closed when
// there will be no more. Its goroutine belongs to group.
func Changes(ctx context.Context, s Views, rest time.Duration, group *sync.WaitGroup) <-chan struct{} {
	changes := make(chan struct{}, 1)
	group.Go(func() {
		defer close(changes)
		for range Follow(ctx, s, rest) {
			select {
			case changes <- struct{}{}:
			default: // nobody has looked since the last one
			}
		}
	})
	return changes
}

// each is one call of Each. Only its goroutine uses the maps.
type each[K comparable, V any] struct {
	Work[K, V]
	store    Views
	running  map[K]call[V] // also those that were cancelled, and have not returned
	failures map[K]int     // in a row
	ended    chan result[K]
	calls    sync.WaitGroup
}

// result is the end of a call of Do.
type result[K comparable] struct {
	key      K
	failures int
}

// look starts and cancels calls, so that they match the newest state.
func (e *each[K, V]) look(ctx context.Context) {
	v := e.store.View()
	wanted := e.Wanted(v)
	for key, c := range e.running {
		if now, ok := wanted[key]; !ok || e.Same != nil && !e.Same(c.item, now) {
			c.cancel()
		}
	}
	for key := range e.failures {
		if _, ok := wanted[key]; !ok {
			delete(e.failures, key)
		}
	}
	for key, item := range wanted {
		if _, runs := e.running[key]; runs || ctx.Err() != nil {
			continue
		}
		own, cancel := context.WithCancel(ctx)
		e.running[key] = call[V]{item, cancel}
		before := result[K]{key, e.failures[key]}
		e.calls.Go(func() {
			select {
			case e.ended <- e.call(own, before, item, v.Index()):
			case <-ctx.Done():
			}
		})
	}
}

// call calls Do, and then waits until it may be called again. seen is the index of the state that item is from.
func (e *each[K, V]) call(ctx context.Context, r result[K], item V, seen uint64) result[K] {
	what := fmt.Sprint("the leader's work on ", r.key)
	err := panics.Run(ctx, what, func(ctx context.Context) error { return e.Do(ctx, item) })
	if err == nil || ctx.Err() != nil {
		_, _ = e.store.Next(ctx, seen) // it fails when the key is no longer wanted
		return result[K]{key: r.key}
	}
	r.failures++
	if !errors.Is(err, panics.ErrRecovered) {
		e.Log.Warn(e.Failed, "of", r.key, "err", err)
	}
	Sleep(ctx, again.After(r.failures))
	return r
}

// call is a call of Do that has not returned.
type call[V any] struct {
	item   V
	cancel context.CancelFunc
}

// AppsRest is the Rest for work that looks at every app.
const AppsRest = 100 * time.Millisecond
