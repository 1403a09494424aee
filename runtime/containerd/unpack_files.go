package containerd

import (
	"archive/tar"
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"path"
	"strings"
	"time"

	"github.com/containerd/containerd/v2/core/diff"
	"github.com/containerd/containerd/v2/core/mount"
	"github.com/containerd/containerd/v2/pkg/archive"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"golang.org/x/sys/unix"
)

// layerWriter writes the entries of a layer into the directory of its snapshot.
//
// Nearly all are new, plain files. It creates these in an open directory, which the kernel has found without leaving
// the snapshot. containerd's library looks at each part of the path for each file, and walks it again for the owner,
// the mode and the time. All other entries go to that library, one at a time.
type layerWriter struct {
	root    string
	rootFD  int
	options []archive.ApplyOpt

	parent   string // the directory of the last plain file
	parentFD int    // -1 for none
	dirs     []*tar.Header
	buffer   []byte
}

const (
	whiteout = ".wh."
	dirFlags = unix.O_PATH | unix.O_DIRECTORY | unix.O_CLOEXEC
)

// openLayer returns false for mounts that are not those of the overlay snapshotter, and on a kernel before 5.6.
func openLayer(mounts []mount.Mount) (*layerWriter, bool) {
	if len(mounts) != 1 {
		return nil, false
	}
	w := &layerWriter{parentFD: -1, buffer: make([]byte, 256<<10)}
	switch m := mounts[0]; m.Type {
	case "bind": // the first layer, which has nothing to hide
		w.root = m.Source
		w.options = []archive.ApplyOpt{archive.WithConvertWhiteout(func(_ *tar.Header, name string) (bool, error) {
			return !strings.HasPrefix(path.Base(name), whiteout), nil
		})}
	case "overlay":
		var lower []string
		w.root, lower = overlayDirs(m)
		w.options = []archive.ApplyOpt{
			archive.WithConvertWhiteout(archive.OverlayConvertWhiteout), archive.WithParents(lower),
		}
	}
	var err error
	w.rootFD, err = unix.Openat2(unix.AT_FDCWD, w.root, &unix.OpenHow{Flags: dirFlags})
	return w, err == nil
}

func (w *layerWriter) close() {
	w.closeParent()
	unix.Close(w.rootFD)
}

func (w *layerWriter) closeParent() {
	if w.parentFD >= 0 {
		unix.Close(w.parentFD)
	}
	w.parentFD = -1
}

// apply unpacks a layer, and describes it as it is without compression.
func (w *layerWriter) apply(ctx context.Context, mediaType string, layer io.Reader) (ocispec.Descriptor, error) {
	plain, err := diff.GetProcessor(ctx, diff.NewProcessorChain(mediaType, io.NopCloser(layer)), nil)
	if err != nil {
		return ocispec.Descriptor{}, err
	}
	defer plain.Close()
	sum := digest.Canonical.Digester()
	r := bufio.NewReaderSize(io.TeeReader(plain, sum.Hash()), len(w.buffer))
	if err := w.entries(ctx, tar.NewReader(r)); err != nil {
		return ocispec.Descriptor{}, err
	}
	_, err = io.Copy(io.Discard, r) // the digest covers what follows the last entry
	return ocispec.Descriptor{MediaType: ocispec.MediaTypeImageLayer, Digest: sum.Digest()}, err
}

