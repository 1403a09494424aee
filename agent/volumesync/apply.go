package volumesync

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

// update is one call of Apply.
type update struct {
	volume   *os.Root
	source   tree
	contents map[string][]byte
	// before is what had been copied before this update.
	before    tree
	conflicts conflicts
}

// Apply brings the path at in the volume dir up to date with source, a file or directory that has the given digest. It
// returns what the user should know. After a crash, it can be called again with any source. Calls must not overlap.
func Apply(dir, at, digest, source string) (notes []string, err error) {
	if Has(dir, at, digest) {
		return nil, nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	var u update
	if u.volume, err = os.OpenRoot(dir); err != nil {
		return nil, err
	}
	defer u.volume.Close()
	if u.source, u.contents, err = readSource(source, at); err != nil {
		return nil, err
	}
	p, err := u.begin()
	if err == nil {
		err = u.carryOut(p)
	}
	if err == nil {
		err = u.saveRecord(record{Version: versionOf(at, digest), Copied: p.copied, Conflicts: u.conflicts})
	}
	return u.conflicts.notes(), err
}

// begin makes the plan, and records that an update has begun.
func (u *update) begin() (plan, error) {
	r, now := readRecord(u.volume), tree{}
	for _, files := range []tree{r.Copied, r.Pending, u.source} {
		for name := range files {
			if err := now.look(u.volume, name); err != nil {
				return plan{}, err
			}
		}
	}
	for name, e := range r.Pending { // what an interrupted update has done is not the app's work
		if now[name].Sum == e.Sum || now[name].Sum == "" {
			r.Copied[name] = now[name]
		}
	}
	u.before = r.Copied
	p, pending := decide(r.Copied, u.source, now), tree{}
	for _, name := range slices.Concat(p.write, p.remove) {
		pending[name] = u.source[name]
	}
	if err := u.volume.MkdirAll(ownDir, 0o755); err != nil {
		return p, err
	}
	return p, u.saveRecord(record{Copied: r.Copied, Pending: pending})
}

func (u *update) carryOut(p plan) error {
	u.conflicts.Database, u.conflicts.Kept = p.database, p.kept
	for _, name := range slices.Backward(p.remove) {
		err := u.volume.Remove(name)
		if err == nil && u.hasSaved(name) {
			err = u.restore(name)
		}
		if err != nil && name != "." && !errors.Is(err, syscall.ENOTEMPTY) && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	for _, name := range p.write {
		var err error
		if u.source[name].Sum == directory {
			err = u.makeDir(name)
		} else {
			err = u.writeFile(name, slices.Contains(p.save, name))
		}
		if err != nil {
			return err
		}
	}
	if len(p.write)+len(p.remove) == 0 {
		return nil
	}
	return u.flush(".", unix.Syncfs)
}

// makeDir creates a directory and those above it. Everybody may add files, since many programs change their user.
func (u *update) makeDir(name string) error {
	if name == "." {
		return nil
	}
	if err := u.makeDir(path.Dir(name)); err != nil {
		return err
	}
	if info, err := u.volume.Lstat(name); err == nil && info.IsDir() {
		return nil
	} else if err == nil {
		if err := u.save(name); err != nil {
			return err
		}
	}
	above, err := u.volume.Lstat(path.Dir(name))
	if err != nil {
		return err
	}
	if err := u.volume.Mkdir(name, 0o755); err != nil {
		return err
	}
	dir, err := u.volume.OpenFile(name, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	return cmp.Or(setOwner(dir, above, 0o777), dir.Close())
}

// writeFile copies a file of the source. It gets the owner and mode of the file that it replaces, or else the owner of
// its directory.
func (u *update) writeFile(name string, save bool) error {
	if err := u.makeDir(path.Dir(name)); err != nil {
		return err
	}
	like, err := u.volume.Lstat(path.Dir(name))
	if err != nil {
		return err
	}
	mode := fs.FileMode(0o644)
	if old, err := u.volume.Lstat(name); err == nil && old.Mode().IsRegular() {
		like, mode = old, old.Mode().Perm()&^0o111
	} else if err == nil && old.IsDir() {
		save = u.volume.Remove(name) != nil // it has files of the app
	}
	if u.source[name].Executable {
		mode |= mode & 0o444 >> 2
	}
	err = u.writePart(u.contents[name], func(f *os.File) error { return setOwner(f, like, mode) })
	if err == nil && save {
		err = u.save(name)
	}
	if err != nil {
		return err
	}
	if u.hasSaved(name) {
		return cmp.Or(u.restore(name), u.volume.Remove(partPath))
	}
	return u.volume.Rename(partPath, name)
}

func setOwner(f *os.File, like fs.FileInfo, mode fs.FileMode) error {
	owner := like.Sys().(*syscall.Stat_t)
	return cmp.Or(f.Chown(int(owner.Uid), int(owner.Gid)), f.Chmod(mode))
}

// writePart writes the temporary file, and calls finish before it closes it.
func (u *update) writePart(content []byte, finish func(*os.File) error) error {
	if err := u.volume.RemoveAll(partPath); err != nil {
		return err
	}
	f, err := u.volume.OpenFile(partPath, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return cmp.Or(err, finish(f), f.Close())
}

func (u *update) saveRecord(r record) error {
	text, _ := json.Marshal(r) // it has only texts and flags
	if err := u.writePart(text, (*os.File).Sync); err != nil {
		return err
	}
	return cmp.Or(u.volume.Rename(partPath, recordPath), u.flush(ownDir, unix.Fsync))
}

// flush calls sync for a directory.
func (u *update) flush(dir string, sync func(fd int) error) error {
	f, err := u.volume.OpenFile(dir, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	return cmp.Or(sync(int(f.Fd())), f.Close())
}
