package develop

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"slipway/api/pattern"
	"slipway/api/tree"
)

// watchRules say which files are left out, and with which permissions the others are sent; see source.Files.
type watchRules interface {
	Skips(name string, d fs.DirEntry) (skip, whole bool, err error)
	Perm(name string, mode fs.FileMode) fs.FileMode
}

// localTree is what a directory had when it was last read.
type localTree struct {
	dir   string
	rules watchRules
	// dirs has the entries of each directory, by name. Directories that are left out have no entry in their parent, but
	// are here if something below them is not left out.
	dirs map[string]map[string]tree.Entry
	// watch and unwatch are called before a directory is read for the first time, and after it has gone.
	watch, unwatch func(dir string) error
	// recent has the digests of files that were read right after a change.
	recent map[string]string
	// problems are files that cannot be read, with the reason.
	problems map[string]error
}

// temporary are names that editors give to files for a moment.
var temporary = pattern.New(`^(?:4913|.*~|\..*\.sw[a-z]|\.#.*|#.*#|.*___jb_(?:tmp|old)___)$`)

// made are directories that hold what tools make on the machine of the developer, for its own system. If one is a
// dependency of the process, the image has made its own.
var made = map[string]bool{"node_modules": true, ".venv": true, "__pycache__": true, ".git": true}

// clockStep is longer than the steps of the clock that file systems use.
const clockStep = 20 * time.Millisecond

// sumMax is the size up to which the content of a recent file is compared. A larger one counts as changed.
const sumMax = 1 << 20

// ownMade reports whether a directory holds what tools have made. Some languages call it target, which can also be the
// name of an ordinary directory.
func ownMade(parent []fs.DirEntry, name string) bool {
	return made[name] || name == "target" && slices.ContainsFunc(parent, func(d fs.DirEntry) bool {
		return d.Name() == "Cargo.toml" || d.Name() == "pom.xml"
	})
}

// scan reads a directory and, with deep, everything below it. Without deep, it reads only new directories below it.
func (t *localTree) scan(dir string, deep bool) (changes []fileChange, err error) {
	was, known := t.dirs[dir]
	if !known || deep {
		if err := t.watch(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	list, err := os.ReadDir(filepath.Join(t.dir, filepath.FromSlash(dir)))
	delete(t.problems, dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.problems[dir] = err
	}
	now := make(map[string]tree.Entry, len(list))
	t.dirs[dir] = now
	var below []string
	for _, d := range list {
		name := path.Join(dir, d.Name())
		if temporary.MatchString(d.Name()) || d.IsDir() && ownMade(list, d.Name()) {
			continue
		}
		skip, whole, err := t.rules.Skips(name, d)
		if err != nil {
			return nil, err
		}
		if d.IsDir() && !whole {
			below = append(below, name)
		}
		if skip {
			continue
		}
		e, ok := t.entry(name, d)
		if !ok {
			continue
		}
		now[d.Name()] = e
		if old := was[d.Name()]; !t.same(name, old, e) {
			changes = append(changes, fileChange{before: old, after: e})
		}
	}
	for name, old := range was {
		if _, there := now[name]; !there {
			changes = append(changes, fileChange{before: old})
		}
	}
	for _, name := range below {
		if _, known := t.dirs[name]; known && !deep {
			continue
		}
		more, err := t.scan(name, deep)
		if err != nil {
			return nil, err
		}
		changes = append(changes, more...)
	}
	return changes, nil
}

// same reports whether a file is as it was. The time of a recent one does not tell, so its content is compared.
func (t *localTree) same(name string, old, e tree.Entry) bool {
	before, now := t.recent[name], ""
	delete(t.recent, name)
	if e.Type == tree.File && e.Size <= sumMax && (old.Time == recent || e.Time == recent) {
		now = fileSum(filepath.Join(t.dir, filepath.FromSlash(name)))
	}
	if e.Time == recent && now != "" {
		t.recent[name] = now
	}
	return sameEntry(old, e) || before != "" && before == now && old.Type == e.Type && old.Mode == e.Mode
}

// fileSum returns the digest of a file, or "" if it cannot be read.
func fileSum(name string) string {
	r, err := os.Open(name)
	if err != nil {
		return ""
	}
	defer r.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, r); err != nil {
		return ""
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// entry describes a file. Links that lead out of the directory, and everything that is not a file, a directory or a
// link, are left out.
func (t *localTree) entry(name string, d fs.DirEntry) (e tree.Entry, ok bool) {
	info, err := d.Info()
	if err != nil {
		return e, false // it has gone meanwhile
	}
	e = tree.Of(name, info)
	if e.Type == tree.File && time.Since(info.ModTime()) < clockStep {
		e.Time = recent
	}
	if e.Type != tree.Link {
		e.Mode = uint32(t.rules.Perm(name, info.Mode()))
		return e, e.Type != tree.Other
	}
	to, err := os.Readlink(filepath.Join(t.dir, filepath.FromSlash(name)))
	if err != nil {
		return e, false
	}
	e.Target = filepath.ToSlash(to)
	inside := !path.IsAbs(e.Target) && filepath.IsLocal(path.Join(path.Dir(name), e.Target))
	delete(t.problems, name)
	if !inside {
		t.problems[name] = errors.New("the link leads out of the directory, so it is not copied")
	}
	return e, inside
}

// forget removes the directories that have gone; in is where to look for them, nil for everywhere. A directory that was
// renamed must be forgotten before it is found under its new name, because both names share a watch.
func (t *localTree) forget(in map[string]bool) (changes []fileChange) {
	for _, dir := range slices.Sorted(maps.Keys(t.dirs)) {
		if in != nil && !in[path.Dir(dir)] {
			continue
		}
		info, err := os.Lstat(filepath.Join(t.dir, filepath.FromSlash(dir)))
		if dir == "." || err == nil && info.IsDir() {
			continue
		}
		changes = append(changes, t.drop(dir)...)
	}
	return changes
}

// drop forgets a directory and everything below it.
func (t *localTree) drop(dir string) (changes []fileChange) {
	for at, entries := range t.dirs {
		if at != dir && !strings.HasPrefix(at, dir+"/") {
			continue
		}
		for _, e := range entries {
			changes = append(changes, fileChange{before: e})
		}
		delete(t.dirs, at)
		_ = t.unwatch(at) // the system has often removed it already
	}
	return changes
}

// list returns everything that was found.
func (t *localTree) list() fileList {
	all := fileList{}
	for _, entries := range t.dirs {
		for _, e := range entries {
			all[e.Path] = e
		}
	}
	return all
}
