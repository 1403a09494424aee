package vault

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"slipway/api"
	"slipway/internal/durable"
)

// load builds the index from the names on the disk. After a crash a name may have two entries; the newer one stays.
func (s *Store) load() error {
	return fs.WalkDir(os.DirFS(s.cfg.Dir), ".", func(path string, d fs.DirEntry, err error) error {
		e, ok := parseEntry(path)
		if err != nil || d.IsDir() || !ok {
			return err
		}
		old, twice := s.index.Get(e.Name)
		if order := e.compare(old); twice && (order < 0 || order == 0 && old.held) {
			return os.Remove(s.at(e))
		}
		s.set(e)
		if twice {
			return os.Remove(s.at(old))
		}
		return nil
	})
}

// at returns the path of an entry on the disk.
func (s *Store) at(e entry) string { return filepath.Join(s.cfg.Dir, e.path()) }

// lookUp returns the entry of a file that is not removed.
func (s *Store) lookUp(name string) (entry, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e, ok := s.index.Get(name)
	return e, ok && !e.Removed
}

// entries returns the entries that keep accepts, by name. It is called with the lock.
func (s *Store) entries(keep func(entry) bool) (all []entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.index.Scan(func(_ string, e entry) bool {
		if keep(e) {
			all = append(all, e)
		}
		return true
	})
	return all
}

// set puts an entry into the index. The caller has the lock.
func (s *Store) set(e entry) {
	old, had := s.index.Set(e.Name, e)
	s.sums[shardOf(e.Name)] ^= e.sum()
	if had {
		s.sums[shardOf(e.Name)] ^= old.sum()
		delete(s.lost, old.id)
	}
	if s.mirror != nil {
		s.mirror.changed(old, e)
	}
}

// change is an entry to record. content is the temporary file of one that is held.
type change struct {
	entry
	content string
}

// anyTerm is the term of changes that no leader waits for.
const anyTerm = 1<<64 - 1

// batchMax is how many changes are recorded without letting others in.
const batchMax = 256

// record stores the changes that are news to this server, durably. It refuses those of a leader that has a successor.
func (s *Store) record(term uint64, changes ...change) error {
	var outdated []string
	dirs := map[string]bool{}
	for batch := range slices.Chunk(changes, batchMax) {
		replaced, err := s.recordBatch(term, batch, dirs)
		if err != nil {
			return err
		}
		outdated = append(outdated, replaced...)
	}
	for dir := range dirs {
		if err := ignoreGone(durable.SyncDir(dir)); err != nil {
			return err
		}
	}
	for _, path := range outdated {
		if err := ignoreGone(os.Remove(path)); err != nil {
			return err
		}
	}
	return nil
}

// recordBatch is the part of record that needs the lock. It adds the directories to sync to dirs, and returns the files
// to remove afterwards.
func (s *Store) recordBatch(term uint64, batch []change, dirs map[string]bool) (outdated []string, err error) {
	known, _ := s.cfg.Term()
	s.mu.Lock()
	defer s.mu.Unlock()
	if term < max(known, s.fence) {
		return nil, api.Errorf(api.CodeNotLeader, "the rack has a new leader")
	}
	for _, c := range batch {
		for dir := filepath.Dir(s.at(c.entry)); !dirs[dir] && len(dir) >= len(s.cfg.Dir); dir = filepath.Dir(dir) {
			dirs[dir] = true // also for what is known: another call may not have synced it yet
		}
		old, had := s.index.Get(c.Name)
		order := c.compare(old)
		if had && (order < 0 || order == 0 && (old.held || !c.held)) {
			continue
		}
		err := s.place(c)
		if errors.Is(err, syscall.ENOSPC) && (c.Removed || c.Evicted) && old.held && os.Remove(s.at(old)) == nil {
			err = s.place(c) // on a full disk, the marker fits only when the file is gone
		}
		if err != nil {
			return nil, err
		}
		s.set(c.entry)
		if had && order == 0 {
			_ = os.Remove(s.at(old)) // a marker, whose name may be needed again at once; load removes it otherwise
		} else if had {
			outdated = append(outdated, s.at(old))
		}
	}
	return outdated, nil
}

// place creates the file of an entry.
func (s *Store) place(c change) error {
	at := s.at(c.entry)
	if err := os.MkdirAll(filepath.Dir(at), 0o700); err != nil {
		return err
	}
	if c.held {
		return os.Rename(c.content, at)
	}
	return os.WriteFile(at, nil, 0o600)
}

// distrust records that the copy of a file on this server is damaged or gone, so that it is fetched again. The copy
// stays until then: the disk may deliver it another time.
func (s *Store) distrust(i id, why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	held, wanted := entry{id: i, held: true}, entry{id: i}
	if now, _ := s.index.Get(i.Name); now != held {
		return
	}
	err := os.Rename(s.at(held), s.at(wanted))
	if errors.Is(err, fs.ErrNotExist) {
		err = s.place(change{entry: wanted})
	}
	s.cfg.Log.Warn("a file of the vault is damaged on this server", "file", i.Name, "err", errors.Join(why, err))
	s.set(wanted)
	s.wake()
}

// forget removes the marker of a removal, and the folders that it leaves empty.
func (s *Store) forget(e entry) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now, _ := s.index.Get(e.Name); now != e {
		return nil
	}
	if err := ignoreGone(os.Remove(s.at(e))); err != nil {
		return err
	}
	s.index.Delete(e.Name)
	s.sums[shardOf(e.Name)] ^= e.sum()
	for dir := filepath.Dir(s.at(e)); dir != s.cfg.Dir && os.Remove(dir) == nil; {
		dir = filepath.Dir(dir)
	}
	return nil
}

func ignoreGone(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
