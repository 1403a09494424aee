package boltlog

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"slipway/e2e/need"
)

// smallSizes and largeEntry keep their proportions, but are a sixteenth of what they are on machines. Otherwise, most of
// the time goes into copying.
var smallSizes = sizes{segment: segmentSize / 16, grow: growStep / 16, reserve: 1 << 12}

const largeEntry = 900 << 6

// testLog is a log on a disk that can crash, with the entries that it must have.
type testLog struct {
	t     *rapid.T
	path  string
	disk  *crashDisk
	log   *Log
	acked []raft.Log
	next  uint64
	term  uint64
	// refused has the appends that failed since the last one that succeeded. One of them may be on the disk
	// nevertheless.
	refused [][]*raft.Log
}

func (r *testLog) open() {
	l, err := openOn(r.path, r.disk, smallSizes)
	if err != nil {
		r.t.Fatalf("open: %v", err)
	}
	l.db.NoSync = true // this test only simulates crashes of the journal, not of the tree
	r.log = l
}

// batch returns random entries that follow the acknowledged ones.
func (r *testLog) batch() (ptrs []*raft.Log) {
	n := rapid.IntRange(1, 8).Draw(r.t, "entries")
	size := rapid.SampledFrom([]int{0, 10, 490, 5000, 150 << 6, largeEntry}).Draw(r.t, "size")
	for i := range n {
		e := &raft.Log{
			Index: r.next + uint64(i), Term: r.term, Type: raft.LogCommand, AppendedAt: time.Unix(0, int64(r.next)),
			Data: bytes.Repeat([]byte{byte(r.next), byte(r.term)}, size/2),
		}
		ptrs = append(ptrs, e)
	}
	return ptrs
}

func (r *testLog) accept(ptrs []*raft.Log) {
	for _, e := range ptrs {
		r.acked = append(r.acked, *e)
	}
	r.next += uint64(len(ptrs))
	r.refused = nil
}

// store appends entries. This may fail if the disk is full or the machine crashes.
func (r *testLog) store(b []*raft.Log) {
	err := r.log.StoreLogs(b)
	switch {
	case err == nil:
		r.accept(b)
	case errors.Is(err, syscall.ENOSPC) || errors.Is(err, errCrash):
		r.refused = append(r.refused, b)
	default:
		r.t.Fatal(err)
	}
}

// check compares the log with the acknowledged entries. After a crash, the entries of one failed append may follow
// them.
func (r *testLog) check(crashed bool) {
	first, _ := r.log.FirstIndex()
	last, _ := r.log.LastIndex()
	for _, b := range r.refused {
		var got raft.Log
		if end := b[len(b)-1]; crashed && last == end.Index && r.log.GetLog(last, &got) == nil && bytes.Equal(got.Data, end.Data) {
			r.accept(b)
			break
		}
	}
	if crashed {
		r.refused = nil
	}
	want := r.acked
	if len(want) == 0 {
		if first != 0 || last != 0 {
			r.t.Fatalf("an empty log goes from %d to %d", first, last)
		}
		return
	}
	if first != want[0].Index || last != want[len(want)-1].Index {
		r.t.Fatalf("the log goes from %d to %d, want %d to %d", first, last, want[0].Index, want[len(want)-1].Index)
	}
	for i := range want {
		if !crashed && i%9 != 0 && i < len(want)-1 {
			continue // without a crash, it is enough to check some entries
		}
		var got raft.Log
		if err := r.log.GetLog(want[i].Index, &got); err != nil {
			r.t.Fatalf("entry %d: %v", want[i].Index, err)
		}
		if got.Term != want[i].Term || !bytes.Equal(got.Data, want[i].Data) || !got.AppendedAt.Equal(want[i].AppendedAt) {
			r.t.Fatalf("entry %d has term %d and %d bytes, want term %d and %d bytes", got.Index, got.Term, len(got.Data), want[i].Term, len(want[i].Data))
		}
	}
}

