package exec

import (
	"archive/tar"
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"syscall"

	"slipway/api"
	"slipway/api/tree"
)

// problemsMax limits how many files an error names.
const problemsMax = 3

// follow writes the files of a developer that changed. A file that cannot be written does not stop the others.
func follow(root *os.Root, from io.Reader) error {
	var problems []error
	failed := 0
	for in := tar.NewReader(from); ; {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return api.Errorf(api.CodeInvalid, "read the changed files: %w", err)
		}
		if err := followOne(root, h, in); err != nil {
			if failed++; failed <= problemsMax {
				problems = append(problems, fmt.Errorf("%s: %w", h.Name, err))
			}
		}
	}
	if failed > problemsMax {
		problems = append(problems, fmt.Errorf("%d more", failed-problemsMax))
	}
	if failed > 0 {
		return api.Errorf(api.CodeInvalid, "not written: %w", errors.Join(problems...))
	}
	return nil
}

// followOne makes one path what the archive says.
func followOne(root *os.Root, h *tar.Header, content io.Reader) error {
	e, err := tree.FromHeader(h)
	if err != nil {
		return err
	}
	name, err := resolve(root, e.Path, false)
	if err != nil {
		return err
	}
	old, err := root.Lstat(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
		return err
	}
	there := err == nil
	if e.Type == tree.None {
		return leave(root, name, old)
	}
	if there && old.IsDir() != (e.Type == tree.Dir) {
		if err := root.Remove(name); err != nil {
			return err
		}
		there = false
	}
	if e.Type == tree.Dir {
		return followDir(root, name, e, there)
	}
	if err := root.MkdirAll(path.Dir(name), 0o755); err != nil {
		return err
	}
	return replace(root, name, func(dir *os.Root, new string) error {
		mode := fs.FileMode(e.Mode)
		if mode == 0 {
			mode = 0o644
			if there {
				mode = old.Mode().Perm()
			}
		}
		var err error
		if e.Type == tree.Link {
			err = dir.Symlink(e.Target, new)
		} else if err = write(dir, new, mode, content); err == nil {
			err = dir.Chtimes(new, e.ModTime(), e.ModTime())
		}
		if err != nil {
			return err
		}
		return likeParent(dir, new)
	})
}

// leave removes what a developer has deleted. A directory stays if the process has files of its own in it.
func leave(root *os.Root, name string, old fs.FileInfo) error {
	if old == nil {
		return nil
	}
	err := root.Remove(name)
	if old.IsDir() && (errors.Is(err, syscall.ENOTEMPTY) || errors.Is(err, syscall.EBUSY)) {
		return nil
	}
	return err
}

func followDir(root *os.Root, name string, e tree.Entry, there bool) error {
	mode := fs.FileMode(e.Mode)
	if there {
		if mode == 0 {
			return nil
		}
		return root.Chmod(name, mode)
	}
	if mode == 0 {
		mode = 0o755
	}
	if err := root.MkdirAll(name, mode); err != nil {
		return err
	}
	parent, err := root.OpenRoot(path.Dir(name))
	if err != nil {
		return err
	}
	defer parent.Close()
	return likeParent(parent, path.Base(name))
}

// likeParent gives a new file the owner of its directory, who is the user of the process if that may write there.
// Where owners cannot be changed, as on NFS with root_squash, the file keeps the one that it got.
func likeParent(dir *os.Root, name string) error {
	info, err := dir.Stat(".")
	if err != nil {
		return err
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return nil
	}
	err = dir.Lchown(name, int(stat.Uid), int(stat.Gid))
	if errors.Is(err, syscall.EPERM) || errors.Is(err, syscall.ENOTSUP) {
		return nil
	}
	return err
}

// compare reads entries, and answers each with what the process has at that path. If only the time differs, the answer
// has the digest of the file.
func compare(root *os.Root, from io.Reader, to io.Writer) error {
	in, buffered := json.NewDecoder(from), bufio.NewWriter(to)
	out := json.NewEncoder(buffered)
	for {
		var want tree.Entry
		err := in.Decode(&want)
		if errors.Is(err, io.EOF) {
			return buffered.Flush()
		}
		if err != nil {
			return api.Errorf(api.CodeInvalid, "read the list of files: %w", err)
		}
		if err := out.Encode(statEntry(root, want)); err != nil {
			return err
		}
	}
}

// statEntry returns what is at the path of an entry. What cannot be read is as good as missing: writing it says why.
func statEntry(root *os.Root, want tree.Entry) tree.Entry {
	none := tree.Entry{Path: want.Path}
	name, err := resolve(root, want.Path, false)
	if err != nil {
		return none
	}
	info, err := root.Lstat(name)
	if err != nil {
		return none
	}
	e := tree.Of(want.Path, info)
	if e.Type == tree.Link {
		if e.Target, err = root.Readlink(name); err != nil {
			return none
		}
	}
	if _, doubt := tree.Same(want, e); doubt {
		if e.Sum, err = sumOf(root, name); err != nil {
			return none
		}
	}
	return e
}

func sumOf(root *os.Root, name string) (string, error) {
	f, _, err := openRegular(root, name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, f); err != nil {
		return "", err
	}
	return hex.EncodeToString(sum.Sum(nil)), nil
}
