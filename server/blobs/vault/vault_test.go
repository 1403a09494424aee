package vault

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"slipway/api"
)

// TestOneServer: files come back after a restart, are listed by folder, and a name is free again after its removal.
func TestOneServer(t *testing.T) {
	r := newRack(t, 1)
	s := r.servers[0]
	first, empty := put(t, s, "wal/a/1", 200_000), put(t, s, "wal/a", 0)
	put(t, s, "wal/ab/1", 1)
	if _, err := s.Put(t.Context(), "wal/a/1", strings.NewReader("x")); api.CodeOf(err) != api.CodeConflict {
		t.Errorf("a name that is taken: %v", err)
	}
	broken := errors.New("the stream broke")
	_, err := s.Put(t.Context(), "wal/a/2", io.MultiReader(bytes.NewReader(first), iotest.ErrReader(broken)))
	if left, _ := os.ReadDir(filepath.Join(s.dir, tmpDir)); !errors.Is(err, broken) || len(left) > 0 {
		t.Errorf("a stream that breaks leaves %v: %v", left, err)
	}
	_, err = s.Put(t.Context(), "wal/a/2", io.MultiReader(bytes.NewReader(first), iotest.ErrReader(io.ErrUnexpectedEOF)))
	if err == nil {
		t.Error("a stream that is cut off is stored")
	}
	for _, name := range []string{"", "../x", "/x", "a//b", "a/.b", "a\nb", "\xff", strings.Repeat("a", 200)} {
		if _, err := s.Put(t.Context(), name, strings.NewReader("x")); api.CodeOf(err) != api.CodeInvalid {
			t.Errorf("name %q: %v", name, err)
		}
	}
	r.start(s)
	expect(t, s, "wal/a/1", first)
	expect(t, s, "wal/a", empty)
	expectNames(t, s, "wal/a", "wal/a/1")
	expectNames(t, s, "", "wal/a", "wal/a/1", "wal/ab/1")
	must(t, s.Remove(t.Context(), "wal/a/1", "wal/never"))
	r.start(s)
	if _, err := read(t, s, "wal/a/1"); api.CodeOf(err) != api.CodeNotFound {
		t.Errorf("a removed file: %v", err)
	}
	expect(t, s, "wal/a/1", put(t, s, "wal/a/1", 10))
}

