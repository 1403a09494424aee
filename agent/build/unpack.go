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
	"sync/atomic"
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
	depthMax     = 255  // path components
	// namesMax limits the memory for names, without their directories, and for the targets of links, in bytes.
	namesMax = 64 << 20
	// entryOverhead is how much an entry may add to the stream besides its content, in bytes: its headers and padding,
	// on average.
	entryOverhead = 8 << 10
	// windowMax limits the memory that a zstd archive can make the decoder use.
	windowMax = 32 << 20
)

// unpack reads a tar archive, plain or compressed with gzip or zstd, into a tree, whose contents are on the disk of
// dir. The archive may be malicious: the tree has only directories, regular files and links, nothing is behind a link,
// and set-user-ID bits and owners are dropped. An archive that exceeds the limits is an error of code exhausted, a
// broken one of code invalid. The caller closes the tree.
func unpack(ctx context.Context, archive io.Reader, dir string, limits unpackLimits) (*tree, error) {
	limits = unpackLimits{cmp.Or(limits.Size, sizeDefault), cmp.Or(limits.Entries, entriesDefault),
		cmp.Or(limits.Ratio, ratioDefault)}
	r, done, err := decompress(ctx, archive, limits)
	if err != nil {
		return nil, err
	}
	defer done()
	contents, err := os.CreateTemp(dir, "")
	if err == nil {
		if err = os.Remove(contents.Name()); err != nil {
			contents.Close()
		}
	}
	if err != nil && isDiskFull(err) {
		return nil, unpackError("unpack", err)
	} else if err != nil {
		return nil, fmt.Errorf("unpack source: %w", err)
	}
	u := &unpacker{tree: &tree{contents: contents}, limits: limits, now: time.Now().UnixNano(),
		out: bufio.NewWriterSize(contents, 256<<10), buffer: make([]byte, 64<<10)}
	u.root = u.newDir()
	if err := u.entries(r); err != nil {
		u.close()
		return nil, err
	}
	return u.tree, nil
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
		// The archive is fetched and decompressed while its entries are read.
		z, err := zstd.NewReader(buffered, zstd.WithDecoderConcurrency(4), zstd.WithDecoderMaxWindow(windowMax))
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
	n   atomic.Int64
}

// Read implements io.Reader.
func (c *countingReader) Read(p []byte) (int, error) {
	if err := context.Cause(c.ctx); err != nil {
		return 0, err
	}
	n, err := c.r.Read(p)
	c.n.Add(int64(n))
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
	if r.n > ratioFrom && r.n > r.packed.n.Load()*r.ratio {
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
	*tree
	limits  unpackLimits
	now     int64         // the time of directories
	out     *bufio.Writer // of the contents
	buffer  []byte
	names   int // bytes
	counted int
}

func (u *unpacker) entries(plain io.Reader) error {
	for t := tar.NewReader(plain); ; {
		h, err := t.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return unpackError("read archive", err)
		}
		if err := u.entry(h, t); err != nil {
			return unpackError(fmt.Sprintf("entry %.120q", h.Name), err)
		}
	}
	// The checksum of a compressed archive follows the end of the tar.
	if _, err := io.Copy(io.Discard, plain); err != nil {
		return unpackError("read archive", err)
	}
	if err := u.out.Flush(); err != nil {
		return unpackError("unpack", err)
	}
	return nil
}

// setuidNamed is how many of the files that have lost a set-user-ID bit are named.
const setuidNamed = 5

