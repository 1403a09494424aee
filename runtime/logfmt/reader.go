package logfmt

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"slices"
	"syscall"
	"time"
)

const (
	readBytes = 256 << 10 // more than the largest record
	idleBytes = 4 << 10   // most logs have nothing new most of the time
	pollMin   = 5 * time.Millisecond
	pollMax   = 50 * time.Millisecond
)

// Reader reads a log from the oldest entry to the newest, also while it is being written. It is not safe for
// concurrent use.
type Reader struct {
	dir  string
	file *os.File // nil before the first segment
	next uint64   // sequence number of the next entry; 0 before the first segment
	buf  []byte   // bytes read from file
	// segment and read are the name of the open segment and the number of bytes read from it.
	segment uint64
	read    int64
	at      int  // how much of buf is consumed
	done    bool // the last record was the end marker
	// suspect means that the segment is damaged, so next may be wrong.
	suspect bool
	// gap is the number of missing entries to report first.
	gap uint64
}

// NewReader returns a reader at the oldest entry of the log in dir. The directory does not have to exist yet. The
// caller must close the reader.
func NewReader(dir string) *Reader { return &Reader{dir: dir} }

// Close closes the open segment.
func (r *Reader) Close() error {
	if r.file == nil {
		return nil
	}
	err := r.file.Close()
	r.file = nil
	return err
}

// Ended reports whether everything was read, up to the writer's end marker.
func (r *Reader) Ended() bool { return r.done }

// Next returns the next entry. io.EOF means that there is none yet; there may be one later.
func (r *Reader) Next() (Entry, error) {
	for {
		if r.gap > 0 {
			e := Entry{Seq: r.next - 1, Stream: Dropped, Missing: r.gap, Time: time.Now()}
			r.gap = 0
			return e, nil
		}
		if r.file == nil {
			if err := r.advance(); err != nil {
				return Entry{}, err
			}
			continue
		}
		rec, n, err := parseRecord(r.buf[r.at:])
		if err == nil {
			r.at += n
			if e, ok := r.entry(&rec); ok {
				return e, nil
			}
			continue
		}
		if errors.Is(err, errDamaged) && r.resync() {
			continue
		}
		if more, err := r.fill(); err != nil {
			return Entry{}, err
		} else if more {
			continue
		}
		if err := r.advance(); err != nil {
			return Entry{}, err
		}
	}
}

// entry converts a record, or returns false if it is not an entry.
func (r *Reader) entry(rec *record) (Entry, bool) {
	r.done = rec.stream == ended
	at := time.Unix(0, rec.nanos)
	switch rec.stream {
	case ended:
		return Entry{}, false
	case Dropped:
		n := rec.missing()
		r.next += n
		return Entry{Seq: r.next - 1, Time: at, Stream: Dropped, Missing: n}, n > 0
	}
	e := Entry{Seq: r.next, Time: at, Stream: rec.stream, Partial: rec.partial, Text: rec.text}
	r.next++
	return e, true
}

// resync skips a damaged record. It returns false if its end is not in the buffer yet.
func (r *Reader) resync() bool {
	end := bytes.IndexByte(r.buf[r.at:], '\n')
	if end < 0 {
		if len(r.buf)-r.at < TextMax+headMax {
			return false
		}
		end = len(r.buf) - r.at - 1
	}
	r.at += end + 1
	r.suspect = true
	return true
}

// fill reads more of the segment.
func (r *Reader) fill() (bool, error) {
	rest, size := r.buf[r.at:], cap(r.buf)
	switch {
	case size == 0:
		size = idleBytes
	case len(r.buf) == size && size < readBytes: // the last read has filled it
		size = readBytes
	}
	if size > cap(r.buf) {
		r.buf = append(make([]byte, 0, size), rest...)
	} else {
		r.buf = r.buf[:copy(r.buf, rest)]
	}
	r.at = 0
	n, err := r.file.Read(r.buf[len(r.buf):cap(r.buf)])
	r.buf, r.read = r.buf[:len(r.buf)+n], r.read+int64(n)
	if len(r.buf) == 0 && cap(r.buf) > idleBytes {
		r.buf = nil
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return false, fmt.Errorf("read log: %w", err)
	}
	return n > 0, nil
}