func (w *layerWriter) entries(ctx context.Context, t *tar.Reader) error {
	for ctx.Err() == nil {
		h, err := t.Next()
		if errors.Is(err, io.EOF) {
			return w.setDirTimes()
		}
		if err != nil {
			return err
		}
		h.Name = path.Clean(h.Name)
		if fd, ok := w.create(h); ok {
			err = w.fill(fd, h, t)
		} else {
			err = w.delegate(ctx, h, t)
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// isPlain reports whether an entry is a file with nothing but content, an owner, a mode and a usual time.
func isPlain(h *tar.Header) bool {
	for key := range h.PAXRecords {
		if strings.HasPrefix(key, "SCHILY.xattr.") {
			return false
		}
	}
	_, usual := timesOf(h)
	base := path.Base(h.Name)
	return usual && h.Typeflag == tar.TypeReg && base != "/" && base != ".." && !strings.HasPrefix(base, whiteout)
}

// timesOf returns the times of access and change. usual is false if they do not fit into nanoseconds since 1970.
func timesOf(h *tar.Header) (times []unix.Timespec, usual bool) {
	read := h.AccessTime
	if read.Before(h.ModTime) {
		read = h.ModTime
	}
	times = []unix.Timespec{unix.NsecToTimespec(read.UnixNano()), unix.NsecToTimespec(h.ModTime.UnixNano())}
	return times, h.ModTime.Unix() >= 0 && read.Before(time.Unix(1<<33, 0))
}

// openDir opens a directory of the layer. Links and ".." stay inside of it.
func (w *layerWriter) openDir(name string, flags uint64) (int, error) {
	return unix.Openat2(w.rootFD, name, &unix.OpenHow{Flags: flags | dirFlags,
		Resolve: unix.RESOLVE_IN_ROOT | unix.RESOLVE_NO_MAGICLINKS | unix.RESOLVE_NO_XDEV})
}

// create creates a plain file, if its directory is there and its name is free.
func (w *layerWriter) create(h *tar.Header) (fd int, ok bool) {
	if !isPlain(h) {
		return 0, false
	}
	if parent := path.Dir(h.Name); w.parentFD < 0 || parent != w.parent {
		w.closeParent()
		dir, err := w.openDir(parent, 0)
		if err != nil {
			return 0, false
		}
		w.parent, w.parentFD = parent, dir
	}
	fd, err := unix.Openat(w.parentFD, path.Base(h.Name), unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL|unix.O_CLOEXEC, 0o600)
	return fd, err == nil
}

// fill completes a new file, and closes it. The mode comes after the owner, whose change would clear set-user-ID.
func (w *layerWriter) fill(fd int, h *tar.Header, content io.Reader) error {
	times, _ := timesOf(h)
	_, err := io.CopyBuffer(descriptor(fd), content, w.buffer)
	err = cmp.Or(err, unix.Fchown(fd, h.Uid, h.Gid), unix.Fchmod(fd, uint32(h.Mode&0o7777)), unix.Close(fd),
		unix.UtimesNanoAt(w.parentFD, path.Base(h.Name), times, unix.AT_SYMLINK_NOFOLLOW))
	if err != nil {
		return &os.PathError{Op: "write", Path: h.Name, Err: err}
	}
	return nil
}

// descriptor writes to a file without the system calls with which os.File prepares for sockets.
type descriptor int

// Write implements io.Writer.
func (d descriptor) Write(p []byte) (written int, _ error) {
	for written < len(p) {
		n, err := unix.Write(int(d), p[written:])
		if err != nil && err != unix.EINTR {
			return written, err
		}
		written += max(n, 0)
	}
	return written, nil
}

// delegate lets the library write one entry. Not every header that can be read can be written again, so the library
// reads an archive with only the content, and gets the header through its filter.
func (w *layerWriter) delegate(ctx context.Context, h *tar.Header, content io.Reader) error {
	w.closeParent() // the entry may replace that directory
	carrier := &tar.Header{Name: "entry", Typeflag: tar.TypeReg}
	if h.Typeflag == tar.TypeReg {
		carrier.Size = h.Size
	}
	if h.Typeflag == tar.TypeDir {
		w.dirs = append(w.dirs, h)
	}
	var head bytes.Buffer
	if err := tar.NewWriter(&head).WriteHeader(carrier); err != nil {
		return err
	}
	const block = 512
	end := make([]byte, -carrier.Size&(block-1))
	one := io.MultiReader(&head, io.LimitReader(content, carrier.Size), bytes.NewReader(end))
	header := archive.WithFilter(func(read *tar.Header) (bool, error) {
		*read = *h
		return true, nil
	})
	_, err := archive.Apply(ctx, w.root, one, append(w.options, header)...)
	return err
}

// setDirTimes gives directories their times again, which the files in them have changed.
func (w *layerWriter) setDirTimes() error {
	for _, h := range w.dirs {
		times, usual := timesOf(h)
		if !usual || path.Join("/", h.Name) == "/" {
			continue
		}
		fd, err := w.openDir(h.Name, unix.O_NOFOLLOW)
		if err != nil { // a later entry has replaced it
			continue
		}
		if err := cmp.Or(unix.UtimesNanoAt(fd, ".", times, 0), unix.Close(fd)); err != nil {
			return &os.PathError{Op: "set the time of", Path: h.Name, Err: err}
		}
	}
	return nil
}
