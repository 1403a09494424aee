package boltlog

import (
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
)

// flush copies all entries in memory to the tree, runs more in the same transaction, and restarts the journal. The
// caller must call wait before. One frame number is skipped: a frame with this number may be on the disk although its
// write failed, and it must not become valid when the frames after it are gone.
func (l *Log) flush(more func(*bbolt.Bucket) error) error {
	upTo := l.journal.number + 1
	if err := l.commit(upTo, more); err != nil {
		return err
	}
	l.journal.restart(upTo)
	_ = l.writeReceipt(false) // see there
	return l.bounds()
}

// bounds reads the first and last index from the tree, which must have all entries.
func (l *Log) bounds() error {
	var first, last uint64
	err := l.db.View(func(tx *bbolt.Tx) error {
		c := tx.Bucket(bucketLogs).Cursor()
		if k, _ := c.First(); k != nil {
			first = number(k)
		}
		if k, _ := c.Last(); k != nil {
			last = number(k)
		}
		return nil
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	l.first, l.last = first, last
	return err
}

// commit copies the entries in memory, up to a frame, to the tree and then runs more, in one transaction.
func (l *Log) commit(upTo uint64, more func(*bbolt.Bucket) error) error {
	var indexes []uint64
	l.mu.RLock()
	for i, h := range l.recent {
		if h.frame <= upTo {
			indexes = append(indexes, i)
		}
	}
	slices.Sort(indexes)
	entries := make([]raft.Log, len(indexes))
	for i, index := range indexes {
		entries[i] = l.recent[index].Log
	}
	l.mu.RUnlock()
	err := l.disk.Commit(func() error {
		return l.db.Update(func(tx *bbolt.Tx) error {
			b := tx.Bucket(bucketLogs)
			b.FillPercent = 0.95 // keys only increase
			if err := putAll(b, entries); err != nil {
				return err
			}
			if more != nil {
				if err := more(b); err != nil {
					return err
				}
			}
			if err := putValues(tx, &l.values); err != nil {
				return err
			}
			return tx.Bucket(bucketJournal).Put(keyApplied, key(upTo))
		})
	})
	if err != nil {
		return l.fail(err)
	}
	l.mu.Lock()
	for _, i := range indexes {
		if l.recent[i].frame <= upTo { // else a newer entry has replaced it
			delete(l.recent, i)
		}
	}
	l.flushedTo = upTo
	l.mu.Unlock()
	l.reserve.renew(time.Now())
	return nil
}

// fail keeps an error after which the state of the disk is unknown. A full disk is not such an error.
func (l *Log) fail(err error) error {
	if full(err) {
		l.reserve.refuse(time.Now())
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failed == nil {
		l.failed = err
	}
	return err
}

// full reports whether an error means that the disk is full.
func full(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }

// putValues copies the values to the tree, if it does not have the current ones.
func putValues(tx *bbolt.Tx, v *values) error {
	all, generation := v.present()
	if number(tx.Bucket(bucketJournal).Get(keyGeneration)) == generation {
		return nil
	}
	for k, value := range all {
		if err := tx.Bucket(bucketStable).Put([]byte(k), value); err != nil {
			return err
		}
	}
	return tx.Bucket(bucketJournal).Put(keyGeneration, key(generation))
}

func putAll(b *bbolt.Bucket, entries []raft.Log) error {
	for i := range entries {
		if err := b.Put(key(entries[i].Index), appendEntry(nil, &entries[i])); err != nil {
			return err
		}
	}
	return nil
}

// MatchesSnapshot reports whether the log has the history of a snapshot that ends at index with term: it has
// that entry, or no entries up to there.
func (l *Log) MatchesSnapshot(index, term uint64) bool {
	l.mu.RLock()
	first, last := l.first, l.last
	l.mu.RUnlock()
	var e raft.Log
	return last == 0 || index < first || l.GetLog(index, &e) == nil && e.Term == term
}

// AlignToSnapshot removes the entries up to index, so that the log fits a snapshot. An empty one replaces the last of
// them, so that Raft can check the entries that follow against it.
func (l *Log) AlignToSnapshot(index, term uint64) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	if l.MatchesSnapshot(index, term) {
		return nil
	}
	first, _ := l.FirstIndex()
	last, _ := l.LastIndex()
	defer l.running.begin()()
	l.wait()
	err := l.Failed()
	if err == nil {
		err = l.flush(func(b *bbolt.Bucket) error {
			if err := deleteRange(b.Cursor(), first, index); err != nil || index > last {
				return err
			}
			return putAll(b, []raft.Log{{Index: index, Term: term, Type: raft.LogNoop, AppendedAt: time.Unix(0, 0)}})
		})
	}
	if err != nil {
		return fmt.Errorf("fit raft log to a snapshot at %d: %w", index, err)
	}
	l.snapshotEntry = index
	return nil
}