// TestNothingAcknowledgedIsLost: the log keeps every acknowledged entry. The test appends entries, removes some at
// either end, fills the disk and crashes the machine, in any order and at any moment of an append, a cut or a
// transaction.
func TestNothingAcknowledgedIsLost(t *testing.T) {
	turns, root := 0, "/dev/shm" // the disk that crashes is simulated, so no real one is needed
	if _, err := os.Stat(root); err != nil {
		root = ""
	}
	rapid.Check(t, func(t *rapid.T) {
		dir, err := os.MkdirTemp(root, "boltlog-*")
		if err != nil {
			t.Fatal(err)
		}
		defer os.RemoveAll(dir)
		r := &testLog{t: t, path: filepath.Join(dir, "raft.db"), disk: newCrashDisk(), next: 1, term: 1}
		r.open()
		defer func() { r.log.abandon() }()
		t.Repeat(map[string]func(*rapid.T){
			"append": func(*rapid.T) {
				n := len(r.refused)
				r.store(r.batch())
				if len(r.refused) > n {
					r.t.Fatal("a disk with room has none")
				}
			},
			"burst":   func(*rapid.T) { r.burst() },
			"front":   func(*rapid.T) { r.cutFront() },
			"back":    func(*rapid.T) { r.cutBack() },
			"off":     func(*rapid.T) { r.crashWhile(nil) },
			"off-in":  func(*rapid.T) { r.crashWhile(r.batch()) },
			"full":    func(*rapid.T) { r.full() },
			"restart": func(*rapid.T) { r.restart() },
			"": func(*rapid.T) {
				r.check(false)
				turns += r.log.journal.active
			},
		})
	})
	if turns == 0 {
		t.Error("the second file of the journal was never used")
	}
}

// burst appends so much that the journal usually switches to its other file.
func (r *testLog) burst() {
	for range rapid.IntRange(4, 12).Draw(r.t, "appends") {
		r.store([]*raft.Log{{Index: r.next, Term: r.term, AppendedAt: time.Unix(0, 1), Data: bytes.Repeat([]byte{byte(r.next)}, largeEntry)}})
	}
}

func (r *testLog) cutFront() {
	if len(r.acked) == 0 {
		return
	}
	n := rapid.IntRange(1, len(r.acked)).Draw(r.t, "n")
	if err := r.log.DeleteRange(r.acked[0].Index, r.acked[n-1].Index); err != nil {
		r.t.Fatal(err)
	}
	r.acked, r.refused = r.acked[n:], nil
}

// cutBack replaces entries at the end, as a follower does if the leader has other ones.
func (r *testLog) cutBack() {
	if len(r.acked) < 2 {
		return
	}
	n := rapid.IntRange(1, len(r.acked)-1).Draw(r.t, "n")
	keep := len(r.acked) - n
	if err := r.log.DeleteRange(r.acked[keep].Index, r.next-1); err != nil {
		r.t.Fatal(err)
	}
	before := *r
	r.acked, r.next, r.term = r.acked[:keep:keep], r.acked[keep].Index, r.term+1
	if b := r.batch(); r.log.StoreLogs(b) == nil {
		r.accept(b)
	} else {
		*r = before
	}
}

// crashWhile crashes the machine during an append of b or, if b is nil, between two operations.
func (r *testLog) crashWhile(b []*raft.Log) {
	if b != nil {
		var left atomic.Int64
		left.Store(int64(rapid.IntRange(0, 4).Draw(r.t, "operations until the crash")))
		r.quiet()
		r.disk.before = func(string) error {
			if left.Add(-1) < 0 {
				return errCrash
			}
			return nil
		}
		if rapid.Bool().Draw(r.t, "behind the commit") {
			r.disk.after = func() error { return errCrash }
		}
		r.store(b)
	}
	r.log.abandon()
	r.disk.before, r.disk.after = func(string) error { return nil }, func() error { return nil }
	seed := rapid.Uint64().Draw(r.t, "sectors")
	r.disk.crash(func() bool {
		seed = seed*6364136223846793005 + 1442695040888963407
		return seed>>63 == 1
	})
	r.open()
	r.check(true)
}

// quiet waits for the background transaction that copies entries to the tree.
func (r *testLog) quiet() {
	r.log.writing.Lock()
	defer r.log.writing.Unlock()
	r.log.wait()
}

