package vault

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"slipway/api"
)

const (
	// exchangeEvery is how often a server compares its index with the others, and tries again to fetch what it lacks.
	exchangeEvery = time.Minute
	// lostAgain is when a file without a whole copy is looked for again.
	lostAgain = time.Hour
	// fetchesMax is how many files are fetched at the same time, and failuresMax after how many failures a round ends.
	fetchesMax, failuresMax = 8, 20
)

// Run keeps the vault of this server complete and whole, until ctx ends.
func (s *Store) Run(ctx context.Context) {
	defer s.end()
	var loops sync.WaitGroup
	defer loops.Wait()
	loops.Go(func() {
		for ok := true; ok; ok = sleep(ctx, exchangeEvery, s.woken) {
			if err := s.repair(ctx); err != nil && ctx.Err() == nil {
				s.cfg.Log.Warn("files of the vault are missing on this server", "err", err)
			}
		}
	})
	loops.Go(func() {
		for sleep(ctx, time.Hour, nil) {
			s.scrub(ctx, func(name string) bool { return Due(name, time.Now(), 24) })
		}
	})
	// A server that has just started may not know the others yet, so the first rounds come sooner.
	for wait := time.Second; sleep(ctx, wait, nil); wait = min(4*wait, exchangeEvery) {
		if err := s.exchange(ctx, time.Now()); err != nil {
			s.cfg.Log.Warn("changes of the vault not recorded", "err", err)
		}
	}
}

// Due reports whether it is the turn of a file in the present hour, if each is checked once in so many hours. It needs
// no memory of earlier checks, so restarts and elections do not start them over.
func Due(name string, now time.Time, hours int) bool {
	return int64(hashOf(name)%uint32(hours)) == now.Unix()/3600%int64(hours)
}

// sleep waits for a time or a value, and reports whether ctx still lasts.
func sleep(ctx context.Context, d time.Duration, early <-chan struct{}) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	case <-early:
	}
	return ctx.Err() == nil
}

// signal leaves a value in a channel, unless it has one.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (s *Store) wake() { signal(s.woken) }

// scrub reads the copies on this server whose turn it is.
func (s *Store) scrub(ctx context.Context, due func(name string) bool) {
	for _, e := range s.entries(func(e entry) bool { return e.held && due(e.Name) }) {
		if ctx.Err() == nil {
			_ = s.verify(ctx, e.id) // it has logged the damage
		}
	}
}

// repair fetches the files that this server lacks, the newest first: the fewest servers have these.
func (s *Store) repair(ctx context.Context) error {
	wanted := s.entries(func(e entry) bool {
		return !e.held && !e.Removed && !e.Evicted && time.Since(s.lost[e.id]) > lostAgain
	})
	slices.SortFunc(wanted, func(a, b entry) int { return b.Version.compare(a.Version) })
	var fetches errgroup.Group
	fetches.SetLimit(fetchesMax)
	failed := make(chan struct{}, failuresMax)
	for _, e := range wanted {
		if len(failed) == failuresMax || ctx.Err() != nil {
			break
		}
		fetches.Go(func() error {
			err := s.fetch(ctx, e.id)
			if api.CodeOf(err) == api.CodeUnavailable {
				signal(failed)
			}
			return err
		})
	}
	return fetches.Wait()
}

// Missing returns the names of the files that the rack has stored and this server lacks.
func (s *Store) Missing(ctx context.Context) (names []string, err error) {
	if err := s.catchUp(ctx); err != nil {
		return nil, err
	}
	for _, e := range s.entries(func(e entry) bool { return !e.held && !e.Removed && !e.Evicted }) {
		names = append(names, e.Name)
	}
	return names, nil
}

// FetchAll fetches all files that this server lacks. It returns the sorted names of those that have no whole copy.
func (s *Store) FetchAll(ctx context.Context) (lost []string, err error) {
	fetches, ctx := errgroup.WithContext(ctx)
	fetches.SetLimit(fetchesMax)
	for _, e := range s.entries(func(e entry) bool { return !e.held && !e.Removed && !e.Evicted }) {
		fetches.Go(func() error {
			if err := s.fetch(ctx, e.id); !errors.Is(err, ErrDamaged) {
				return err
			}
			return nil
		})
	}
	err = fetches.Wait()
	for _, e := range s.entries(func(e entry) bool { return !s.lost[e.id].IsZero() }) {
		lost = append(lost, e.Name)
	}
	return lost, err
}

// fetch copies a file to this server from the first source whose copy is whole.
func (s *Store) fetch(ctx context.Context, i id) error {
	var failed failures
	for _, from := range s.sources(i) {
		if now, _ := s.lookUp(i.Name); now != (entry{id: i}) { // it has arrived or was removed meanwhile
			return nil
		}
		r, err := from.open(ctx)
		if err == nil {
			err = s.receive(ctx, anyTerm, i, r)
			r.Close()
		}
		if err == nil || ctx.Err() != nil || api.CodeOf(err) == api.CodeExhausted {
			return err
		}
		failed.add(from, err)
	}
	err := failed.err(i.Name)
	s.mu.Lock()
	defer s.mu.Unlock()
	if now, _ := s.index.Get(i.Name); now == (entry{id: i}) && errors.Is(err, ErrDamaged) && !s.putting[i.Name] {
		s.lost[i] = time.Now()
	}
	return err
}
