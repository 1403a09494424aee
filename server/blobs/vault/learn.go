package vault

import (
	"context"
	"fmt"
	"sync"
	"time"

	"slipway/api"
)

// lead returns the term of this server as the leader, once it knows what earlier leaders have stored.
func (s *Store) lead(ctx context.Context) (uint64, error) {
	term, leads := s.cfg.Term()
	if !leads {
		return 0, api.Errorf(api.CodeNotLeader, "only the leader of the rack changes the vault")
	}
	return term, s.learn(ctx, term, leads)
}

// catchUp makes sure that this server knows every change that was acknowledged.
func (s *Store) catchUp(ctx context.Context) error {
	term, leads := s.cfg.Term()
	return s.learn(ctx, term, leads)
}

// learn records what a majority of the servers knows. A leader needs to do so only once.
func (s *Store) learn(ctx context.Context, term uint64, leads bool) error {
	select {
	case s.learning <- struct{}{}:
		defer func() { <-s.learning }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if leads && s.learned == term {
		return nil
	}
	err := s.majority(ctx, func(ctx context.Context, p Peer) error {
		d, err := s.compare(ctx, p, term)
		if err != nil {
			return err
		}
		entries, err := entriesOf(d.Entries)
		if err != nil {
			return err
		}
		return s.adopt(entries)
	})
	if err != nil {
		return fmt.Errorf("ask the other servers about the vault: %w", err)
	}
	if leads {
		s.learned = term
	}
	return nil
}

// adopt records the entries of other servers that are newer than those of this one.
func (s *Store) adopt(entries []entry) error {
	var news []entry
	s.mu.Lock()
	for _, e := range entries {
		if old, had := s.index.Get(e.Name); !had || e.compare(old) > 0 {
			news = append(news, e)
		}
	}
	s.mu.Unlock()
	if len(news) == 0 {
		return nil
	}
	defer s.wake()
	return s.record(anyTerm, changesOf(news)...)
}

// markerMin is how long the marker of a removal stays at least, for the transfers of the file that are under way.
const markerMin = time.Hour

// census is what the other servers have said about their indexes.
type census struct {
	whole bool // all have answered
	// newest has their newest entry of each name in the shards that differ, and live the names that one has not removed.
	newest map[string]entry
	live   map[string]bool
	// told is how many have sent a shard, and named how many of these have a name.
	told  [shards]int
	named map[string]int
}

// takeCensus asks all other servers.
func (s *Store) takeCensus(ctx context.Context) *census {
	peers, err := s.cfg.Peers()
	c := &census{whole: err == nil, newest: map[string]entry{}, live: map[string]bool{}, named: map[string]int{}}
	var mu sync.Mutex
	var asked sync.WaitGroup
	for _, p := range peers {
		asked.Go(func() {
			d, err := s.compare(ctx, p, 0)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				err = c.add(d)
			}
			if err != nil {
				c.whole = false
				s.cfg.Log.Debug("vault not compared", "server", p.Name, "err", err)
			}
		})
	}
	asked.Wait()
	return c
}

func (c *census) add(d difference) error {
	entries, err := entriesOf(d.Entries)
	for _, n := range d.Shards {
		c.told[uint(n)%shards]++
	}
	for _, e := range entries {
		c.named[e.Name]++
		c.live[e.Name] = c.live[e.Name] || !e.Removed
		if e.compare(c.newest[e.Name]) > 0 {
			c.newest[e.Name] = e
		}
	}
	return err
}

// spent reports whether no other server needs the marker of a removal any more.
func (c *census) spent(e entry, now time.Time) bool {
	return e.Removed && c.whole && !c.live[e.Name] && now.Sub(e.Version.time()) > markerMin
}

// exchange learns from all other servers, and forgets the removals that have done their work. The leader is the first
// to forget one, because only it knows about the bucket.
func (s *Store) exchange(ctx context.Context, now time.Time) error {
	c := s.takeCensus(ctx)
	var news []entry
	for name, e := range c.newest {
		if _, live := s.lookUp(name); live || !c.spent(e, now) {
			news = append(news, e)
		}
	}
	if err := s.adopt(news); err != nil {
		return err
	}
	done := func(e entry) bool { return c.named[e.Name] < c.told[shardOf(e.Name)] }
	if _, leads := s.cfg.Term(); leads {
		done = s.outOfBucket()
	}
	for _, e := range s.entries(func(e entry) bool { return c.spent(e, now) && done(e) }) {
		if err := s.forget(e); err != nil {
			return err
		}
	}
	return nil
}

// outOfBucket returns a function that reports whether the bucket is known to be rid of a removed file.
func (s *Store) outOfBucket() func(entry) bool {
	folders, err := s.cfg.Folders()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mirror == nil || !s.mirror.listed {
		return func(entry) bool { return err == nil && len(folders) == 0 }
	}
	there := map[string]bool{}
	for i := range s.mirror.stale {
		there[i.Name] = true
	}
	return func(e entry) bool { return !there[e.Name] }
}