// full appends and cuts while the disk may have no room for the journal, for the tree, or for both.
func (r *testLog) full() {
	ops := map[string]bool{}
	for _, op := range []string{"write", "commit"} {
		ops[op] = rapid.Bool().Draw(r.t, op)
	}
	r.quiet()
	r.disk.before = func(op string) error {
		if ops[op] {
			return syscall.ENOSPC
		}
		return nil
	}
	if rapid.Bool().Draw(r.t, "burst") {
		r.burst()
	}
	for range rapid.IntRange(1, 5).Draw(r.t, "appends") {
		if rapid.Bool().Draw(r.t, "cut") {
			r.cutBack()
		} else {
			r.store(r.batch())
		}
		r.check(false)
	}
	r.quiet()
	r.disk.before = func(string) error { return nil }
}

func (r *testLog) restart() {
	if err := r.log.Close(); err != nil {
		r.t.Fatal(err)
	}
	r.open()
	r.refused = nil
	r.check(true)
	if n := len(r.log.recent); n != 0 {
		r.t.Fatalf("after a clean stop %d entries were in the journal only", n)
	}
}

// filled creates a log with n entries of 1,000 bytes, which are in the journal but not in the tree.
func filled(t *testing.T, path string, n uint64) {
	t.Helper()
	l, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	for i := range n {
		if err := l.StoreLog(&raft.Log{Index: i + 1, Term: 1, Data: bytes.Repeat([]byte{byte(i)}, 1000)}); err != nil {
			t.Fatal(err)
		}
	}
	l.abandon()
	for _, s := range l.journal.seg {
		s.file.Close()
	}
	l.values.file.Close()
}

// TestLossInTheJournalIsNoticed: a log does not open if a frame of its journal is damaged and valid ones follow. Such a
// frame was synced, so acknowledged entries are lost.
func TestLossInTheJournalIsNoticed(t *testing.T) {
	for _, at := range []int64{0, 4, 13, 17, 40, 1000, 3*1536 + 100} { // a frame has three sectors
		path := filepath.Join(t.TempDir(), "raft.db")
		filled(t, path, 5)
		f, err := os.OpenFile(path+".0", os.O_RDWR, 0)
		if err != nil {
			t.Fatal(err)
		}
		b := []byte{0}
		if _, err := f.ReadAt(b, at); err != nil {
			t.Fatal(err)
		}
		b[0] ^= 0x40
		if _, err := f.WriteAt(b, at); err != nil {
			t.Fatal(err)
		}
		f.Close()
		l, err := Open(path)
		if err == nil {
			l.Close()
		}
		if err == nil || !strings.Contains(err.Error(), "journal is damaged") {
			t.Errorf("a flip at %d: %v", at, err)
		}
	}
}

// TestTheJournalOfAnotherLogDoesNotCount: a new log ignores the journal files that an older one has left.
func TestTheJournalOfAnotherLogDoesNotCount(t *testing.T) {
	path := filepath.Join(t.TempDir(), "raft.db")
	filled(t, path, 5)
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	bounds(t, open(t, path), 0, 0)
}

// TestATornAppendStaysGone: a crash leaves the first sector of an append, and the next crash the other sectors of an
// append that begins alike. Together they would be the first append, which nobody acknowledged.
func TestATornAppendStaysGone(t *testing.T) {
	disk, path := newCrashDisk(), filepath.Join(t.TempDir(), "raft.db")
	entries := func(n int) (out []*raft.Log) {
		for i := range n {
			out = append(out, &raft.Log{Index: uint64(i) + 2, Term: 1, AppendedAt: time.Unix(0, 1), Data: bytes.Repeat([]byte{7}, 490)})
		}
		return out
	}
	l, err := OpenOn(path, disk)
	if err != nil {
		t.Fatal(err)
	}
	if err := l.StoreLog(entry(1)); err != nil { // the file of the journal has its size now
		t.Fatal(err)
	}
	l.Close()
	for i, n := range []int{3, 6} {
		if l, err = OpenOn(path, disk); err != nil {
			t.Fatal(err)
		}
		disk.before = func(string) error { return errCrash }
		if err := l.StoreLogs(entries(n)); !errors.Is(err, errCrash) {
			t.Fatalf("the append: %v", err)
		}
		l.abandon()
		disk.before = func(string) error { return nil }
		sectors := 0
		disk.crash(func() bool { sectors++; return (sectors == 1) == (i == 0) })
	}
	if l, err = OpenOn(path, disk); err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	bounds(t, l, 1, 1)
}