// TestSealed: the disk has no plain text, and a file opens neither under another name, nor cut off, nor with another key.
func TestSealed(t *testing.T) {
	s := newRack(t, 1).servers[0]
	content := put(t, s, "a", 128<<10)
	put(t, s, "b", 128<<10)
	sealed, err := os.ReadFile(pathOf(s, "a"))
	if err != nil || bytes.Contains(sealed, content[:16]) {
		t.Fatalf("the disk has plain text: %v", err)
	}
	e, _ := s.lookUp("a")
	if err := (Key{2}).Verify(e.sealedAs(), bytes.NewReader(sealed)); !errors.Is(err, ErrDamaged) {
		t.Errorf("with another key: %v", err)
	}
	must(t, os.WriteFile(pathOf(s, "b"), sealed, 0o600))
	must(t, os.Truncate(pathOf(s, "a"), int64(len(sealed)-64<<10-16)))
	for _, name := range []string{"a", "b"} {
		if _, err := read(t, s, name); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, size := range []int{0, 1, 64 << 10, 64<<10 + 1, 128 << 10} {
		r, err := Key{}.Seal("name", bytes.NewReader(content[:size]))
		must(t, err)
		if n, _ := io.Copy(io.Discard, r); n != (Key{}).SealedSize(int64(size)) {
			t.Errorf("%d bytes become %d, not %d", size, n, Key{}.SealedSize(int64(size)))
		}
	}
}

// TestNewLeader: a leader that was away has every file and no removed one, and the old leader can change nothing.
func TestNewLeader(t *testing.T) {
	r := newRack(t, 3)
	a, b, c := r.servers[0], r.servers[1], r.servers[2]
	put(t, a, "removed", 10)
	put(t, a, "replaced", 10)
	r.settle(0)
	c.cut.Store(true)
	must(t, a.Remove(t.Context(), "removed", "replaced"))
	added, replaced := put(t, a, "added", 100_000), put(t, a, "replaced", 20)
	a.cut.Store(true)
	b.cut.Store(true)
	c.cut.Store(false)
	c.term.Store(2) // the others have not heard of it
	c.leads.Store(true)
	if _, err := c.List(t.Context(), ""); api.CodeOf(err) != api.CodeUnavailable {
		t.Errorf("a list without a majority: %v", err)
	}
	b.cut.Store(false)
	expectNames(t, c, "", "added", "replaced")
	expect(t, c, "added", added)
	expect(t, c, "replaced", replaced)
	if _, err := a.Put(t.Context(), "late", strings.NewReader("x")); api.CodeOf(err) != api.CodeNotLeader {
		t.Errorf("the old leader puts: %v", err)
	}
	if err := a.Remove(t.Context(), "added"); api.CodeOf(err) != api.CodeNotLeader {
		t.Errorf("the old leader removes: %v", err)
	}
	b.cut.Store(true)
	if _, err := c.Put(t.Context(), "alone", strings.NewReader("x")); api.CodeOf(err) != api.CodeUnavailable {
		t.Errorf("a put without a majority: %v", err)
	}
	expectNames(t, c, "", "added", "replaced")
}

// TestRepair: a server that was away, is new or has a damaged disk gets its files. The marker of a removal stays as long
// as a server is away, and is forgotten afterwards.
func TestRepair(t *testing.T) {
	r := newRack(t, 3)
	a, b, c := r.servers[0], r.servers[1], r.servers[2]
	put(t, a, "old/removed", 10)
	r.settle(0)
	c.cut.Store(true)
	content := put(t, a, "kept", 300_000)
	must(t, a.Remove(t.Context(), "old/removed"))
	r.settle(1000 * time.Hour)
	b.dir = t.TempDir()
	r.start(b)
	c.cut.Store(false)
	r.settle(0)
	damage(t, c, "kept", 50)
	c.scrub(t.Context(), func(string) bool { return true })
	for range 3 {
		r.settle(1000 * time.Hour)
	}
	for _, s := range r.servers {
		alone, err := New(Config{Dir: s.dir, Key: Key{1}})
		must(t, err)
		expect(t, &server{Store: alone}, "kept", content)
		if left, _ := os.ReadDir(s.dir); len(left) != 2 || alone.index.Len() != 1 {
			t.Errorf("a server has %v", left)
		}
	}
}

// TestDamagedCopies: a read goes on with the next copy in the middle of a file, and says so if none is left.
func TestDamagedCopies(t *testing.T) {
	r := newRack(t, 3)
	r.withBucket()
	a := r.servers[0]
	m, _ := r.mirror(a)
	content := put(t, a, "base", 1<<20)
	r.settle(0)
	r.awaitAll(m)
	for n, s := range r.servers {
		damage(t, s, "base", 10+10*n)
	}
	expect(t, a, "base", content)
	r.s3.Damage(objectOf(a, "base"))
	if got, err := read(t, a, "base"); !errors.Is(err, ErrDamaged) || !bytes.HasPrefix(content, got) {
		t.Errorf("without a whole copy: %v", err)
	}
	if bad, err := m.Check(t.Context(), func(string) bool { return true }); err != nil || len(bad) != 1 ||
		len(m.Progress().Lost) != 1 {
		t.Errorf("the check finds %q, and then there is %+v: %v", bad, m.Progress(), err)
	}
}

// TestFullDisks: no server fills its disk, and large files leave room for small ones.
func TestFullDisks(t *testing.T) {
	const reserveMin, largeMargin = 10 * api.GiB / 20, 10 * api.GiB / 100
	r := newRack(t, 3)
	a := r.servers[0]
	full := func(size int64) {
		t.Helper()
		_, err := a.Put(t.Context(), "refused", io.LimitReader(zeros{}, size))
		if api.CodeOf(err) != api.CodeExhausted || !strings.Contains(err.Error(), "nearly full") {
			t.Errorf("%d bytes: %v", size, err)
		}
	}
	r.servers[1].free.Store(int64(reserveMin))
	put(t, a, "on two", 10)
	r.servers[2].free.Store(int64(reserveMin))
	full(10)
	a.free.Store(int64(reserveMin + largeMargin/2))
	if free, _ := a.Free(); free != largeMargin/2 {
		t.Errorf("%s are free", free)
	}
	full(1 << 40)
	r.servers[2].free.Store(a.free.Load())
	put(t, a, "small", 10)
	expectNames(t, a, "", "on two", "small")
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) { clear(p); return len(p), nil }

// TestFlatMemory: a large file passes through two servers without being held in memory.
func TestFlatMemory(t *testing.T) {
	const size = 48 << 20
	s := newRack(t, 2).servers[0]
	var most uint64
	look := readerFunc(func([]byte) (int, error) {
		var now runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&now)
		most = max(most, now.HeapAlloc)
		return 0, io.EOF
	})
	_, err := s.Put(t.Context(), "base", io.MultiReader(io.LimitReader(zeros{}, size), look))
	must(t, err)
	r, err := s.Get(t.Context(), "base")
	must(t, err)
	defer r.Close()
	n, err := io.Copy(io.Discard, io.MultiReader(io.LimitReader(r, size/2), look, r))
	if err != nil || n != size || most > size/2 {
		t.Errorf("%d bytes with a heap of %d: %v", n, most, err)
	}
}

// FuzzEntry: what is read as an entry stays inside the vault, and is written the same way.
func FuzzEntry(f *testing.F) {
	for _, seed := range []string{"a/b@1-2-3", "a@b@1-2-3.wanted", "a@1-2-0.removed", "../a@1-2-3", "a@1-2--3", "a@01-2-3"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, path string) {
		if e, ok := parseEntry(path); ok && (e.path() != path || !filepath.IsLocal(path)) {
			t.Errorf("%q is read as %+v", path, e)
		}
	})
}
