package vault

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"slipway/api"
	"slipway/server/blobs/bucket"
	"slipway/server/panics"
)

// The waits after an error of the bucket.
const retryMin, retryMax = time.Second, 15 * time.Second

// lane is a queue of files of similar size, so that small ones never wait for a large one.
type lane struct {
	sizeMax int64
	workers int
	queue   []id
	filled  chan struct{}
}

// Mirror keeps the files of a vault in a folder of the bucket. Only the leader runs one.
type Mirror struct {
	store  *Store
	folder bucket.Folder
	// settled returns a time before which removals cannot matter to a restore from the bucket any more.
	settled func() time.Time
	tidying sync.Mutex // is held to list the folder or to remove from it

	// The lock of the store guards the rest.
	lanes    []*lane
	listed   bool
	has      map[id]time.Time // when it was found there
	waiting  map[id]waiter    // the files that the bucket lacks
	deferred map[id]deferral  // those of them that are not uploaded yet on purpose
	stale    map[id]time.Time // what the bucket has and the vault does not, since when
	problem  error            // of the last upload or list that failed
}

// waiter is a file that is not in the bucket.
type waiter struct {
	queued bool // it is in a lane, or on its way
	failed bool
}

// NewMirror returns a Mirror, which does nothing until it runs. What was removed from the vault stays in the bucket
// until settled returns a later time.
func (s *Store) NewMirror(folder bucket.Folder, settled func() time.Time) *Mirror {
	m := &Mirror{store: s, folder: folder, settled: settled, has: map[id]time.Time{}, waiting: map[id]waiter{},
		deferred: map[id]deferral{}, stale: map[id]time.Time{},
		lanes: []*lane{{sizeMax: smallMax, workers: 4}, {sizeMax: mediumMax, workers: 2},
			{sizeMax: 1<<63 - 1, workers: 1}}}
	for _, l := range m.lanes {
		l.filled = make(chan struct{}, 1)
	}
	return m
}

// Run copies files to the bucket and removes them there, until ctx ends. Only one Mirror of a Store may run at a time.
func (m *Mirror) Run(ctx context.Context) {
	defer m.attach()()
	var workers sync.WaitGroup
	defer workers.Wait()
	for _, l := range m.lanes {
		for range l.workers {
			workers.Go(func() {
				defer panics.Recover(ctx)
				m.work(ctx, l)
			})
		}
	}
	workers.Go(func() {
		for sleep(ctx, exchangeEvery, nil) {
			m.releaseDue(time.Now())
		}
	})
	for wait := retryMin; m.begin(ctx) != nil && sleep(ctx, wait, nil); {
		wait = min(2*wait, retryMax)
	}
	for sleep(ctx, exchangeEvery, nil) {
		if err := m.tidy(ctx); err != nil && ctx.Err() == nil {
			m.store.cfg.Log.Warn("removed files are still in the bucket", "err", err)
		}
	}
}

// attach makes the store report its changes, until detach. The files that it has already wait for the list.
func (m *Mirror) attach() (detach func()) {
	s := m.store
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mirror = m
	s.index.Scan(func(_ string, e entry) bool {
		if !e.Removed {
			m.waiting[e.id] = waiter{}
		}
		return true
	})
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.mirror = nil
	}
}

// begin finds out what the servers and the bucket have.
func (m *Mirror) begin(ctx context.Context) error {
	err := m.store.catchUp(ctx)
	if err == nil {
		_, err = m.list(ctx)
	}
	if err != nil {
		m.store.mu.Lock()
		defer m.store.mu.Unlock()
		m.problem = err
	}
	return err
}

// holds reports whether the bucket has a file. m may be nil. The caller has the lock.
func (m *Mirror) holds(i id) bool { return m != nil && !m.has[i].IsZero() }

// changed notes that an entry has replaced another one, which may be empty. The caller has the lock.
func (m *Mirror) changed(old, e entry) {
	if old.id != e.id {
		delete(m.waiting, old.id)
		delete(m.deferred, old.id)
		if m.holds(old.id) {
			delete(m.has, old.id)
			m.stale[old.id] = time.Now()
		}
	}
	if e.Removed || m.holds(e.id) {
		return
	}
	if e.Evicted && m.listed {
		delete(m.waiting, e.id)
		return
	}
	m.await(e.id)
	if e.held && (m.listed || old.id != e.id) { // what was only fetched is probably in the bucket
		m.enqueue(e.id)
	}
}

// await adds a file to those that wait. The caller has the lock.
func (m *Mirror) await(i id) {
	if _, waits := m.waiting[i]; !waits {
		m.waiting[i] = waiter{}
	}
}

// enqueue puts a file that waits into its lane, unless it is deferred. The caller has the lock.
func (m *Mirror) enqueue(i id) {
	_, deferred := m.deferred[i]
	if w := m.waiting[i]; !w.queued && !deferred {
		m.waiting[i] = waiter{queued: true, failed: w.failed}
		l := m.lanes[slices.IndexFunc(m.lanes, func(l *lane) bool { return i.Size <= l.sizeMax })]
		l.queue = append(l.queue, i)
		signal(l.filled)
	}
}

