package githosts

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"

	"slipway/api"
)

// The modes of git for what is no file.
const linkMode, moduleMode = "120000", "160000"

// blob is a file, a link or a submodule of a commit. path is where the repository has it, and name where the app does.
type blob struct {
	mode, id, path, name string
	size                 int64
}

// tree is the directory of an app that gets the files of a commit, and of its submodules. The rack writes them itself,
// so that no attribute or filter of a repository acts.
type tree struct {
	Fetch
	root *os.Root
	at   time.Time
	// ignore is the list of the app; nil if it has none.
	ignore  *patternmatcher.PatternMatcher
	files   int
	size    api.Bytes
	modules int
}

// writeTree writes the files of a commit. Without a remote, it gets no submodules, and nothing from LFS.
func writeTree(ctx context.Context, g *git, from *remote, f Fetch, at time.Time) (err error) {
	t := &tree{Fetch: f, at: at}
	if t.root, err = os.OpenRoot(f.Into); err != nil {
		return err
	}
	defer t.root.Close()
	if err := t.write(ctx, g, from, f.Commit, f.Dir, ""); err != nil {
		return err
	}
	return t.settle()
}

// write writes a directory of a commit to a place in the tree.
func (t *tree) write(ctx context.Context, g *git, from *remote, commit, dir, place string) error {
	all, err := t.list(ctx, g, commit, dir, place)
	if err != nil {
		return err
	}
	modules := slices.DeleteFunc(slices.Clone(all), func(b blob) bool { return b.mode != moduleMode })
	large, err := t.writeBlobs(ctx, g, slices.DeleteFunc(all, func(b blob) bool { return b.mode == moduleMode }))
	if err != nil {
		return err
	}
	if place == "" {
		t.readIgnore()
	}
	large = slices.DeleteFunc(large, func(p pointer) bool { return t.ignores(p.name) })
	modules = slices.DeleteFunc(modules, func(b blob) bool { return t.ignores(b.name) })
	if from == nil && len(large)+len(modules) > 0 {
		return api.Errorf(api.CodeInvalid, "it has submodules or files in Git LFS, which the rack does not fetch from there")
	}
	if err := t.fetchLarge(ctx, from, large); err != nil {
		return err
	}
	for _, b := range modules {
		if err := t.fetchModule(ctx, g, *from, commit, b); err != nil {
			return api.Errorf(api.CodeOf(err), "submodule %.200q: %w", b.name, err)
		}
	}
	return nil
}

// list lists what is below a directory of a commit.
func (t *tree) list(ctx context.Context, g *git, commit, dir, place string) (all []blob, err error) {
	out, err := g.run(ctx, "ls-tree", "-r", "-l", "-z", commit, "--", path.Clean(dir)+"/")
	if err != nil {
		return nil, err
	}
	for entry := range strings.SplitSeq(out, "\x00") {
		about, name, _ := strings.Cut(entry, "\t")
		words := strings.Fields(about)
		if len(words) != 4 {
			continue
		}
		b := blob{mode: words[0], id: words[2], path: name, name: strings.TrimPrefix(name, dir+"/")}
		b.size, _ = strconv.ParseInt(words[3], 10, 64) // a submodule has none
		if !fs.ValidPath(b.name) || b.mode == linkMode && b.size > 4<<10 {
			return nil, api.Errorf(api.CodeInvalid, "%.200q cannot be a file of a source; rename or remove it", name)
		}
		if t.files++; t.files > filesMax {
			return nil, errTooMuch
		}
		if err := t.grow(b.size); err != nil {
			return nil, err
		}
		b.name = path.Join(place, b.name)
		all = append(all, b)
	}
	if len(all) == 0 && place == "" {
		return nil, api.Errorf(api.CodeInvalid, "the commit has no files in the directory %q", path.Clean(dir))
	}
	return all, nil
}

func (t *tree) grow(size int64) error {
	if t.size += min(api.Bytes(size), sizeMax+1); t.size > sizeMax {
		return api.Errorf(api.CodeInvalid, "the files of the commit are larger than %s, the limit", sizeMax)
	}
	return nil
}