// advance opens the next segment, or returns io.EOF if there is none.
func (r *Reader) advance() error {
	if r.file != nil {
		if f, err := os.Open(segmentPath(r.dir, r.next)); err == nil && !sameFile(f, r.file) {
			// The writer may have appended to the old segment since the last read.
			if more, err := r.fill(); more || err != nil {
				return errors.Join(err, f.Close())
			}
			r.use(f, r.next)
			return nil
		} else if err == nil {
			_ = f.Close()
		}
		if !r.unlinked() && !r.suspect && r.at == len(r.buf) {
			return io.EOF
		}
	}
	return r.advanceByList()
}

// advanceByList opens the oldest segment that starts at the next entry or later. It is needed if the name of the next
// segment is not known: at the start, and after a removal or damage.
func (r *Reader) advanceByList() error {
	seqs, err := listSegments(r.dir)
	if err != nil {
		return err
	}
	for _, seq := range seqs {
		if seq < r.next {
			continue
		}
		f, err := os.Open(segmentPath(r.dir, seq))
		if errors.Is(err, os.ErrNotExist) {
			continue // just removed
		}
		if err != nil {
			return fmt.Errorf("open log segment: %w", err)
		}
		if r.file != nil && sameFile(f, r.file) {
			_ = f.Close()
			continue
		}
		if r.next > 0 {
			r.gap = seq - r.next
		}
		r.use(f, seq)
		return nil
	}
	return io.EOF
}

// use switches to the segment f.
func (r *Reader) use(f *os.File, seq uint64) {
	if r.file != nil {
		_ = r.file.Close()
	}
	r.file, r.next, r.at, r.buf, r.suspect = f, seq, 0, r.buf[:0], false
	r.segment, r.read = seq, 0
}

// unlinked reports whether the open segment was removed.
func (r *Reader) unlinked() bool {
	info, err := r.file.Stat()
	if err != nil {
		return true
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	return ok && st.Nlink == 0
}

func sameFile(a, b *os.File) bool {
	x, errA := a.Stat()
	y, errB := b.Stat()
	return errA == nil && errB == nil && os.SameFile(x, y)
}

// SeekTime moves to the first entry at or after t. Segments that contain only older entries are not read.
func (r *Reader) SeekTime(t time.Time) error {
	seqs, err := listSegments(r.dir)
	if err != nil {
		return err
	}
	for i, seq := range seqs {
		// The lines of one write have the same time, and can be in two segments.
		if i+1 < len(seqs) && FirstTime(segmentPath(r.dir, seqs[i+1])).Before(t) {
			continue
		}
		if err := r.open(seq); err != nil {
			return err
		}
		break
	}
	stamp := fmt.Appendf(nil, "%019d", t.UnixNano())
	return r.skip(
		func(e *Entry) bool { return e.Time.Before(t) },
		func(record []byte) bool { return bytes.Compare(record[:len(stamp)], stamp) < 0 },
	)
}

// SeekSeq moves to the entry with a number. If it was removed, the next entry says how many are missing.
func (r *Reader) SeekSeq(seq uint64) error {
	seqs, err := listSegments(r.dir)
	if err != nil {
		return err
	}
	_ = r.Close()
	r.next, r.gap, r.done, r.at, r.buf = seq, 0, false, 0, r.buf[:0]
	for i := len(seqs) - 1; i >= 0; i-- {
		if seqs[i] > seq {
			continue
		}
		if err := r.open(seqs[i]); err != nil || r.file == nil {
			return err
		}
		return r.skipBefore(seq)
	}
	return nil
}

// Seq returns the number of the next entry, or 0 if no segment was read yet.
func (r *Reader) Seq() uint64 { return r.next }

// Position is where a reader is in the files of a log.
type Position struct {
	Segment uint64 // its first entry
	Offset  int64  // bytes of the segment that are read
}

// Position returns where the reader is.
func (r *Reader) Position() Position {
	if r.file == nil {
		return Position{Segment: r.next}
	}
	return Position{Segment: r.segment, Offset: r.read - int64(len(r.buf)-r.at)}
}

// SeekTail moves to the last n entries.
func (r *Reader) SeekTail(n int) error {
	seqs, err := listSegments(r.dir)
	if err != nil || len(seqs) == 0 {
		return err
	}
	last := seqs[len(seqs)-1]
	count, err := countEntries(segmentPath(r.dir, last))
	if err != nil {
		return err
	}
	want := max(int64(last+count)-int64(max(n, 0)), int64(seqs[0]))
	for i := len(seqs) - 1; i >= 0; i-- {
		if seqs[i] > uint64(want) {
			continue
		}
		if err := r.open(seqs[i]); err != nil {
			return err
		}
		break
	}
	return r.skipBefore(uint64(want))
}

// open switches to a segment. If it was removed meanwhile, Next chooses one.
func (r *Reader) open(seq uint64) error {
	f, err := os.Open(segmentPath(r.dir, seq))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("open log segment: %w", err)
	}
	r.use(f, seq)
	return nil
}