// work uploads the files of a lane, until ctx ends.
func (m *Mirror) work(ctx context.Context, l *lane) {
	for wait := retryMin; ctx.Err() == nil; {
		i, ok := m.take(l)
		if !ok {
			sleep(ctx, time.Hour, l.filled)
			continue
		}
		err := m.upload(ctx, i)
		if !m.uploaded(i, err) {
			wait = retryMin
			continue
		}
		sleep(ctx, wait, nil)
		wait = min(2*wait, retryMax)
	}
}

// take returns the next file of a lane that still waits.
func (m *Mirror) take(l *lane) (i id, ok bool) {
	m.store.mu.Lock()
	defer m.store.mu.Unlock()
	for !ok && len(l.queue) > 0 {
		i, l.queue = l.queue[0], l.queue[1:]
		_, ok = m.waiting[i]
	}
	if len(l.queue) > 0 {
		signal(l.filled) // for the next worker
	}
	return i, ok
}

// upload stores a file in the bucket and reads it back.
func (m *Mirror) upload(ctx context.Context, i id) error {
	f, err := os.Open(m.store.at(entry{id: i, held: true}))
	if err != nil {
		m.store.distrust(i, err)
		return err
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || info.Size() != i.Size {
		return errors.Join(err, m.store.verify(ctx, i), ErrDamaged)
	}
	if err := m.folder.Put(ctx, i.String(), f, i.Size); err != nil {
		return err
	}
	if err = m.readBack(ctx, i); errors.Is(err, ErrDamaged) {
		_ = m.store.verify(ctx, i)           // the damage may be here
		_ = m.folder.Remove(ctx, i.String()) // or the next leader would count it; a check finds it otherwise
		return fmt.Errorf("what bucket %s returns for %s is not what was stored there", m.folder.Client.URL(), i.Name)
	}
	return err
}

func (m *Mirror) readBack(ctx context.Context, i id) error {
	r, err := m.folder.Get(ctx, i.String())
	if err != nil {
		return err
	}
	defer r.Close()
	return m.store.cfg.Key.Verify(i.sealedAs(), r)
}

// uploaded records the result of an upload, and reports whether it has to be tried again.
func (m *Mirror) uploaded(i id, err error) (again bool) {
	m.store.mu.Lock()
	defer m.store.mu.Unlock()
	switch now, _ := m.store.index.Get(i.Name); {
	case now.id != i:
		m.stale[i] = time.Now()
	case err == nil:
		delete(m.waiting, i)
		m.has[i] = time.Now()
	case now.Evicted:
		delete(m.waiting, i)
	case !now.held: // it is queued again when it has been fetched
		m.waiting[i] = waiter{}
	default:
		m.waiting[i], m.problem = waiter{failed: true}, err
		m.enqueue(i)
		return true
	}
	return false
}

// tidy removes from the bucket what the vault has removed, unless something that was put before is not there yet.
// If the key may not delete, the files stay stale. The vault then keeps their markers, so that they do not come back.
func (m *Mirror) tidy(ctx context.Context) error {
	m.tidying.Lock()
	defer m.tidying.Unlock()
	for _, i := range m.removable(m.settled()) {
		if err := m.folder.Remove(ctx, i.String()); err != nil {
			return bucket.IgnoreDenied(err)
		}
		m.store.mu.Lock()
		delete(m.stale, i)
		m.store.mu.Unlock()
	}
	return nil
}

func (m *Mirror) removable(settled time.Time) (all []id) {
	s := m.store
	s.mu.Lock()
	defer s.mu.Unlock()
	oldest := version{Term: anyTerm}
	for i := range m.waiting {
		if m.lacksData(i) && i.Version.compare(oldest) < 0 {
			oldest = i.Version
		}
	}
	for i, since := range m.stale {
		if removal, _ := s.index.Get(i.Name); since.Before(settled) && removal.Version.compare(oldest) < 0 {
			all = append(all, i)
		}
	}
	return all
}

// Stored returns the names in the bucket of the files that the vault needs there.
func (m *Mirror) Stored() (names []string) {
	m.store.mu.Lock()
	defer m.store.mu.Unlock()
	for i := range m.has {
		names = append(names, m.folder.Prefix+i.String())
	}
	return names
}

// Progress says how far a Mirror is.
type Progress struct {
	// Known is false until the bucket was listed. Files and Waiting mean nothing before.
	Known bool
	// Files is how many the bucket has.
	Files int
	// Waiting is how many it lacks, WaitingSize their size, and Oldest when the first of them was put.
	Waiting     int
	WaitingSize api.Bytes
	Oldest      time.Time
	// Problem says why files wait; nil if nothing has failed.
	Problem error
	// Lost names the files that have no whole copy anywhere, sorted. They do not count as waiting.
	Lost []string
}

// Progress returns how far the Mirror is.
func (m *Mirror) Progress() Progress {
	s := m.store
	s.mu.Lock()
	defer s.mu.Unlock()
	p := Progress{Known: m.listed, Files: len(m.has)}
	if !m.listed {
		p.Problem = m.problem
	}
	for i := range s.lost {
		p.Lost = append(p.Lost, i.Name)
	}
	slices.Sort(p.Lost)
	for i, w := range m.waiting {
		if !m.lacksData(i) {
			continue
		}
		p.Waiting, p.WaitingSize = p.Waiting+1, p.WaitingSize+api.Bytes(i.Size)
		if at := i.Version.time(); p.Oldest.IsZero() || at.Before(p.Oldest) {
			p.Oldest = at
		}
		if w.failed {
			p.Problem = m.problem
		}
	}
	return p
}