// TestAFailedSyncEndsTheLog: after a failed sync, the log accepts no more writes until it is opened again. The page
// cache may have data that the disk does not have.
func TestAFailedSyncEndsTheLog(t *testing.T) {
	disk, path := newCrashDisk(), filepath.Join(t.TempDir(), "raft.db")
	l, err := OpenOn(path, disk)
	if err != nil {
		t.Fatal(err)
	}
	if err := l.StoreLog(entry(1)); err != nil {
		t.Fatal(err)
	}
	disk.before = func(op string) error {
		if op == "sync" {
			return syscall.EIO
		}
		return nil
	}
	if err := l.StoreLog(entry(2)); !errors.Is(err, syscall.EIO) {
		t.Fatalf("the append: %v", err)
	}
	disk.before = func(string) error { return nil }
	for what, err := range map[string]error{
		"append": l.StoreLog(entry(2)), "cut": l.DeleteRange(1, 1), "state": l.Failed(),
	} {
		if !errors.Is(err, syscall.EIO) {
			t.Errorf("%s after a failed sync: %v", what, err)
		}
	}
	var got raft.Log
	if err := l.GetLog(1, &got); err != nil || cmp.Diff(entry(1), &got) != "" {
		t.Errorf("what was acknowledged: %v, %v", got, err)
	}
	l.Close()
	disk.crash(func() bool { return true })
	if l, err = OpenOn(path, disk); err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if err := l.GetLog(1, &got); err != nil || l.Failed() != nil {
		t.Errorf("after a new start: %v, %v", err, l.Failed())
	}
}

// TestAHangingDiskIsSeen: while a sync hangs, BusySince returns when the append began.
func TestAHangingDiskIsSeen(t *testing.T) {
	need.Race(t)
	disk := newCrashDisk()
	l, err := OpenOn(filepath.Join(t.TempDir(), "raft.db"), disk)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if since := l.BusySince(); !since.IsZero() {
		t.Errorf("at rest it is busy since %v", since)
	}
	in, release := make(chan bool), make(chan bool)
	disk.before = func(op string) error {
		if op == "sync" {
			in <- true
			<-release
		}
		return nil
	}
	began, done := time.Now(), make(chan error)
	go func() { done <- l.StoreLog(entry(1)) }()
	<-in
	if since := l.BusySince(); since.Before(began) || since.After(time.Now()) {
		t.Errorf("busy since %v, the append began at %v", since, began)
	}
	close(release)
	if err := <-done; err != nil || !l.BusySince().IsZero() {
		t.Errorf("the append: %v; busy since %v", err, l.BusySince())
	}
}

// TestReadersSeeEveryEntryWhileTheTreeCatchesUp: an entry can always be read, even while it is being copied from the
// journal to the tree.
func TestReadersSeeEveryEntryWhileTheTreeCatchesUp(t *testing.T) {
	need.Race(t)
	l := open(t, filepath.Join(t.TempDir(), "raft.db"))
	stop, done := make(chan bool), make(chan error)
	go func() {
		for n := 0; ; n++ {
			select {
			case <-stop:
				done <- nil
				return
			default:
			}
			last, _ := l.LastIndex()
			if last == 0 {
				continue
			}
			var e raft.Log
			if err := l.GetLog(uint64(n)%last+1, &e); err != nil {
				done <- fmt.Errorf("entry %d of %d: %w", uint64(n)%last+1, last, err)
				return
			}
		}
	}()
	for i := range uint64(200) {
		if err := l.StoreLog(&raft.Log{Index: i + 1, Data: make([]byte, 200<<10)}); err != nil {
			t.Fatal(err)
		}
	}
	close(stop)
	if err := <-done; err != nil {
		t.Error(err)
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	if n := len(l.recent); n > 2*segmentSize/(200<<10) {
		t.Errorf("%d entries are kept in memory", n)
	}
}
