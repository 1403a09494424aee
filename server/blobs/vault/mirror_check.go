package vault

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"slipway/api"
)

// Check lists the bucket, and reads the files there for which due returns true. It returns the names of those that are
// missing or damaged, and has them stored again.
func (m *Mirror) Check(ctx context.Context, due func(name string) bool) (bad []string, err error) {
	if bad, err = m.list(ctx); err != nil {
		return nil, err
	}
	s := m.store
	for _, e := range s.entries(func(e entry) bool { return m.holds(e.id) && due(e.Name) }) {
		err := m.readBack(ctx, e.id)
		if err == nil {
			continue
		}
		if !errors.Is(err, ErrDamaged) && api.CodeOf(err) != api.CodeNotFound {
			return bad, err
		}
		s.mu.Lock()
		if m.holds(e.id) { // else it was removed meanwhile
			bad = append(bad, e.Name)
			m.lacks(e.id)
		}
		s.mu.Unlock()
		if !e.held {
			_ = s.fetch(ctx, e.id) // it records if the file is lost
		}
	}
	return bad, nil
}

// lacks notes that the bucket does not have a file of the vault. The caller has the lock.
func (m *Mirror) lacks(i id) {
	delete(m.has, i)
	m.await(i)
	if e, _ := m.store.index.Get(i.Name); e.held {
		m.enqueue(i)
	} else if e.Evicted { // nobody can store it again
		delete(m.waiting, i)
	}
}

// list compares the vault with the list of the bucket, and returns the names of the files that have gone from there.
// Files that only the bucket knows are added to the vault: the servers that had them may be lost.
func (m *Mirror) list(ctx context.Context) (gone []string, err error) {
	m.tidying.Lock()
	defer m.tidying.Unlock()
	began := time.Now()
	objects, err := m.folder.List(ctx)
	if err != nil {
		return nil, err
	}
	there := make(map[id]bool, len(objects)) // with the right size?
	var entries []entry
	for _, o := range objects {
		if i, ok := parseID(o.Name); ok {
			there[i], entries = o.Size == i.Size, append(entries, entry{id: i})
		}
	}
	if err := m.store.adopt(entries); err != nil {
		return nil, err
	}
	return m.compare(there, began), nil
}

// compare is the part of list that needs the lock.
func (m *Mirror) compare(there map[id]bool, began time.Time) (gone []string) {
	m.store.mu.Lock()
	defer m.store.mu.Unlock()
	var lacking []id
	for i, since := range m.has {
		if !there[i] && since.Before(began) {
			gone, lacking = append(gone, i.Name), append(lacking, i)
		}
	}
	for i, whole := range there {
		w, waits := m.waiting[i]
		if e, _ := m.store.index.Get(i.Name); e.id != i && m.stale[i].IsZero() {
			m.stale[i] = began
		} else if waits && whole && !w.queued && m.store.lost[i].IsZero() {
			delete(m.waiting, i)
			m.has[i] = began
		}
	}
	m.listed = true
	lacking = slices.AppendSeq(lacking, maps.Keys(m.waiting))
	slices.SortFunc(lacking, func(a, b id) int { return a.Version.compare(b.Version) }) // WAL is of use only without gaps
	for _, i := range lacking {
		m.lacks(i)
	}
	slices.Sort(gone)
	return gone
}
