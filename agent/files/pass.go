package files

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"slipway/api"
	"slipway/internal/filetree"
)

// visitor is what a pass does with the differences between volumes and their last list. old is the entry that the list
// has for the same path; nil for none.
type visitor interface {
	// keeps reports whether the entry of a regular file that has not changed can stay as it is.
	keeps(old *filetree.Entry) bool
	// contents gets the other regular files, and gives their entries the chunks.
	contents(f *source, e, old *filetree.Entry) error
	// other gets all directories and further names of files, and what else has changed.
	other(e, old *filetree.Entry) error
	gone(old *filetree.Entry) error
}

// pass is one walk over volumes. It writes their new list.
type pass struct {
	visitor
	// frozen means that no process runs on the volumes.
	frozen bool
	// differs is set if anything is not known to be as the last list says.
	differs bool
	filetree.Summary

	last   *filetree.Reader // nil at its end
	next   *filetree.Entry  // of last
	out    *filetree.Writer
	firsts map[inode]string // of files with several names
}

// inode identifies a file.
type inode struct{ device, number uint64 }

// depthMax limits how deep directories are nested, because each level takes a descriptor.
const depthMax = 1000

// run walks over the volumes in a directory. last is the file with their last list, "" for none, and next gets the new
// one.
func (p *pass) run(ctx context.Context, dir string, volumes []string, last, next string) error {
	if last != "" {
		f, err := os.Open(last)
		if err != nil {
			return err
		}
		defer f.Close()
		p.last = filetree.NewReader(f)
	}
	out, err := os.Create(next)
	if err != nil {
		return err
	}
	defer out.Close() // End has written everything
	p.out, p.firsts = filetree.NewWriter(out), map[inode]string{}
	if err := p.advance(); err != nil {
		return err
	}
	for _, name := range slices.Sorted(slices.Values(volumes)) {
		fd, err := openRoot(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		if err := p.directory(ctx, fd, name); err != nil {
			return err
		}
	}
	if _, err := p.seek(""); err != nil {
		return err
	}
	return p.out.End()
}

// advance reads the next entry of the last list.
func (p *pass) advance() (err error) {
	if p.last != nil {
		if p.next, err = p.last.Entry(); p.next == nil {
			p.last = nil
		}
	}
	return err
}

// seek returns the entry that the last list has for a path. Those before it are gone. "" is after all paths.
func (p *pass) seek(path string) (*filetree.Entry, error) {
	for p.next != nil && (path == "" || filetree.Compare(p.next.Path, path) <= 0) {
		old := p.next
		if err := p.advance(); err != nil || old.Path == path {
			return old, err
		}
		p.differs = true
		if err := p.gone(old); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// directory visits a directory and all that is in it, and closes it.
func (p *pass) directory(ctx context.Context, fd int, path string) error {
	dir := os.NewFile(uintptr(fd), path)
	defer dir.Close()
	if strings.Count(path, "/") > depthMax {
		return fmt.Errorf("%.200q is more than %d directories deep", path, depthMax)
	}
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return failed("read", path, err)
	}
	if err := p.visit(fd, ".", path, &st); err != nil {
		return err
	}
	names, err := dir.Readdirnames(-1)
	if err := p.vanished(path, err); err != nil {
		return err
	}
	slices.Sort(names)
	for _, name := range names {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := p.child(ctx, fd, name, path+"/"+name); err != nil {
			return err
		}
	}
	return nil
}

// child visits a name in a directory. A socket is left out: it is of no use without its process.
func (p *pass) child(ctx context.Context, dir int, name, path string) error {
	var st unix.Stat_t
	if err := unix.Fstatat(dir, name, &st, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return p.vanished(path, err)
	}
	switch st.Mode & unix.S_IFMT {
	case unix.S_IFSOCK:
		return nil
	case unix.S_IFDIR:
		fd, err := openDir(dir, name)
		if err != nil {
			return p.vanished(path, err)
		}
		return p.directory(ctx, fd, path)
	}
	return p.visit(dir, name, path, &st)
}

// errReplaced means that a name leads to another file than a moment ago.
var errReplaced = errors.New("it was replaced")

// vanished returns no error for a file that was removed or replaced while the pass looked at it.
func (p *pass) vanished(path string, err error) error {
	for _, gone := range []error{unix.ENOENT, unix.ENOTDIR, unix.ELOOP, errReplaced} {
		if errors.Is(err, gone) {
			p.differs = true
			return nil
		}
	}
	return failed("read", path, err)
}

func failed(verb, path string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s %.500q: %w", verb, path, err)
}

// visit adds a file to the new list.
func (p *pass) visit(dir int, name, path string, st *unix.Stat_t) error {
	old, err := p.seek(path)
	if err != nil {
		return err
	}
	id, first := inode{st.Dev, st.Ino}, ""
	if hasLinks(st) {
		first = p.firsts[id]
	}
	same := old != nil && old.Changed != 0 && old.Changed == st.Ctim.Nano() && old.Inode == st.Ino &&
		old.Mode == st.Mode && old.First == first && (!old.Is(filetree.Regular) || old.Size == st.Size)
	p.differs = p.differs || !same
	e := old
	switch {
	case same && (e.Is(filetree.Directory) || first != ""):
		err = p.other(e, old)
	case !same || e.Is(filetree.Regular) && !p.keeps(old):
		e, err = p.read(dir, name, entryOf(path, first, st), old)
	}
	if err != nil || e == nil {
		return err
	}
	if e.Linked && first == "" {
		p.firsts[id] = path
	}
	p.Files++
	for i := range e.Chunks {
		p.Size += api.Bytes(e.Chunks[i].Length)
	}
	return p.out.Add(e)
}

func hasLinks(st *unix.Stat_t) bool { return st.Nlink > 1 && st.Mode&unix.S_IFMT != unix.S_IFDIR }

// settled is how old the last change of a file must be, so that the next one gets another time. Some file systems count
// in seconds.
const settled = 1100 * time.Millisecond

// entryOf returns an entry with what stat tells.
func entryOf(path, first string, st *unix.Stat_t) *filetree.Entry {
	e := &filetree.Entry{
		Path: path, First: first, Linked: hasLinks(st), Mode: st.Mode, UID: st.Uid, GID: st.Gid, Seconds: st.Mtim.Sec,
		Nanos: st.Mtim.Nsec, Device: st.Rdev, Inode: st.Ino,
	}
	if e.Is(filetree.Regular) {
		e.Size = st.Size
	}
	var now unix.Timespec // by the clock that files get their times from
	if unix.ClockGettime(unix.CLOCK_REALTIME, &now) == nil && now.Nano()-st.Ctim.Nano() > int64(settled) {
		e.Changed = st.Ctim.Nano()
	}
	return e
}

// read completes the entry of a file that has changed, and shows it to the visitor. It returns nil if the file is gone.
func (p *pass) read(dir int, name string, e, old *filetree.Entry) (*filetree.Entry, error) {
	var f *source
	var err error
	if e.Xattrs, err = readXattrs(dir, name); err == nil && e.Is(filetree.Symlink) {
		if e.Target, err = os.Readlink(inside(dir, name)); errors.Is(err, unix.EINVAL) {
			err = errReplaced
		}
	} else if err == nil && e.HasContents() {
		f, err = openSource(dir, name, e)
	}
	switch {
	case err != nil:
		if err = p.vanished(e.Path, err); err == nil && old != nil {
			err = p.gone(old)
		}
		return nil, err
	case f == nil:
		return e, p.other(e, old)
	}
	defer f.Close()
	if p.frozen || !f.protect() {
		e.Changed = 0
	}
	return e, p.contents(f, e, old)
}

// source is a regular file that is being read.
type source struct {
	*os.File
	e      *filetree.Entry
	sparse bool // it may have holes
}

// openSource opens the regular file of an entry. It makes sure of that before it opens it for reading.
func openSource(dir int, name string, e *filetree.Entry) (*source, error) {
	handle, err := unix.Openat(dir, name, unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	defer unix.Close(handle)
	var st unix.Stat_t
	if err := unix.Fstat(handle, &st); err != nil {
		return nil, err
	}
	if st.Mode&unix.S_IFMT != unix.S_IFREG || st.Ino != e.Inode {
		return nil, errReplaced
	}
	fd, err := unix.Open(byDescriptor(handle), unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	return &source{os.NewFile(uintptr(fd), e.Path), e, st.Size > chunkMin || st.Blocks*512 < st.Size}, nil
}

// protect makes sure that the next write through a mapping changes the time of the file. The kernel notices only the
// first write to a page since it was written to the disk.
func (f *source) protect() bool {
	return unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WAIT_BEFORE|unix.SYNC_FILE_RANGE_WRITE) == nil
}

// parts calls read for the parts of the file that are no holes, until it is at the end. read returns how far it came.
func (f *source) parts(read func(offset, end int64) (int64, error)) (err error) {
	for offset, end := int64(0), f.e.Size; offset < f.e.Size; {
		if f.sparse {
			if offset, err = f.Seek(offset, unix.SEEK_DATA); err == nil {
				end, err = f.Seek(offset, unix.SEEK_HOLE)
			}
			if errors.Is(err, unix.ENXIO) {
				return nil
			} else if err != nil {
				return failed("read", f.e.Path, err)
			}
		}
		for end = min(end, f.e.Size); offset < end; {
			if offset, err = read(offset, end); errors.Is(err, errShrunk) {
				return nil
			} else if err != nil {
				return err
			}
		}
	}
	return nil
}

// errShrunk means that a file has become shorter while it was read. It has another time then, so the next pass reads it
// again.
var errShrunk = errors.New("it has become shorter")

// fill reads exactly len(b) bytes.
func (f *source) fill(b []byte, offset int64) error {
	_, err := f.ReadAt(b, offset)
	if errors.Is(err, io.EOF) {
		f.e.Changed = 0
		return errShrunk
	}
	return failed("read", f.e.Path, err)
}

// chunkAt returns the chunk that begins at an offset of a file; nil for none. e may be nil.
func chunkAt(e *filetree.Entry, offset int64) *filetree.Chunk {
	if e == nil {
		return nil
	}
	i, ok := slices.BinarySearchFunc(e.Chunks, offset, func(c filetree.Chunk, at int64) int { return int(c.Offset - at) })
	if !ok {
		return nil
	}
	return &e.Chunks[i]
}

// lists alternates between two files for the last list and the next one.
type lists struct {
	dir   string
	count int
}

// last returns the file with the newest list; "" if there is none yet.
func (l *lists) last() string {
	if l.count == 0 {
		return ""
	}
	return filepath.Join(l.dir, fmt.Sprint("list-", l.count%2))
}

// next returns the file for a new list, which then is the last one.
func (l *lists) next() string {
	l.count++
	return l.last()
}
