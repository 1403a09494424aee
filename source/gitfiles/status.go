// Package gitfiles tells which files of a source git tracks or ignores. In a repository it asks git. Where that is not
// possible, as in an upload, it applies the .gitignore files itself.
package gitfiles

import (
	"errors"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
)

// Status is what git thinks of a file.
type Status int

// The first two are for sources without a repository, where nothing shows whether a file is tracked.
const (
	Unknown   Status = iota // there is no .gitignore either
	Unlisted                // there is a .gitignore, and it does not list the file
	Ignored                 // it is not tracked, and a rule ignores it
	Untracked               // it is not tracked, and no rule ignores it
	Tracked
)

// Lookup returns the status of a file, which need not exist. Its name is relative to the source, and has slashes.
type Lookup func(name string) Status

// Below returns the Lookup for a subdirectory of the source.
func (l Lookup) Below(dir string) Lookup {
	return func(name string) Status { return l(path.Join(dir, name)) }
}

// Git runs git in a directory, and returns its output.
type Git func(dir string, args ...string) (string, error)

// InCheckout returns the Lookup for a working directory. If git gives no answer, because it is not installed, refuses
// the directory's owner or finds no repository, the ignore files decide.
func InCheckout(dir string, git Git) Lookup {
	top, below := repositoryOf(dir)
	withoutGit := FromRules(ReaderOf(top)).Below(below)
	return func(name string) Status {
		if status, ok := ask(git, dir, name); ok {
			return status
		}
		return withoutGit(name)
	}
}

// ask runs git in the file's own directory, so that a submodule or a nested repository answers for its files.
func ask(git Git, root, name string) (status Status, ok bool) {
	parent := path.Dir(name)
	for parent != "." && !exists(filepath.Join(root, parent)) {
		parent = path.Dir(parent)
	}
	dir, file := filepath.Join(root, parent), "./"+strings.TrimPrefix(name, parent+"/")
	listed, err := git(dir, "--literal-pathspecs", "ls-files", "--", file)
	if err != nil {
		return Unknown, false
	}
	if listed != "" {
		return Tracked, true
	}
	_, err = git(dir, "check-ignore", "--quiet", "--", file)
	if exit, failed := errors.AsType[*exec.ExitError](err); failed && exit.ExitCode() == 1 {
		return Untracked, true
	}
	return Ignored, err == nil
}

// repositoryOf returns the top of the repository that contains a directory, and the path from there to the directory.
// Without a repository, the directory is its own top.
func repositoryOf(dir string) (top, below string) {
	top, err := filepath.Abs(dir)
	for err == nil && !exists(filepath.Join(top, ".git")) {
		if filepath.Dir(top) == top {
			return dir, ""
		}
		top, below = filepath.Dir(top), path.Join(filepath.Base(top), below)
	}
	if err != nil {
		return dir, ""
	}
	return top, below
}

func exists(file string) bool {
	_, err := os.Lstat(file)
	return err == nil
}