// count counts an entry, or a directory that was created for one.
func (u *unpacker) count() error {
	if u.counted++; u.counted > u.limits.Entries {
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
	dir, err := u.makeDir(path.Dir(name))
	if err != nil {
		return err
	}
	var n *node
	switch h.Typeflag {
	case tar.TypeDir:
		if dir, err = u.makeDir(name); err == nil {
			dir.mode = fs.ModeDir | fs.FileMode(h.Mode)&0o777 | 0o700
		}
		return err
	case tar.TypeReg, tar.TypeGNUSparse:
		n, err = u.file(name, h, content)
	case tar.TypeSymlink:
		n, err = symlink(h)
	case tar.TypeLink:
		n, err = u.hardLink(name, h.Linkname)
	default:
		err = errors.New("is neither a file, a directory nor a link; leave devices and pipes out of the source")
	}
	if err != nil {
		return err
	}
	return u.put(dir, path.Base(name), n)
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

func (u *unpacker) newDir() *node { return &node{mode: fs.ModeDir | 0o755, modTime: u.now} }

// makeDir returns a directory, which it creates with its parents. It refuses a link in the path: a valid archive has
// nothing behind one.
func (u *unpacker) makeDir(name string) (*node, error) {
	dir, end := u.root, -1
	if name == "." {
		return dir, nil
	}
	for part := range strings.SplitSeq(name, "/") {
		end += 1 + len(part)
		next := dir.children[part]
		if next == nil {
			next = u.newDir()
			if err := cmp.Or(u.count(), u.put(dir, part, next)); err != nil {
				return nil, err
			}
		}
		if dir = next; !dir.mode.IsDir() {
			return nil, fmt.Errorf("%q is not a directory but a %s", name[:end], kind(dir.mode))
		}
	}
	return dir, nil
}

func kind(m fs.FileMode) string {
	if m&fs.ModeSymlink != 0 {
		return "symbolic link"
	}
	return "file"
}

// put gives a node a name in a directory. It replaces what an earlier entry has put there.
func (u *unpacker) put(dir *node, base string, n *node) error {
	if earlier := dir.children[base]; earlier != nil && earlier.mode.IsDir() {
		return errors.New("is a directory and something else as well")
	}
	if u.names += len(base) + len(n.target); u.names > namesMax {
		return api.Errorf(api.CodeExhausted, "the names in the archive have more than %s", api.Bytes(namesMax))
	}
	if dir.children == nil {
		dir.children = map[string]*node{}
	}
	dir.children[strings.Clone(base)] = n // not a part of the header, which may be large
	return nil
}

func (u *unpacker) file(name string, h *tar.Header, content io.Reader) (*node, error) {
	// The header's size includes the holes of a sparse file, so the limit is checked before anything is written.
	if h.Size < 0 || h.Size > int64(u.limits.Size)-u.end {
		return nil, api.Errorf(api.CodeExhausted,
			"the source unpacks to more than %s; leave out what the build does not need with .dockerignore", u.limits.Size)
	}
	if h.Mode&0o6000 != 0 && len(u.setuid) < setuidNamed {
		u.setuid = append(u.setuid, name)
	}
	sum := crc32.New(castagnoli)
	size, err := io.CopyBuffer(io.MultiWriter(u.out, sum), content, u.buffer)
	if err != nil {
		return nil, err
	}
	// The engine treats a file with the same size and time as unchanged. So that it notices an edit that keeps both,
	// the nanoseconds, which no image stores, depend on the content.
	when := time.Unix(h.ModTime.Unix(), int64(sum.Sum32())%int64(time.Second))
	n := &node{mode: fs.FileMode(h.Mode)&0o777 | 0o400, modTime: when.UnixNano(), offset: u.end, size: size}
	u.end += size
	return n, nil
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// symlink accepts any target: a build sees it inside its own file system.
func symlink(h *tar.Header) (*node, error) {
	if h.Linkname == "" || len(h.Linkname) >= pathMax || strings.ContainsRune(h.Linkname, 0) {
		return nil, errors.New("links to an impossible name")
	}
	return &node{mode: fs.ModeSymlink | 0o777, modTime: h.ModTime.Truncate(time.Second).UnixNano(),
		size: int64(len(h.Linkname)), target: strings.Clone(h.Linkname)}, nil
}

func (u *unpacker) hardLink(name, target string) (*node, error) {
	target, err := cleanName(target)
	if err != nil {
		return nil, fmt.Errorf("hard link target: %w", err)
	}
	switch dir, n := u.root.find(path.Dir(target)), u.root.find(target); {
	case target == name:
		return nil, errors.New("is a hard link to itself")
	case dir == nil || !dir.mode.IsDir():
		return nil, fmt.Errorf("hard link target: %q is not a directory of the archive", path.Dir(target))
	case n == nil:
		return nil, fmt.Errorf("hard link target %q: %w", target, syscall.ENOENT)
	case !n.mode.IsRegular():
		return nil, errors.New("is a hard link to something that is not a file")
	default:
		n.linked = true
		return n, nil
	}
}

// diskFull is the error message for a full disk. By then the cache has been pruned as far as possible.
const diskFull = "the disk of the builder is full; free space on the node, then build again"

// isDiskFull reports whether an error comes from a full disk.
func isDiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) ||
		strings.Contains(err.Error(), "no space left on device") || strings.Contains(err.Error(), "disk quota exceeded")
}