// writeBlobs writes files and links. It returns those that are in LFS instead.
func (t *tree) writeBlobs(ctx context.Context, g *git, all []blob) (large []pointer, err error) {
	var ids strings.Builder
	for _, b := range all {
		ids.WriteString(b.id + "\n")
	}
	c := g.command(ctx, "cat-file", "--batch")
	c.Stdin = strings.NewReader(ids.String())
	pipe, err := c.StdoutPipe()
	if err == nil {
		err = c.Start()
	}
	if err != nil {
		return nil, err
	}
	defer func() { _, _ = pipe.Close(), c.Wait() }() // a failure shows as a file that is cut
	in := bufio.NewReader(pipe)
	for _, b := range all {
		if _, err := in.ReadString('\n'); err != nil { // its header
			return nil, fmt.Errorf("read %.200q: %w", b.name, err)
		}
		if p, is := readPointer(b, in); is {
			large = append(large, p)
		} else if err := t.writeBlob(b, in); err != nil {
			return nil, err
		}
		_, _ = in.Discard(1) // the newline after it; the next header tells of a failure
	}
	return large, nil
}

// writeBlob writes b.size bytes. An error with the code invalid is about the commit.
func (t *tree) writeBlob(b blob, in io.Reader) error {
	err := t.root.MkdirAll(path.Dir(b.name), 0o755)
	if err == nil && b.mode == linkMode {
		var to strings.Builder
		if _, err = io.CopyN(&to, in, b.size); err == nil {
			err = t.root.Symlink(to.String(), b.name)
		}
	} else if err == nil {
		err = t.writeFile(b, in)
	}
	_, onDisk := errors.AsType[*fs.PathError](err)
	_, linking := errors.AsType[*os.LinkError](err)
	switch {
	case err == nil:
		return nil
	case (onDisk || linking) && !errors.Is(err, syscall.ENOSPC):
		return api.Errorf(api.CodeInvalid, "%.200q: %w", b.name, err)
	}
	return fmt.Errorf("write %.200q: %w", b.name, err)
}

func (t *tree) writeFile(b blob, in io.Reader) error {
	mode := map[bool]fs.FileMode{false: 0o644, true: 0o755}[b.mode == "100755"]
	file, err := t.root.OpenFile(b.name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = io.CopyN(struct{ io.Writer }{file}, in, b.size) // so that an error of in does not look like one of the file
	return errors.Join(err, file.Chmod(mode), file.Close(), t.root.Chtimes(b.name, t.at, t.at))
}

// readIgnore reads the .dockerignore of the app, unless a Dockerfile has a list of its own. The build reports one that
// cannot be read.
func (t *tree) readIgnore() {
	file, err := t.root.Open(".dockerignore")
	if err != nil {
		return
	}
	defer file.Close()
	if own, _ := fs.Glob(t.root.FS(), "?*.dockerignore"); len(own) > 0 {
		return
	}
	if patterns, err := ignorefile.ReadAll(file); err == nil {
		t.ignore, _ = patternmatcher.New(patterns)
	}
}

// ignores reports whether the build reads nothing at a path, or below it.
func (t *tree) ignores(name string) bool {
	if t.ignore == nil {
		return false
	}
	ignored, err := t.ignore.MatchesOrParentMatches(name)
	return ignored && err == nil && !slices.ContainsFunc(t.ignore.Patterns(), func(p *patternmatcher.Pattern) bool {
		return p.Exclusion() && strings.HasPrefix(p.String(), name+"/")
	})
}

// settle gives directories their mode, whatever the umask of the server is. A link that leads out would lead to the
// files of the server: it is left out if the build ignores it, and otherwise refused.
func (t *tree) settle() error {
	return fs.WalkDir(t.root.FS(), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir():
			return t.root.Chmod(name, 0o755)
		case d.Type() != fs.ModeSymlink:
			return nil
		}
		switch _, err := t.root.Stat(name); {
		case err == nil || errors.Is(err, fs.ErrNotExist):
			return nil
		case t.ignores(name):
			return t.root.Remove(name)
		}
		return api.Errorf(api.CodeInvalid, "the link %.200q leads out of the directory of the app; create it in the "+
			"Dockerfile instead, or name it in .dockerignore", name)
	})
}
