package boltlog

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"os"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
)

// The layout of the tree: logs, index (8 bytes, big-endian) → entry; stable, key → value;
// journal, "salt", "applied" and "generation" → number (8 bytes).
//
// An entry is: term (8 bytes) type (1) appended at, ns since 1970 (8) length of data (4) data
// extensions.
var (
	bucketLogs    = []byte("logs")
	bucketStable  = []byte("stable")
	bucketJournal = []byte("journal")

	keySalt       = []byte("salt")
	keyApplied    = []byte("applied")    // number of the last journal frame in the tree
	keyGeneration = []byte("generation") // of the values in the tree
)

const entryHead = 8 + 1 + 8 + 4

// errKeyNotFound has the text that hashicorp/raft checks for.
var errKeyNotFound = errors.New("not found")

// Log is a raft.LogStore and a raft.StableStore. It is safe for concurrent use.
type Log struct {
	db      *bbolt.DB
	disk    Disk
	running running
	values  values

	writing sync.Mutex // held while the log changes; taken before mu

	cut           uint64 // first entry that the next append replaces; 0 for none
	snapshotEntry uint64 // entry in place of a snapshot, which the next cut keeps; 0 for none
	journal       journal
	flushDone     chan struct{} // closed when the background transaction has ended; nil for none

	receipt     receipt
	receiptFile *os.File // nil if the disk had no room for it
	hasReceipt  bool     // according to the tree, when it was opened
	rebuilt     []string // see Rebuilt

	mu          sync.RWMutex
	first, last uint64          // 0 when empty
	recent      map[uint64]held // entries that are not in the tree yet
	flushedTo   uint64          // number of the last frame in the tree
	failed      error           // after this error, the log accepts no more writes

	reserve reserve
}

// held is an entry in memory and the frame that it is in.
type held struct {
	raft.Log
	frame uint64
}

var (
	_ raft.LogStore    = (*Log)(nil)
	_ raft.StableStore = (*Log)(nil)
)

// Open opens or creates the files. If another process has the log open, it returns an error after a second.
// If the files have lost something that was acknowledged, the error wraps a *damage.Error.
func Open(path string) (*Log, error) { return OpenOn(path, OSDisk{}) }

// OpenOn is Open on another disk.
func OpenOn(path string, disk Disk) (*Log, error) {
	return openOn(path, disk, sizes{segment: segmentSize, grow: growStep, reserve: reserveSize})
}

func openOn(path string, disk Disk, sizes sizes) (*Log, error) {
	if err := checkTree(path); err != nil {
		return nil, fmt.Errorf("open raft log: %w", err)
	}
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{
		Timeout: time.Second, NoFreelistSync: true, FreelistType: bbolt.FreelistMapType,
	})
	if err != nil {
		return nil, fmt.Errorf("open raft log %s: %w", path, err)
	}
	l := &Log{db: db, disk: disk, recent: map[uint64]held{}, reserve: reserve{disk: disk, path: path, want: sizes.reserve}}
	l.journal.sizes = sizes
	if err = l.open(path); err == nil {
		err = l.beginReceipt(path)
	}
	if err != nil {
		l.closeFiles()
		return nil, fmt.Errorf("open raft log %s: %w", path, err)
	}
	l.reserve.renew(time.Now())
	return l, nil
}

// open creates the buckets, and copies entries that are only in the journal to the tree.
func (l *Log) open(path string) error {
	err := l.db.Update(func(tx *bbolt.Tx) error {
		for _, name := range [][]byte{bucketLogs, bucketStable, bucketJournal} {
			if _, err := tx.CreateBucketIfNotExists(name); err != nil {
				return err
			}
		}
		b := tx.Bucket(bucketJournal)
		if b.Get(keySalt) == nil {
			salt := make([]byte, 8)
			rand.Read(salt)
			if err := b.Put(keySalt, salt); err != nil {
				return err
			}
		}
		l.journal.salt, l.flushedTo = number(b.Get(keySalt)), number(b.Get(keyApplied))
		l.journal.number = l.flushedTo
		l.hasReceipt = b.Get(keyReceipt) != nil
		l.values.salt, l.values.generation, l.values.all = l.journal.salt, number(b.Get(keyGeneration)), map[string][]byte{}
		return tx.Bucket(bucketStable).ForEach(func(k, v []byte) error {
			l.values.all[string(k)] = bytes.Clone(v)
			return nil
		})
	})
	if err != nil {
		return err
	}
	file, err := l.disk.Open(path + valuesFile)
	if err != nil {
		return err
	}
	if err := l.values.open(file); err != nil {
		return err
	}
	for i := range l.journal.seg {
		s := &l.journal.seg[i]
		if s.file, err = l.disk.Open(journalPath(path, i)); err != nil {
			return err
		}
		if s.size, err = s.file.Size(); err != nil {
			return err
		}
		s.size -= s.size % sector
	}
	frames, err := l.journal.read(path, l.journal.number)
	if err != nil {
		return err
	}
	for _, f := range frames {
		l.hold(f.number, f.entries)
		l.journal.number = f.number
	}
	if err := l.checkReceipt(path); err != nil {
		return err
	}
	if len(frames) > 0 {
		return l.flush(nil)
	}
	return l.bounds()
}

// Close copies the journal to the tree and closes the files.
func (l *Log) Close() error {
	l.writing.Lock()
	defer l.writing.Unlock()
	var err error
	l.wait()
	if l.Failed() == nil {
		err = l.flush(nil)
	}
	if again := l.closeFiles(); err == nil {
		err = again
	}
	return err
}

func (l *Log) closeFiles() error {
	err := l.db.Close()
	_ = l.receiptFile.Close() // it may be nil, and may lag behind
	for _, f := range []File{l.values.file, l.journal.seg[0].file, l.journal.seg[1].file} {
		if f == nil {
			continue
		}
		if again := f.Close(); err == nil {
			err = again
		}
	}
	return err
}

