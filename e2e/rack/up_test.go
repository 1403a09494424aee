package rack

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"slipway/e2e/need"
	"slipway/e2e/ports"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
)

// clone copies the source to a directory, with its uncommitted changes. Like a fresh clone, the copy has none of the
// files that git ignores, such as the data of racks and the disks of virtual machines.
func clone(t *testing.T, to string) {
	t.Helper()
	const root = "../.."
	list, err := exec.Command("git", "-C", root, "ls-files", "-z", "--cached", "--others", "--exclude-standard").Output()
	if err != nil {
		t.Fatalf("git ls-files: %v", err)
	}
	for name := range strings.SplitSeq(strings.TrimSuffix(string(list), "\x00"), "\x00") {
		if err := copyIfRegular(filepath.Join(root, name), filepath.Join(to, name)); err != nil {
			t.Fatal(err)
		}
	}
}

// copyIfRegular copies a regular file with its permissions. It skips anything else, including a deleted file.
func copyIfRegular(from, to string) error {
	info, err := os.Lstat(from)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil || !info.Mode().IsRegular() {
		return err
	}
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	return os.WriteFile(to, content, info.Mode().Perm())
}

// fetch gets a URL below localhost, whatever certificate it shows.
func fetch(url string) string {
	client := rig.HTTP("127.0.0.1")
	defer client.CloseIdleConnections()
	resp, err := client.Get(url)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(resp.StatusCode, " ", string(b))
}

// TestMakeUpAndDown runs the two commands of a newcomer in a fresh clone, beside whatever rack
// the machine has already.
func TestMakeUpAndDown(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	programs.Need(t)
	tree, err := os.MkdirTemp("", "slw")
	if err != nil {
		t.Fatal(err)
	}
	dir := tree + "/.slipway"
	leavesNothing := func(after string) {
		t.Helper()
		if left, err := rig.Left(dir); left != "" || err != nil {
			t.Errorf("after %s the machine has: %v\n%s", after, err, left)
		}
	}
	clone(t, tree)
	p := ports.For(t, 6)
	flags := fmt.Sprintf("--http %d --https %d --addr 127.0.0.1:%d --registry-addr 127.0.0.1:%d --raft-addr 127.0.0.1:%d --metrics-addr 127.0.0.1:%d",
		p[0], p[1], p[2], p[3], p[4], p[5])
	run := func(name string, args ...string) string {
		t.Helper()
		cmd := exec.Command(name, args...)
		cmd.Dir = tree
		cmd.Env = append(programs.Env(tree+"/cli.json"), "SLIPWAYD_FLAGS="+flags, "MAKEFLAGS=", "DIR="+dir)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Errorf("%s %q: %v\n%s", name, args, err, out)
		}
		return string(out)
	}
	t.Cleanup(func() {
		run("make", "clean")
		leavesNothing("make clean")
		if _, err := os.Stat(dir); err == nil {
			t.Errorf("after make clean there is %s", dir)
		}
		if err := os.RemoveAll(tree); err != nil {
			t.Error(err)
		}
	})

	contains(t, "make down without a rack", run("make", "down"), "no rack in "+dir)
	shareImages(t, dir)
	out := run("make", "up")
	m := regexp.MustCompile(`hello answers at (\S+)`).FindStringSubmatch(out)
	if m == nil {
		t.Fatalf("make up does not say where the app answers:\n%s", out)
	}
	contains(t, "make up", out, "bin/slipway scale", "bin/slipway why")
	contains(t, "the app", fetch(m[1]), "200 ", "Hello from Slipway")
	contains(t, "the app", fetch(m[1]+"/cgi-bin/hello"), "200 ", "this is release")

	ps := run("bin/slipway", "ps", "--all", "-a", "hello", "--json")
	contains(t, "make up once more", run("make", "up"), "Nothing was changed", m[1])
	if again := run("bin/slipway", "ps", "--all", "-a", "hello", "--json"); again != ps {
		t.Errorf("processes before the second make up:\n%s\nand after:\n%s", ps, again)
	}

	contains(t, "make down", run("make", "down"), "its data stays")
	leavesNothing("make down")
	out = run("make", "up")
	contains(t, "make up after down", out, "hello answers at "+m[1])
	if strings.Contains(out, "Packaging") {
		t.Errorf("make up after down deploys again:\n%s", out)
	}
	contains(t, "the app", fetch(m[1]), "200 ", "Hello from Slipway")
}

// shareImages gives a rack the layers of base images that other tests have made, which spares it their downloads.
func shareImages(t *testing.T, dir string) {
	t.Helper()
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	unlock, err := programs.Images(dir + "/cache")
	if err != nil {
		t.Fatal(err)
	}
	unlock() // two may make a layer at once; they must not all wait for make
}
