package registry

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// Limits of a Replicator.
const (
	replicasMax = 2                      // concurrent fetches
	passGap     = 100 * time.Millisecond // between two calls of Missing
	rescan      = time.Minute            // call Missing without a change: disks can lose data
	retryMin    = time.Second            // before the first retry, doubled for each further one
	retryMax    = time.Minute
)

// Replicator fetches missing items in the background, a few at a time, and retries those that failed.
type Replicator[T comparable] struct {
	// Missing returns the items to fetch, the most urgent first. It is called by one goroutine.
	Missing func() []T
	// Fetch fetches one item. It is called from several goroutines, and must end with its context.
	Fetch  func(context.Context, T) error
	Logger *slog.Logger
	// Left is called regularly with the number of missing items. It may be nil.
	Left func(int)

	hinted <-chan struct{} // works like changed in Run
}

// attempt describes the failed attempts to fetch an item.
type attempt struct {
	tries int
	after time.Time // time of the next retry
}

// Run fetches until ctx ends, and then returns nil. It calls Missing when changed receives a value, and once a minute.
func (p Replicator[T]) Run(ctx context.Context, changed <-chan struct{}) error {
	type result struct {
		what T
		err  error
	}
	var (
		missing []T
		scanned time.Time
		dirty   = true
		busy    = map[T]bool{}
		failed  = map[T]attempt{}
		results = make(chan result)
		copies  sync.WaitGroup
		timer   = time.NewTimer(0)
	)
	ctx, cancel := context.WithCancel(ctx)
	defer copies.Wait()
	defer cancel()
	defer timer.Stop()
	for {
		now := time.Now()
		if dirty && now.Sub(scanned) >= passGap || now.Sub(scanned) >= rescan {
			missing, dirty, scanned = p.Missing(), false, now
			failed = only(failed, missing)
		}
		if p.Left != nil {
			p.Left(len(missing))
		}
		start, wake := next(missing, busy, failed, now)
		for _, what := range start {
			busy[what] = true
			copies.Go(func() {
				err := p.Fetch(ctx, what)
				select {
				case results <- result{what, err}:
				case <-ctx.Done():
				}
			})
		}
		timer.Reset(time.Until(wakeUp(scanned, dirty, wake)))

		select {
		case <-ctx.Done():
			return nil
		case _, open := <-changed:
			dirty = true
			if !open {
				changed = nil
			}
		case <-p.hinted:
			dirty = true
		case <-timer.C:
		case res := <-results:
			delete(busy, res.what)
			if res.err == nil {
				delete(failed, res.what)
				missing = without(missing, res.what)
				continue
			}
			a := nextRetry(failed[res.what].tries, time.Now())
			if a.tries == 1 {
				p.Logger.Warn("content not replicated", "what", res.what, "err", res.err)
			}
			failed[res.what] = a
		}
	}
}

// next returns the items to start now, and the time of the next retry, or zero if there is none.
func next[T comparable](missing []T, busy map[T]bool, failed map[T]attempt, now time.Time) (start []T, wake time.Time) {
	for _, what := range missing {
		a := failed[what]
		switch {
		case busy[what]:
		case a.after.After(now):
			if wake.IsZero() || a.after.Before(wake) {
				wake = a.after
			}
		case len(busy)+len(start) < replicasMax:
			start = append(start, what)
		}
	}
	return start, wake
}

// nextRetry returns the time of the next retry after another failure.
func nextRetry(tries int, now time.Time) attempt {
	wait := min(retryMax, retryMin<<min(tries, 10))
	return attempt{tries + 1, now.Add(wait)}
}

// wakeUp returns when Run has to continue even if nothing happens.
func wakeUp(scanned time.Time, dirty bool, retry time.Time) time.Time {
	at := scanned.Add(rescan)
	if dirty {
		at = scanned.Add(passGap)
	}
	if !retry.IsZero() && retry.Before(at) {
		return retry
	}
	return at
}

// only returns the attempts for items that are still missing.
func only[T comparable](failed map[T]attempt, missing []T) map[T]attempt {
	out := map[T]attempt{}
	for _, what := range missing {
		if a, ok := failed[what]; ok {
			out[what] = a
		}
	}
	return out
}

func without[T comparable](list []T, what T) (out []T) {
	for _, x := range list {
		if x != what {
			out = append(out, x)
		}
	}
	return out
}
