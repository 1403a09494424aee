package build

import (
	"archive/tar"
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"
	"syscall"
	"time"
	"unicode/utf8"

	"github.com/klauspost/compress/zstd"

	"slipway/api"
)

// unpackLimits are the limits for what a source archive unpacks to. Zero fields mean the defaults.
type unpackLimits struct {
	Size    api.Bytes // of all files together, holes included
	Entries int       // in the archive, plus directories that it only implies
	// Ratio is the largest factor by which decompression may enlarge the archive. It applies after the first 64 MiB.
	Ratio int
}

const (
	sizeDefault    = 4 * api.GiB
	entriesDefault = 500_000
	ratioDefault   = 200
	ratioFrom      = 64 << 20

	pathMax      = 4096 // PATH_MAX
	componentMax = 255  // NAME_MAX
	depthMax     = 255  // path components: each operation opens all of them
	// namesMax limits the memory for the names of directories, in bytes.
	namesMax = 32 << 20
	// entryOverhead is how much an entry may add to the stream besides its content, in bytes: its headers and padding,
	// on average.
	entryOverhead = 8 << 10
	// windowMax limits the memory that a zstd archive can make the decoder use.
	windowMax = 32 << 20
)

// unpack extracts a tar archive, plain or compressed with gzip or zstd, into dir, which must exist. The archive may be
// malicious: nothing is written outside dir, only directories, regular files and links are created, and set-user-ID
// bits and owners are dropped. An archive that exceeds the limits is an error of code exhausted, a broken one of code
// invalid. After an error dir holds some of the files; the caller removes it. setuid names the first files that have
// lost such a bit.
func unpack(ctx context.Context, archive io.Reader, dir string, limits unpackLimits) (setuid []string, err error) {
	limits = unpackLimits{cmp.Or(limits.Size, sizeDefault), cmp.Or(limits.Entries, entriesDefault),
		cmp.Or(limits.Ratio, ratioDefault)}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, fmt.Errorf("unpack source: %w", err)
	}
	defer root.Close()
	r, done, err := decompress(ctx, archive, limits)
	if err != nil {
		return nil, err
	}
	defer done()

	u := &unpacker{root: root, limits: limits, dirs: map[string]bool{".": true}}
	t := tar.NewReader(r)
	for {
		h, err := t.Next()
		if errors.Is(err, io.EOF) {
			// The checksum of a compressed archive follows the end of the tar.
			if _, err = io.Copy(io.Discard, r); err == nil {
				return u.setuid, nil
			}
		}
		if err != nil {
			return nil, unpackError("read archive", err)
		}
		if err := u.entry(h, t); err != nil {
			return nil, unpackError(fmt.Sprintf("entry %.120q", h.Name), err)
		}
	}
}

func unpackError(what string, err error) error {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return api.Errorf(e.Code, "source: %s: %w", what, err)
	}
	if isDiskFull(err) {
		return api.Errorf(api.CodeExhausted, "source: %s: %s: %w", what, diskFull, err)
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("unpack source: %w", err)
	}
	return api.Errorf(api.CodeInvalid, "source: %s: %w", what, err)
}

// decompress detects the compression of the archive and returns the plain tar.
func decompress(ctx context.Context, archive io.Reader, limits unpackLimits) (io.Reader, func(), error) {
	packed := &countingReader{ctx: ctx, r: archive}
	buffered := bufio.NewReaderSize(packed, 64<<10)
	magic, err := buffered.Peek(4)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, nil, unpackError("read archive", err)
	}
	var plain io.Reader
	done := func() {}
	switch {
	case bytes.HasPrefix(magic, []byte{0x1f, 0x8b}):
		z, err := gzip.NewReader(buffered)
		if err != nil {
			return nil, nil, unpackError("read gzip", err)
		}
		plain = z
	case bytes.Equal(magic, []byte{0x28, 0xb5, 0x2f, 0xfd}):
		z, err := zstd.NewReader(buffered, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(windowMax))
		if err != nil {
			return nil, nil, unpackError("read zstd", err)
		}
		plain, done = z, z.Close
	default:
		plain = buffered
	}
	total := int64(limits.Size) + int64(limits.Entries)*entryOverhead
	return &boundedReader{plain: plain, packed: packed, ratio: int64(limits.Ratio), total: total}, done, nil
}

