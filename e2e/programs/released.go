package programs

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/mod/semver"

	"slipway/e2e/need"
)

// Release is a released version. The current version can open the data of every release, and works together with the
// programs of the last one.
type Release struct {
	Version string // what its programs report
	Commit  string
	Format  uint32 // of its racks
}

// Releases returns all released versions, the oldest first. Each has a rack in e2e/oldrack.
func Releases() []Release {
	return []Release{
		{"0.1.0", "2b630054a849d9e5f937b20f999700b565f68eff", 2},
		{"0.2.0", "e7a829ae3d735893ed0a3b7706f3203dcf7b57e1", 11},
		{"0.3.0", "411e301b3ef46a520795fe7df526c976a077f63d", 12},
		{"0.4.0", "86bea8cb20fa05c39bc4ed30d8bb09303015c152", 13},
		{"0.5.0", "a106f2feb755ff2df8f09a5a80b6839e64ad907a", 14},
		{"0.6.0", "1269fa96c1fd88c80d47133710d8e2e475c52c2d", 15},
	}
}

// Since reports whether the release is the given version, such as "0.3.0", or a later one.
func (r Release) Since(version string) bool { return semver.Compare("v"+r.Version, "v"+version) >= 0 }

// LastRelease returns the newest released version. Its machines work together with those of the current one.
func LastRelease() Release {
	all := Releases()
	return all[len(all)-1]
}

// Released returns a certain release, for a test of what that one has left behind.
func Released(t testing.TB, version string) Release {
	t.Helper()
	for _, r := range Releases() {
		if r.Version == version {
			return r
		}
	}
	t.Fatalf("version %s was never released", version)
	return Release{}
}

// Tree returns a temporary directory with the sources of the release. If the Git history does not contain them, it
// skips the test.
func (r Release) Tree(t testing.TB) (dir string) {
	t.Helper()
	root, err := root()
	if err != nil {
		need.Missing(t, "a clone with its history: %v", err)
	}
	tree, err := git("-C", root, "archive", r.Commit)
	if err != nil {
		need.Missing(t, "version %s in the history: run git fetch --unshallow (%v)", r.Version, err)
	}
	dir = t.TempDir()
	unpack := exec.Command("tar", "-x", "-C", dir)
	unpack.Stdin = bytes.NewReader(tree)
	if out, err := unpack.CombinedOutput(); err != nil {
		t.Fatalf("unpack version %s: %v\n%s", r.Version, err, out)
	}
	return dir
}

// Programs returns a directory with the CLI and the programs for machines, from the release. It is named like the
// version. They are built once, and stay in bin/ until "make clean". That takes minutes, so a test with a release
// before the last one says need.Long.
func (r Release) Programs(t testing.TB) (dir string) {
	t.Helper()
	root, err := root()
	if err != nil {
		need.Missing(t, "a clone with its history: %v", err)
	}
	shared := filepath.Join(root, "bin", "released")
	dir = filepath.Join(shared, r.Version)
	if err := os.MkdirAll(shared, 0o755); err != nil {
		t.Fatal(err)
	}
	unlock, err := lock(shared) // releases share libraries, which builds at the same time would each compile
	if err != nil {
		t.Fatal(err)
	}
	defer unlock()
	if _, err := os.Stat(dir); err == nil {
		return dir
	}
	tree := r.Tree(t)
	part, err := os.MkdirTemp(shared, "*.part")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(part) // already renamed, unless something failed
	err = buildIn(tree, part, "-trimpath", "-ldflags", "-s -X main.version="+r.Version, "slipway/cmd/slipway",
		"slipway/cmd/slipwayd", "slipway/cmd/sliplog")
	if err == nil {
		err = os.Rename(part, dir)
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// Box builds the release's slipbox, and returns its path. That takes minutes.
func (r Release) Box(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	if err := buildIn(r.Tree(t), dir, "-trimpath", "slipway/cmd/slipbox"); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "slipbox")
}

// OfRacks returns the programs for the racks of tests: those of Need, or those of the commit in SLIPWAY_BESIDE. With
// that, make bench measures two versions in turns.
func OfRacks(t testing.TB) (dir string) {
	t.Helper()
	dir = Need(t)
	if commit := os.Getenv("SLIPWAY_BESIDE"); commit != "" {
		return Release{Version: commit, Commit: commit}.Programs(t)
	}
	return dir
}

// root returns the root directory of the repository.
func root() (string, error) {
	out, err := git("rev-parse", "--show-toplevel")
	return strings.TrimSpace(string(out)), err
}

// git runs git in the working directory of the test.
func git(args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	cmd := exec.Command("git", args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("git %s: %w: %s", strings.Join(args, " "), err, bytes.TrimSpace(stderr.Bytes()))
	}
	return out, nil
}
