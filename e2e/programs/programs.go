// Package programs builds the programs of this repository for tests that run them.
package programs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"slipway/e2e/need"
)

// Need returns a directory with the programs that a rack needs, and a test app. All tests of a clone share it: it is
// bin/test, where go build only replaces what has changed.
func Need(t testing.TB) (dir string) {
	t.Helper()
	need.Containers(t)
	dir, err := current()
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// OfARack are the packages of the programs that Need returns.
var OfARack = []string{"slipway/cmd/slipway", "slipway/cmd/slipwayd", "slipway/cmd/sliplog", "slipway/e2e/rack/testapp"}

// Tests that run in a virtual machine have no sources and no network. There, GuestVariable names a directory with
// their programs, and its subdirectory GuestImages has the layers of base images.
const (
	GuestVariable = "SLIPWAY_GUEST_PROGRAMS"
	GuestImages   = "images"
)

// current builds the programs once in each process, and never in two processes at the same time.
var current = sync.OnceValues(func() (string, error) {
	if dir := os.Getenv(GuestVariable); dir != "" {
		return dir, nil
	}
	root, err := root()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(root, "bin", "test")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	return dir, buildLocked(dir, OfARack...)
})

// buildLocked is Build, when no other process builds into the directory.
func buildLocked(dir string, packages ...string) error {
	unlock, err := lock(dir)
	if err != nil {
		return err
	}
	defer unlock()
	return Build(dir, packages...)
}

// lock waits until no other test has a directory.
func lock(dir string) (unlock func(), err error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		f.Close()
		return nil, fmt.Errorf("lock %s: %w", dir, err)
	}
	return func() { f.Close() }, nil
}

// Box builds slipbox beside the other programs, and returns its path. It takes long to compile, so only the tests of
// buckets and mailboxes ask for it.
func Box(t testing.TB) string {
	t.Helper()
	dir := Need(t)
	if err := buildLocked(dir, "slipway/cmd/slipbox"); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "slipbox")
}

// Next returns a directory with the next version of the programs that run on machines: one format further
// (raftstore/state/format_next.go). It is named like the version.
func Next(t testing.TB) (dir string) {
	t.Helper()
	dir = filepath.Join(Need(t), "next")
	err := Build(dir, "-tags", "slipway_next", "-ldflags", "-s -X main.version=next", "slipway/cmd/slipwayd",
		"slipway/cmd/sliplog")
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// Env returns an environment for a CLI that knows only the racks in the given configuration file, and not the one that
// the user of this machine works with.
func Env(config string) []string {
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "SLIPWAY_") })
	return append(env, "SLIPWAY_CONFIG="+config)
}

// Build builds programs into a directory, without cgo, like the released ones. args are package names, and flags of go
// build before them.
func Build(dir string, args ...string) error { return buildIn("", dir, args...) }

// buildIn is like Build, for the sources in a certain directory; "" is the current one.
func buildIn(sources, dir string, args ...string) error {
	cmd := exec.Command("go", append([]string{"build", "-o", dir + "/"}, args...)...)
	cmd.Dir = sources
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build %v: %w\n%s", args, err, out)
	}
	return nil
}