// countingReader counts bytes, and fails when ctx ends.
type countingReader struct {
	ctx context.Context //nolint:containedctx // lives as long as one call of unpack
	r   io.Reader
	n   int64
}

// Read implements io.Reader.
func (c *countingReader) Read(p []byte) (int, error) {
	if err := context.Cause(c.ctx); err != nil {
		return 0, err
	}
	n, err := c.r.Read(p)
	c.n += int64(n)
	return n, err
}

// boundedReader stops a decompression bomb: it limits both the ratio and the total size, headers included.
type boundedReader struct {
	plain  io.Reader
	packed *countingReader
	ratio  int64
	total  int64 // bytes
	n      int64
}

// Read implements io.Reader.
func (r *boundedReader) Read(p []byte) (int, error) {
	if err := context.Cause(r.packed.ctx); err != nil {
		return 0, err
	}
	n, err := r.plain.Read(p)
	r.n += int64(n)
	if r.n > ratioFrom && r.n > r.packed.n*r.ratio {
		return n, api.Errorf(api.CodeExhausted, "the archive grows more than %d-fold when it is decompressed", r.ratio)
	}
	if r.n > r.total {
		return n, api.Errorf(api.CodeExhausted, "the archive has more than %s when it is decompressed", api.Bytes(r.total))
	}
	return n, err
}

// folderIcon is the file in which macOS stores a folder's custom icon. On other file systems it adds "._Icon\r" for
// the metadata. Both are skipped: their names have a control character, which is refused otherwise.
const folderIcon = "Icon\r"

// unpacker is one run of unpack.
type unpacker struct {
	root   *os.Root
	limits unpackLimits
	// dirs are the directories known to be real ones, not links.
	dirs    map[string]bool
	names   int // bytes of the names in dirs
	entries int
	size    api.Bytes
	setuid  []string
}

// setuidNamed is how many of the files that have lost a set-user-ID bit are named.
const setuidNamed = 5

// count counts an entry, or a directory that was created for one.
func (u *unpacker) count() error {
	if u.entries++; u.entries > u.limits.Entries {
		return api.Errorf(api.CodeExhausted,
			"the archive has more than %d entries; leave out what the build does not need with .dockerignore", u.limits.Entries)
	}
	return nil
}

func (u *unpacker) entry(h *tar.Header, content io.Reader) error {
	if err := u.count(); err != nil {
		return err
	}
	if h.Typeflag == tar.TypeXGlobalHeader || strings.TrimPrefix(path.Base(h.Name), "._") == folderIcon {
		return nil // `git archive` stores the commit in a global header
	}
	name, err := cleanName(h.Name)
	if err != nil {
		return err
	}
	if name == "." {
		return nil
	}
	if err := u.makeDir(path.Dir(name)); err != nil {
		return err
	}
	switch h.Typeflag {
	case tar.TypeDir:
		if err := u.makeDir(name); err != nil {
			return err
		}
		return u.root.Chmod(name, fs.FileMode(h.Mode)&0o777|0o700)
	case tar.TypeReg, tar.TypeGNUSparse:
		return u.file(name, h, content)
	case tar.TypeSymlink:
		return u.symlink(name, h.Linkname)
	case tar.TypeLink:
		return u.hardLink(name, h.Linkname)
	default:
		return errors.New("is neither a file, a directory nor a link; leave devices and pipes out of the source")
	}
}

// cleanName checks a name in the archive and returns it without "./" and trailing slashes.
func cleanName(name string) (string, error) {
	switch {
	case len(name) > pathMax:
		return "", fmt.Errorf("name is longer than %d bytes", pathMax)
	case strings.ContainsFunc(name, func(r rune) bool { return r < 0x20 || r == 0x7f }):
		return "", errors.New("name holds a control character; rename the file")
	case !utf8.ValidString(name):
		return "", errors.New("name is not valid UTF-8 but in an old encoding; rename the file")
	case strings.HasPrefix(name, "/"):
		return "", errors.New("name is absolute")
	}
	if strings.Count(name, "/") >= depthMax {
		return "", fmt.Errorf("name has more than %d parts", depthMax)
	}
	for part := range strings.SplitSeq(name, "/") {
		if part == ".." {
			return "", errors.New(`name leads out by ".."`)
		}
		if len(part) > componentMax {
			return "", fmt.Errorf("name has a part of more than %d bytes", componentMax)
		}
	}
	return path.Clean(name), nil
}

