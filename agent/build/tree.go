package build

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/tonistiigi/fsutil"
	"github.com/tonistiigi/fsutil/types"
)

// tree is an unpacked source. Its names are in memory, and the contents of all its files in one file. The engine keeps
// a copy of the last context and asks only for what has changed, so creating each file here would be in vain.
type tree struct {
	root     *node
	contents *os.File // has no name, so a crash leaves nothing
	end      int64    // of contents
	setuid   []string // the first files that have lost a set-user-ID bit
}

// node is a file, a directory or a symbolic link. Hard links are names of the same node.
type node struct {
	mode         fs.FileMode
	linked       bool  // it may have several names
	modTime      int64 // in nanoseconds
	offset, size int64 // of a file, in the contents
	target       string
	children     map[string]*node
}

func (t *tree) close() { _ = t.contents.Close() }

func (t *tree) open(file *node) io.Reader {
	return io.NewSectionReader(t.contents, file.offset, file.size)
}

// rewrite gives a file another content. It keeps its time, by which the engine recognises it.
func (t *tree) rewrite(file *node, content []byte) error {
	if _, err := t.contents.WriteAt(content, t.end); err != nil {
		return err
	}
	file.offset, file.size = t.end, int64(len(content))
	t.end += file.size
	return nil
}

// names returns the names in a directory, sorted.
func (n *node) names() []string { return slices.Sorted(maps.Keys(n.children)) }

// find returns what has a path below n, or nil. It follows no link.
func (n *node) find(name string) *node {
	for part := range strings.SplitSeq(name, "/") {
		if n != nil && part != "" && part != "." {
			n = n.children[part]
		}
	}
	return n
}

// One path may lead through linksMax links, and partsMax parts of names.
const linksMax, partsMax = 40, 1024

var errLinkLeadsOut = errors.New("leads out of the source by a link")

// resolve returns what a path below n leads to. It follows links, but not out of n.
func (n *node) resolve(rest string) (*node, error) {
	if !filepath.IsLocal(rest) {
		return nil, errors.New("leads out of the source")
	}
	rest, way := path.Clean(rest), []*node{n}
	for links, parts := 0, 0; rest != ""; parts++ {
		var part string
		part, rest, _ = strings.Cut(rest, "/")
		dir := way[len(way)-1]
		switch next := dir.children[part]; {
		case links > linksMax || parts > partsMax:
			return nil, syscall.ELOOP
		case !dir.mode.IsDir():
			return nil, syscall.ENOTDIR
		case part == "" || part == ".":
		case part == ".." && len(way) == 1, next != nil && path.IsAbs(next.target):
			return nil, errLinkLeadsOut
		case part == "..":
			way = way[:len(way)-1]
		case next == nil:
			return nil, syscall.ENOENT
		case next.target != "":
			rest, links = next.target+"/"+rest, links+1
		default:
			way = append(way, next)
		}
	}
	return way[len(way)-1], nil
}

// buildContext is a directory of a tree, as the engine reads it.
type buildContext struct {
	tree *tree
	dir  *node
}

// Open implements fsutil.FS.
func (c buildContext) Open(name string) (io.ReadCloser, error) {
	file := c.dir.find(name)
	if file == nil || !file.mode.IsRegular() {
		return nil, &fs.PathError{Op: "open", Path: name, Err: syscall.ENOENT}
	}
	return io.NopCloser(c.tree.open(file)), nil
}

// Walk implements fsutil.FS. As on a disk, it leaves out the root, and a target that does not exist is no error.
func (c buildContext) Walk(ctx context.Context, target string, visit fs.WalkDirFunc) error {
	target = path.Clean(strings.TrimLeft(target, "/"))
	n := c.dir.find(target)
	if n == nil {
		return nil
	}
	w := walker{visit: visit, firstNames: map[*node]string{}}
	if err := w.walk(ctx, target, n); !errors.Is(err, fs.SkipDir) && !errors.Is(err, fs.SkipAll) {
		return err
	}
	return nil
}

// walker is one run of Walk.
type walker struct {
	visit      fs.WalkDirFunc
	firstNames map[*node]string // of files with hard links
}

func (w walker) walk(ctx context.Context, name string, n *node) error {
	prefix := ""
	if name != "." {
		prefix = name + "/"
		err := w.visit(name, &fsutil.DirEntryInfo{Stat: w.stat(name, n)}, nil)
		if errors.Is(err, syscall.ENOTDIR) { // how fsutil says that "file/*" matches nothing
			return fs.SkipDir
		}
		if err != nil || !n.mode.IsDir() {
			return err
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	for _, base := range n.names() {
		child := n.children[base]
		err := w.walk(ctx, prefix+base, child)
		if skips := errors.Is(err, fs.SkipDir); skips && !child.mode.IsDir() {
			break
		} else if err != nil && !skips {
			return err
		}
	}
	return nil
}

func (w walker) stat(name string, n *node) *types.Stat {
	s := &types.Stat{Path: name, Mode: uint32(n.mode), ModTime: n.modTime, Size: n.size, Linkname: n.target}
	if n.linked {
		if s.Linkname = w.firstNames[n]; s.Linkname == "" {
			w.firstNames[n] = name
		}
	}
	return s
}
