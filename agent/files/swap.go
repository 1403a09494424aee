package files

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"slipway/internal/filetree"
)

// intent is on the disk while a file and its companions are swapped, which takes several steps. A database of SQLite
// loses commits without its own companions, so a swap that stops half way is undone, also by the next agent.
type intent struct {
	Directory, Path string
	// Inodes has what the volume had under each name before; 0 for nothing.
	Inodes map[string]uint64
}

const (
	// intentName is that of the file with the intent, in the directory of the job.
	intentName = "swapping"
	// keptPrefix replaces workPrefix if a swap cannot be undone. Nothing removes such a directory.
	keptPrefix = "@kept-"
)

// swapWithCompanions swaps a name, and if it is that of a file, those that SQLite may have beside it.
func (j *job) swapWithCompanions(from, to int, name string) error {
	var st unix.Stat_t
	if err := unix.Fstatat(from, name, &st, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return err
	}
	if st.Mode&unix.S_IFMT != unix.S_IFREG {
		return swap(from, to, name)
	}
	if err := j.intend(to, name); err != nil {
		return err
	}
	var err error
	for _, other := range filetree.Companions(name) {
		if err = swap(from, to, other); errors.Is(err, unix.ENAMETOOLONG) {
			err = nil
		} else if err != nil {
			break
		}
	}
	if err == nil {
		err = swap(from, to, name) // last, so that it tells whether all are swapped
	}
	return errors.Join(err, j.settle(j.work))
}

// intend writes the intent to swap a name in a directory of the volume.
func (j *job) intend(live int, name string) (err error) {
	in := intent{Directory: j.Directory, Path: j.Path, Inodes: map[string]uint64{}}
	for _, one := range append(filetree.Companions(name), name) {
		if in.Inodes[one], err = inodeOf(live, one); err != nil {
			return err
		}
	}
	text, _ := json.Marshal(in) // it has only texts and numbers
	path := filepath.Join(j.work, intentName)
	if err := os.WriteFile(path+".part", text, 0o600); err != nil {
		return err
	}
	if err := syncPath(path + ".part"); err != nil {
		return err
	}
	if err := os.Rename(path+".part", path); err != nil {
		return err
	}
	return syncPath(j.work)
}

// settle undoes the swap of the job with a directory, unless it is whole or has not begun. After an error, the
// directory must stay: it may have files of the volume.
func (n *Node) settle(work string) error {
	path := filepath.Join(work, intentName)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) {
		return nil
	}
	var in intent
	if err == nil {
		err = json.Unmarshal(text, &in)
	}
	if err == nil {
		j := &job{Node: n, Request: filetree.Request{Path: in.Path}, dir: filepath.Join(n.cfg.Dir, in.Directory)}
		err = j.exchange(filepath.Join(work, stagedName), in.undo)
	}
	if err == nil {
		return errors.Join(os.Remove(path), syncPath(work))
	}
	// No later try: the service may change its files from now on.
	kept := filepath.Join(n.cfg.Dir, keptPrefix+strings.TrimPrefix(filepath.Base(work), workPrefix))
	if os.Rename(work, kept) == nil {
		work = kept
	}
	return fmt.Errorf("the files of SQLite beside %.500q may be in %s, which is kept; restore the path again: %w", in.Path,
		work, err)
}

// unsettled reports whether the directory of a job may have an intent.
func unsettled(work string) bool {
	_, err := os.Lstat(filepath.Join(work, intentName))
	return !errors.Is(err, fs.ErrNotExist)
}

// undo gives the volume its companions back, unless the file itself has been swapped.
func (in intent) undo(staged, live int, name string) error {
	if now, err := inodeOf(live, name); err != nil || now != in.Inodes[name] {
		return err
	}
	for _, other := range filetree.Companions(name) {
		now, err := inodeOf(live, other)
		if err == nil && now != in.Inodes[other] {
			err = swap(staged, live, other)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// inodeOf returns the inode of what a directory has under a name; 0 for nothing.
func inodeOf(dir int, name string) (uint64, error) {
	var st unix.Stat_t
	err := unix.Fstatat(dir, name, &st, unix.AT_SYMLINK_NOFOLLOW)
	if errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENAMETOOLONG) {
		return 0, nil
	}
	return st.Ino, err
}

// syncPath waits until a file or directory is on the disk.
func syncPath(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// swap exchanges what two directories have under a name. Either may have nothing.
func swap(a, b int, name string) error {
	err := unix.Renameat2(a, name, b, name, unix.RENAME_EXCHANGE)
	if errors.Is(err, unix.ENOENT) {
		err = unix.Renameat2(a, name, b, name, unix.RENAME_NOREPLACE)
	}
	if errors.Is(err, unix.ENOENT) {
		err = unix.Renameat2(b, name, a, name, unix.RENAME_NOREPLACE)
	}
	if errors.Is(err, unix.ENOENT) {
		return nil
	}
	return err
}
