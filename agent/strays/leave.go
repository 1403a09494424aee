package strays

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"slipway/api"
	"slipway/internal/durable"
)

// Files are the files that a process wrote at a path.
type Files struct {
	Store   Store
	App     api.AppName
	Process api.ProcessID
	Path    string
}

// dir returns one of the directories that the store has for the process.
func (f Files) dir(suffix string) string {
	return filepath.Join(string(f.Store), string(f.App), string(f.Process)+suffix)
}

// left returns the directory below which the files are left, at their own path.
func (f Files) left() string { return f.dir(leftName(f.Path)) }

// leftName returns the suffix of the directory with the files that a process has left at a path for a new volume.
// Unlike other strays, these are complete and have no limit.
func leftName(at string) string { return fmt.Sprintf("@volume-%.8x", sha256.Sum256([]byte(at))) }

// mark returns the name of a file that records a step which is done.
func (f Files) mark(step string) string { return f.left() + "." + step }

func (f Files) isLeft() bool { return exists(f.mark("left")) }

// Leave moves the files out of the container of a process that has ended. mountPoints are the paths of the files that
// were mounted in it. It may be repeated.
func (f Files) Leave(l Layer, mountPoints []string) error {
	inside := l.resolve(f.Path)
	skip := func(name string, _ fs.FileInfo) bool { return slices.Contains(mountPoints, path.Join(f.Path, name)) }
	if !f.isLeft() {
		if err := f.setAside(l.Written, inside, skip); err != nil {
			return err
		}
		if err := unshift(f.left(), l.Written); err != nil {
			return err
		}
		if err := f.finishLeaving(); err != nil {
			return err
		}
	}
	root, err := os.OpenRoot(l.Written)
	if err != nil {
		return err
	}
	defer root.Close()
	if info, err := root.Lstat(inside); err != nil || !info.IsDir() || inside == "." {
		return nil
	}
	return root.RemoveAll(inside) // or they would be reported as strays
}

// LeaveMounted is Leave for a path that is in a directory which the process had mounted. The files also stay there.
func (f Files) LeaveMounted(dir, inside string) error {
	if f.isLeft() {
		return nil
	}
	if err := f.setAside(dir, inside, nil); err != nil {
		return err
	}
	return f.finishLeaving()
}

func (f Files) setAside(dir, inside string, skip func(string, fs.FileInfo) bool) error {
	if err := os.MkdirAll(f.left(), 0o700); err != nil {
		return err
	}
	from, err := openDir(dir, inside)
	if from == nil {
		return err
	}
	defer from.Close()
	return transferInto(f.left(), f.Path, from, transfer{replace: true, whiteouts: true, skip: skip})
}

func (f Files) finishLeaving() error {
	if err := syncDisk(f.left()); err != nil {
		return err
	}
	return durable.WriteFile(f.mark("left"), nil)
}

// Stray describes the files that were left, for a report. It returns false if there are none.
func (f Files) Stray() (s api.Stray, ok bool) {
	s.Path = f.Path
	if dir, _ := openDir(f.left(), f.Path); dir != nil { // what cannot be read is not counted
		defer dir.Close()
		_ = eachFile(dir, func(info fs.FileInfo) { s.Files, s.Size = s.Files+1, s.Size+api.Bytes(info.Size()) })
	}
	return s, s.Files > 0
}

// resolve returns where a path of the container is in its layers, after the links that the container sees.
func (l Layer) resolve(at string) string {
	const linksMax = 40
	done, todo := "/", strings.Split(at, "/")
	for links := 0; len(todo) > 0; {
		next := path.Join(done, todo[0])
		todo = todo[1:]
		target, ok := l.readlink(next)
		if !ok || links == linksMax {
			done = next
			continue
		}
		links++
		if path.IsAbs(target) {
			done = "/"
		}
		todo = append(strings.Split(target, "/"), todo...)
	}
	return relative(done)
}

// readlink returns the target of a link, from the topmost layer that has its path.
func (l Layer) readlink(at string) (target string, ok bool) {
	for _, layer := range append([]string{l.Written}, l.Image...) {
		root, err := os.OpenRoot(layer)
		if err != nil {
			continue
		}
		_, absent := root.Lstat(relative(at))
		target, err = root.Readlink(relative(at))
		root.Close()
		if absent == nil {
			return target, err == nil
		}
	}
	return "", false
}

// relative returns a path as os.Root takes it.
func relative(at string) string { return cmp.Or(path.Clean("/" + at)[1:], ".") }

// openDir opens a directory below another one. It returns nil without an error if there is no directory at that path.
func openDir(top, inside string) (*os.Root, error) {
	root, err := os.OpenRoot(top)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer root.Close()
	info, err := root.Stat(relative(inside))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || err == nil && !info.IsDir() {
		return nil, nil
	}
	return root.OpenRoot(relative(inside))
}

// transferInto runs a transfer to a directory below top, which it creates if necessary.
func transferInto(top, inside string, from *os.Root, t transfer) error {
	like, err := from.Stat(".")
	if err != nil {
		return err
	}
	root, err := os.OpenRoot(top)
	if err != nil {
		return err
	}
	defer root.Close()
	if err := makeDirs(root, relative(inside), like); err != nil {
		return err
	}
	to, err := root.OpenRoot(relative(inside))
	if err != nil {
		return err
	}
	defer to.Close()
	return t.run(from, to)
}

func exists(name string) bool {
	_, err := os.Lstat(name)
	return err == nil
}