// skipBefore skips entries up to a number.
func (r *Reader) skipBefore(seq uint64) error {
	return r.skip(func(e *Entry) bool { return e.Seq < seq }, func([]byte) bool { return r.next < seq })
}

// skip skips entries while f returns true. record is the same condition for a record that is not parsed.
func (r *Reader) skip(f func(*Entry) bool, record func([]byte) bool) error {
	for {
		if r.gap == 0 && r.file != nil {
			r.hop(record)
		}
		e, err := r.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if !f(&e) {
			r.unread(&e)
			return nil
		}
	}
}

// unread moves back before e, which must be the last entry that Next returned.
func (r *Reader) unread(e *Entry) {
	if e.Stream == Dropped {
		r.gap = e.Missing
		return
	}
	r.at -= len(appendRecord(nil, e.Time.UnixNano(), e.Stream, e.Partial, e.Text))
	r.next--
}

// Follow yields every entry from the current position as it is written. It ends at the writer's end marker, or when
// ctx ends. After the writer has died, the caller can cancel ctx and read what is left with Next.
func (r *Reader) Follow(ctx context.Context) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		wait := pollMin
		for ctx.Err() == nil {
			e, err := r.Next()
			switch {
			case err == nil:
				wait = pollMin
				if !yield(e, nil) {
					return
				}
				continue
			case !errors.Is(err, io.EOF):
				yield(Entry{}, err)
				return
			case r.done:
				return
			}
			select {
			case <-ctx.Done():
			case <-time.After(wait):
			}
			wait = min(2*wait, pollMax)
		}
	}
}

// File is one segment of a log.
type File struct {
	First   uint64 // its first entry
	Path    string
	Size    int64
	Written time.Time // when it was last written to
}

// Files returns the segments in dir, oldest first. It leaves out those that are removed meanwhile.
func Files(dir string) ([]File, error) {
	seqs, err := listSegments(dir)
	var files []File
	for _, seq := range seqs {
		f := File{First: seq, Path: segmentPath(dir, seq)}
		if info, err := os.Stat(f.Path); err == nil {
			f.Size, f.Written = info.Size(), info.ModTime()
			files = append(files, f)
		}
	}
	return files, err
}

// Segments returns the numbers of the first entries of the segments in dir, sorted.
func Segments(dir string) ([]uint64, error) { return listSegments(dir) }

// listSegments returns the first sequence numbers of the segments in dir, sorted.
func listSegments(dir string) ([]uint64, error) {
	names, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list log segments: %w", err)
	}
	var seqs []uint64
	for _, n := range names {
		if seq, ok := segmentSeq(n.Name()); ok {
			seqs = append(seqs, seq)
		}
	}
	slices.Sort(seqs)
	return seqs, nil
}

// countEntries returns how many sequence numbers the complete records of a segment use.
func countEntries(path string) (uint64, error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, fmt.Errorf("open log segment: %w", err)
	}
	r := &Reader{file: f}
	defer r.Close()

	for {
		rec, n, err := parseRecord(r.buf[r.at:])
		switch {
		case err == nil:
			r.at += n
			r.entry(&rec)
			continue
		case errors.Is(err, errDamaged) && r.resync():
			continue
		}
		if more, err := r.fill(); !more || err != nil {
			return r.next, err
		}
	}
}

// SegmentTime is FirstTime for the segment in dir that begins with an entry.
func SegmentTime(dir string, first uint64) time.Time { return FirstTime(segmentPath(dir, first)) }

// FirstTime returns the time of the first record of a segment, or a time in the far future if there is none.
func FirstTime(path string) time.Time {
	b := make([]byte, 20)
	if f, err := os.Open(path); err == nil {
		_, err = io.ReadFull(f, b)
		_ = f.Close()
		if nanos, _, bad := parseInt(b, 0); err == nil && bad == nil {
			return time.Unix(0, nanos)
		}
	}
	return time.Unix(1<<40, 0)
}
