package source

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"slipway/api"
)

// TestPackNeverSendsARack: the data of a rack is never sent, whatever its directory is called, and even if the ignore
// file asks for everything.
func TestPackNeverSendsARack(t *testing.T) {
	t.Parallel()
	dir := writeTree(t, t.TempDir(), map[string]string{
		"index.html": "x", ignoreFile: "!.slipway\n!**/*.token\n!.git\n!**",
		".slipway/server/admin.token": "canary", ".slipway/server/machine/machine.pem": "canary", // the data of a rack whose node has not joined yet
		".slipway/app": "shop", "api/.slipway/hooks.sh": "x", // api/.slipway is not the data of a rack, in spite of its name
		"data/machine/machine.pem": "canary", "data/server/admin.token": "canary", "data/volumes/shop/db": "canary",
		"deep/er/machine/machine.pem": "canary", "deep/er/raft/raft.db": "canary", "deep/er/admin.token": "canary",
		".git/config": "canary", "modules/theme/.git": "gitdir: ../../.git/modules/theme", "modules/theme/a.css": "x",
		"machine/main.go": "x", "raft/raft.go": "x", ".github/ci.yml": "x", ".gitignore": "x",
	})
	headers, _ := sent(t, dir, ".slipway/app", "data/server/admin.token")
	want := []string{ignoreFile, ".github/ci.yml", ".gitignore", "api/.slipway/hooks.sh", "index.html", "machine/main.go", "modules/theme/a.css", "raft/raft.go"}
	slices.Sort(want)
	if diff := cmp.Diff(want, filesOf(headers)); diff != "" {
		t.Error(diff)
	}
}

// TestPackLeavesOutARackThatOnlyRootReads: root runs `slipwayd dev` beside the app of another user. That user cannot
// read the data of the rack, but can still pack the app.
func TestPackLeavesOutARackThatOnlyRootReads(t *testing.T) {
	t.Parallel()
	if os.Getuid() == 0 { // root reads everything
		again := exec.Command("/proc/self/exe", "-test.run", "^"+t.Name()+"$")
		again.Dir, again.Env = "/", []string{}
		again.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
		if out, err := again.CombinedOutput(); err != nil {
			t.Fatalf("as nobody: %v\n%s", err, out)
		}
		return
	}
	dir := writeTree(t, t.TempDir(), map[string]string{"a": "x", "data/machine/machine.pem": "canary"})
	closed := filepath.Join(dir, "data/machine")
	if err := os.Chmod(closed, 0); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.Chmod(closed, 0o700) })
	if headers, _ := sent(t, dir); len(headers) != 1 {
		t.Errorf("sent: %v", filesOf(headers))
	}
}

func TestNoAppInsideARacksData(t *testing.T) {
	t.Parallel()
	_, err := openSource(writeTree(t, t.TempDir(), map[string]string{"convox.yml": "x", "machine/machine.pem": "canary"}))
	if api.CodeOf(err) != api.CodeInvalid || !strings.Contains(fmt.Sprint(err), "the data directory of a rack") {
		t.Errorf("%v", err)
	}
}

// TestPackKeepsTheRepositoryOnRequest: .git can be sent, for builds that get their version from `git describe`.
func TestPackKeepsTheRepositoryOnRequest(t *testing.T) {
	t.Parallel()
	src, err := openSource(writeTree(t, t.TempDir(), map[string]string{".git/HEAD": "x", "a": "x"}))
	if err != nil {
		t.Fatal(err)
	}
	src.keepGit = true
	if p, err := src.digest(t.Context()); err != nil || p.files != 2 {
		t.Errorf("%d files, %v", p.files, err)
	}
}