// makeDir creates a directory and its parents. It refuses a link in the path: a valid archive has nothing behind one.
func (u *unpacker) makeDir(dir string) error {
	if u.dirs[dir] {
		return nil
	}
	if err := u.makeDir(path.Dir(dir)); err != nil {
		return err
	}
	if u.names += len(dir); u.names > namesMax {
		return api.Errorf(api.CodeExhausted, "the names of the archive's directories have more than %s", api.Bytes(namesMax))
	}
	err := u.root.Mkdir(dir, 0o755)
	if err == nil {
		err = u.count()
	}
	if errors.Is(err, fs.ErrExist) {
		info, err := u.root.Lstat(dir)
		if err != nil {
			return err
		}
		if !info.IsDir() {
			return fmt.Errorf("%q is not a directory but a %s", dir, kind(info.Mode()))
		}
	} else if err != nil {
		return err
	}
	u.dirs[dir] = true
	return nil
}

func kind(m fs.FileMode) string {
	if m&fs.ModeSymlink != 0 {
		return "symbolic link"
	}
	return "file"
}

// removeExisting removes what an earlier entry created at name.
func (u *unpacker) removeExisting(name string) error {
	info, err := u.root.Lstat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if info.IsDir() {
		return errors.New("is a directory and something else as well")
	}
	return u.root.Remove(name)
}

func (u *unpacker) file(name string, h *tar.Header, content io.Reader) error {
	// The header's size includes the holes of a sparse file, so the limit is checked before anything is written.
	if h.Size < 0 || api.Bytes(h.Size) > u.limits.Size-u.size {
		return api.Errorf(api.CodeExhausted,
			"the source unpacks to more than %s; leave out what the build does not need with .dockerignore", u.limits.Size)
	}
	u.size += api.Bytes(h.Size)
	if h.Mode&0o6000 != 0 && len(u.setuid) < setuidNamed {
		u.setuid = append(u.setuid, name)
	}
	if err := u.removeExisting(name); err != nil {
		return err
	}
	f, err := u.root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, fs.FileMode(h.Mode)&0o777|0o400)
	if err != nil {
		return err
	}
	sum := crc32.New(castagnoli)
	if _, err := io.Copy(io.MultiWriter(f, sum), content); err != nil {
		f.Close()
		return err
	}
	if err := f.Chmod(fs.FileMode(h.Mode)&0o777 | 0o400); err != nil {
		f.Close()
		return err
	}
	if err := f.Close(); err != nil {
		return err
	}
	// The engine treats a file with the same size and time as unchanged. So that it notices an edit that keeps both,
	// the nanoseconds, which no image stores, depend on the content.
	when := time.Unix(h.ModTime.Unix(), int64(sum.Sum32())%int64(time.Second))
	return u.root.Chtimes(name, when, when)
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (u *unpacker) symlink(name, target string) error {
	if target == "" || len(target) > pathMax || strings.ContainsRune(target, 0) {
		return errors.New("links to an impossible name")
	}
	if err := u.removeExisting(name); err != nil {
		return err
	}
	// The target does not matter: nothing here follows it, and a build sees it inside its own file system.
	return u.root.Symlink(target, name)
}

func (u *unpacker) hardLink(name, target string) error {
	target, err := cleanName(target)
	if err != nil {
		return fmt.Errorf("hard link target: %w", err)
	}
	if target == name {
		return errors.New("is a hard link to itself")
	}
	if err := u.realDir(path.Dir(target)); err != nil {
		return fmt.Errorf("hard link target: %w", err)
	}
	info, err := u.root.Lstat(target)
	if err != nil {
		return fmt.Errorf("hard link target: %w", err)
	}
	if !info.Mode().IsRegular() {
		return errors.New("is a hard link to something that is not a file")
	}
	if err := u.removeExisting(name); err != nil {
		return err
	}
	return u.root.Link(target, name)
}

// realDir refuses a directory that the archive did not create as one.
func (u *unpacker) realDir(dir string) error {
	if !u.dirs[dir] {
		return fmt.Errorf("%q is not a directory of the archive", dir)
	}
	return nil
}

// diskFull is the error message for a full disk. By then the cache has been pruned as far as possible.
const diskFull = "the disk of the builder is full; free space on the node, then build again"

// isDiskFull reports whether an error comes from a full disk.
func isDiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) ||
		strings.Contains(err.Error(), "no space left on device") || strings.Contains(err.Error(), "disk quota exceeded")
}