// Failed returns the error after which the log accepts no more writes, nil if there was none. After a failed sync it
// is unknown what is on the disk, and another sync would not tell. Only a restart, which reads the disk, can continue.
func (l *Log) Failed() error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.failed
}

// BusySince returns when the oldest disk operation that has not ended began, or the zero time if there is none.
func (l *Log) BusySince() time.Time { return l.running.oldest() }

// FirstIndex returns the index of the oldest entry, 0 for an empty log.
func (l *Log) FirstIndex() (uint64, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.first, nil
}

// LastIndex returns the index of the newest entry, 0 for an empty log.
func (l *Log) LastIndex() (uint64, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.last, nil
}

// GetLog reads one entry. It returns raft.ErrLogNotFound if there is none.
func (l *Log) GetLog(index uint64, out *raft.Log) error {
	l.mu.RLock()
	h, ok := l.recent[index]
	l.mu.RUnlock()
	if ok {
		*out = h.Log
		return nil
	}
	return l.db.View(func(tx *bbolt.Tx) error {
		v := tx.Bucket(bucketLogs).Get(key(index))
		if v == nil {
			return raft.ErrLogNotFound
		}
		return decode(index, v, out)
	})
}

// StoreLog appends one entry.
func (l *Log) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs appends entries atomically: all are durable or none is.
func (l *Log) StoreLogs(entries []*raft.Log) error {
	if len(entries) == 0 {
		return nil
	}
	l.writing.Lock()
	defer l.writing.Unlock()
	defer l.running.begin()()
	err := l.Failed()
	if err == nil {
		err = l.append(entries)
	}
	if err != nil {
		return fmt.Errorf("append raft log %d to %d: %w", entries[0].Index, entries[len(entries)-1].Index, err)
	}
	return nil
}

// append writes to the journal, or to the tree if the journal has no room.
func (l *Log) append(entries []*raft.Log) error {
	copied := make([]raft.Log, len(entries))
	for i, e := range entries {
		copied[i] = *e
	}
	cut := l.cut
	l.cut = 0
	if cut == copied[0].Index {
		l.wait()
		return l.flush(func(b *bbolt.Bucket) error {
			if err := deleteRange(b.Cursor(), cut, math.MaxUint64); err != nil {
				return err
			}
			return putAll(b, copied)
		})
	}
	frame := l.journal.encode(entries)
	if l.journal.mustRotate(frame) {
		l.wait()
		if l.inactiveFlushed() {
			l.begin()
			l.journal.rotate()
		}
	}
	err := l.journal.write(frame)
	if errors.Is(err, errNoRoom) {
		l.wait()
		return l.flush(func(b *bbolt.Bucket) error { return putAll(b, copied) })
	}
	if err != nil {
		return l.fail(err)
	}
	l.noteFrame(frame)
	l.hold(l.journal.number, copied)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.first == 0 {
		l.first = copied[0].Index
	}
	l.last = copied[len(copied)-1].Index
	return nil
}

// hold keeps entries in memory until the tree has them.
func (l *Log) hold(frame uint64, entries []raft.Log) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range entries {
		l.recent[e.Index] = held{e, frame}
	}
}

// DeleteRange removes the entries from min to max, inclusive. The cut after a snapshot keeps what AlignToSnapshot
// wrote, if other entries follow it.
//
// A cut at the end of the log is done by the next append, in the same transaction. It is dropped if that append does
// not begin at the cut. The reason: if the append fails, Raft continues as if nothing had been cut, and would miss the
// entries until its next start.
func (l *Log) DeleteRange(min, max uint64) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	defer l.running.begin()()
	l.wait()
	err := l.Failed()
	if err == nil {
		first, _ := l.FirstIndex()
		last, _ := l.LastIndex()
		if first < min && min <= last && last <= max {
			l.cut = min
			return nil
		}
		if l.snapshotEntry == max && max < last {
			max--
		}
		l.snapshotEntry = 0
		err = l.flush(func(b *bbolt.Bucket) error { return deleteRange(b.Cursor(), min, max) })
	}
	if err != nil {
		return fmt.Errorf("delete raft log %d to %d: %w", min, max, err)
	}
	return nil
}

// cursor is what deleteRange needs of a bbolt.Cursor.
type cursor interface {
	Seek(key []byte) (found, value []byte)
	Delete() error
}

// deleteRange removes entries. After each one it seeks the next index. Next would skip some entries, and a search from
// min would pass all the pages that are already empty.
func deleteRange(c cursor, min, max uint64) error {
	for k, _ := c.Seek(key(min)); k != nil && number(k) <= max; k, _ = c.Seek(key(min)) {
		min = number(k) + 1
		if err := c.Delete(); err != nil {
			return err
		}
		if min == 0 { // the highest index there is
			return nil
		}
	}
	return nil
}

// begin starts a transaction that copies the entries in memory to the tree, while appends continue in the other file.
func (l *Log) begin() {
	upTo, done := l.journal.number, make(chan struct{})
	l.flushDone = done
	go func() {
		defer close(done)
		defer l.running.begin()()
		// If there is no room, the entries stay where they are and the next append tries again. Other errors are kept
		// in failed.
		_ = l.commit(upTo, nil)
	}()
}

// wait waits for the background transaction, if there is one.
func (l *Log) wait() {
	if l.flushDone != nil {
		<-l.flushDone
		l.flushDone = nil
	}
}

// inactiveFlushed reports whether the tree has everything in the inactive journal file.
func (l *Log) inactiveFlushed() bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.failed == nil && l.journal.seg[1-l.journal.active].last <= l.flushedTo
}
