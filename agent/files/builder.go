package files

import (
	"errors"
	"io"
	"os"
	"path"
	"strings"

	"golang.org/x/sys/unix"

	"slipway/internal/filetree"
)

// builder applies a stream to a directory that no process has.
type builder struct {
	// open has the root, and the directories down to the last entry. These get their attributes when they are left.
	open []level
	// file is the regular file of the last entry, while it gets its contents; nil for none.
	file    *os.File
	entry   *filetree.Entry
	codec   filetree.Codec
	written *unsynced
}

// level is an open directory.
type level struct {
	fd    int
	entry *filetree.Entry
	// changed means that the stream has changed it, or a name in it.
	changed bool
}

// build applies a stream to a directory. list gets its entries, and written what it changes. Either may be nil.
func build(dir string, stream io.Reader, list *filetree.Writer, written *unsynced) error {
	root, err := openRoot(dir)
	if err != nil {
		return err
	}
	b := &builder{open: []level{{fd: root, entry: &filetree.Entry{Path: "."}}}, written: written}
	defer b.close()
	for records := filetree.NewReader(stream); ; {
		r, err := records.Next()
		if err == nil {
			err = b.apply(r)
		}
		if err != nil || r.Kind == filetree.End {
			return err
		}
		if list != nil && r.Kind == filetree.Create {
			r.Entry.Changed = 0 // it is another file here
			if err := list.Add(r.Entry); err != nil {
				return err
			}
		}
	}
}

func (b *builder) close() {
	if b.file != nil {
		b.file.Close()
	}
	for _, l := range b.open {
		unix.Close(l.fd)
	}
}

func (b *builder) top() *level { return &b.open[len(b.open)-1] }

func (b *builder) apply(r filetree.Record) error {
	switch r.Kind {
	case filetree.Data, filetree.Hole:
		if b.file == nil {
			return filetree.Damaged("the list of files has contents without a file")
		}
		return failed("write", b.entry.Path, b.write(r))
	case filetree.End:
		return b.leave("")
	}
	e := r.Entry
	if err := b.leave(e.Path); err != nil {
		return err
	}
	dir, name := b.top().fd, path.Base(e.Path)
	found := b.top().entry.Path == path.Dir(e.Path)
	if found && r.Kind != filetree.Update {
		b.top().changed = true
	}
	switch {
	case r.Kind == filetree.Remove && !found: // it has gone with its directory
		return nil
	case r.Kind == filetree.Remove:
		return failed("remove", e.Path, os.RemoveAll(inside(dir, name)))
	case !found || len(b.open) == 1 && !e.Is(filetree.Directory):
		return filetree.Damaged("the list of files has %.500q without its directory", e.Path)
	case r.Kind == filetree.Update && e.Is(filetree.Directory):
		return failed("enter", e.Path, b.enter(dir, name, e, false))
	case r.Kind == filetree.Update:
		return failed("write", e.Path, b.openFile(dir, name, e, 0))
	}
	err := b.create(dir, name, e)
	if errors.Is(err, unix.EEXIST) {
		if err = os.RemoveAll(inside(dir, name)); err == nil {
			err = b.create(dir, name, e)
		}
	}
	return failed("create", e.Path, err)
}

// leave completes the last file, and the directories that a path is not in.
func (b *builder) leave(next string) error {
	if f := b.file; f != nil {
		b.file = nil
		if err := errors.Join(f.Close(), setAttributes(b.top().fd, path.Base(b.entry.Path), b.entry)); err != nil {
			return failed("write", b.entry.Path, err)
		}
	}
	for len(b.open) > 1 && !filetree.Within(path.Dir(next), b.top().entry.Path) {
		left := *b.top()
		b.open = b.open[:len(b.open)-1]
		if left.changed {
			b.written.add(left.fd)
		}
		unix.Close(left.fd)
		if !left.changed {
			continue
		}
		if err := setAttributes(b.top().fd, path.Base(left.entry.Path), left.entry); err != nil {
			return failed("write", left.entry.Path, err)
		}
	}
	return nil
}

// create creates what an entry describes. It fails with EEXIST if something else has the name.
func (b *builder) create(dir int, name string, e *filetree.Entry) (err error) {
	switch {
	case e.First != "":
		return b.link(dir, name, e.First)
	case e.Is(filetree.Regular):
		return b.openFile(dir, name, e, unix.O_CREAT|unix.O_EXCL)
	case e.Is(filetree.Directory):
		made := unix.Mkdirat(dir, name, 0o700)
		if err := b.enter(dir, name, e, true); err != nil {
			return errors.Join(made, err)
		}
		return nil
	case e.Is(filetree.Symlink):
		err = unix.Symlinkat(e.Target, dir, name)
	default:
		err = unix.Mknodat(dir, name, e.Mode&filetree.TypeMask|0o600, int(e.Device))
	}
	if err != nil {
		return err
	}
	return setAttributes(dir, name, e)
}

func (b *builder) enter(dir int, name string, e *filetree.Entry, changed bool) error {
	fd, err := openDir(dir, name)
	if err == nil {
		b.open = append(b.open, level{fd, e, changed})
	}
	return err
}

func (b *builder) openFile(dir int, name string, e *filetree.Entry, flags int) error {
	var st unix.Stat_t
	if flags == 0 && (unix.Fstatat(dir, name, &st, unix.AT_SYMLINK_NOFOLLOW) != nil ||
		st.Mode&unix.S_IFMT != unix.S_IFREG || !e.HasContents()) {
		return filetree.Damaged("the last pass did not leave a file there")
	}
	fd, err := unix.Openat(dir, name, flags|unix.O_WRONLY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return err
	}
	b.written.add(fd)
	b.file, b.entry = os.NewFile(uintptr(fd), e.Path), e
	return b.file.Truncate(e.Size)
}

// link gives an earlier file another name.
func (b *builder) link(dir int, name, first string) error {
	from, rest, err := descend(b.open[0].fd, first)
	if err != nil {
		return err
	}
	defer unix.Close(from)
	if strings.Contains(rest, "/") {
		return filetree.Damaged("it is another name of %.500q, which is missing", first)
	}
	return unix.Linkat(from, rest, dir, name, 0)
}

// descend opens the last directory that exists on the way to a path, and returns the rest of the path.
func descend(root int, path string) (dir int, rest string, err error) {
	if dir, err = openDir(root, "."); err != nil {
		return -1, "", err
	}
	for {
		name, below, more := strings.Cut(path, "/")
		if !more {
			return dir, path, nil
		}
		next, err := openDir(dir, name)
		if errors.Is(err, unix.ENOENT) {
			return dir, path, nil
		}
		unix.Close(dir)
		if err != nil {
			return -1, "", failed("enter", name, err)
		}
		dir, path = next, below
	}
}

// write changes the contents of the open file.
func (b *builder) write(r filetree.Record) error {
	if r.Kind == filetree.Hole {
		return unix.Fallocate(int(b.file.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, r.Offset, r.Length)
	}
	contents, err := b.codec.Expand(r.Data, r.Hash)
	if err == nil {
		_, err = b.file.WriteAt(contents, r.Offset)
	}
	return err
}
