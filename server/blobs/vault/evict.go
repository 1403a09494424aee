package vault

import (
	"context"
	"fmt"
	"slices"

	"slipway/api"
)

// Evict deletes the contents of files from all servers, to free their disks. The names stay until Remove, and so do the
// copies in the bucket, from which Get then reads.
func (s *Store) Evict(ctx context.Context, names ...string) error {
	term, err := s.lead(ctx)
	if err != nil {
		return err
	}
	var evictions []entry
	for _, name := range names {
		if e, ok := s.lookUp(name); ok {
			evictions = append(evictions, entry{id: e.id, Evicted: true})
		}
	}
	if len(evictions) == 0 {
		return nil
	}
	if err = s.spreadRemovals(ctx, term, evictions); err == nil {
		err = s.record(term, changesOf(evictions)...)
	}
	if err != nil {
		return fmt.Errorf("evict from the vault: %w", err)
	}
	return nil
}

// compare orders two entries of a name. An eviction keeps the version, which is part of the name in the bucket.
func (e entry) compare(o entry) int {
	switch order := e.Version.compare(o.Version); {
	case order != 0, e.Evicted == o.Evicted:
		return order
	case e.Evicted:
		return 1
	}
	return -1
}

// fileOf describes an entry that is not removed. The caller has the lock.
func (s *Store) fileOf(e entry) File {
	f := File{Name: e.Name, Size: api.Bytes(e.Size), InBucket: s.mirror.holds(e.id), Evicted: e.Evicted,
		Deferred: s.mirror.defers(e.id), Lost: !s.lost[e.id].IsZero()}
	if e.Evicted {
		f.Size, f.Gone = 0, s.mirror != nil && (s.mirror.listed || s.mirror.problem != nil) && !f.InBucket
	}
	return f
}

// markGone marks all evicted files as gone if the rack has no bucket.
func (s *Store) markGone(files []File) {
	if !slices.ContainsFunc(files, func(f File) bool { return f.Evicted }) {
		return
	}
	if folders, err := s.cfg.Folders(); err == nil && len(folders) == 0 {
		for i := range files {
			files[i].Gone = files[i].Evicted
		}
	}
}
