package need

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// InstallVariable is set while make runs the tests. It allows them to install and download what they lack.
const InstallVariable = "SLIPWAY_INSTALL"

// Missing ends a test for which the machine lacks something. The text names that, and says how to get it.
func Missing(t testing.TB, format string, args ...any) {
	t.Helper()
	what := Lacks + fmt.Sprintf(format, args...)
	if os.Getenv("CI") != "" {
		t.Fatal(what)
	}
	_ = os.Getenv("PATH") // keeps the skip out of the test cache, see e2e/suite/cache.go
	t.Skip(what)
}

// Containers is for what starts a node. A test says Rack instead, but for the one rack of make test.
func Containers(t testing.TB) {
	t.Helper()
	Root(t)
	Program(t, ofNodes...)
}

// ofNodes are the programs that a node needs.
var ofNodes = []string{"containerd", "runc", "nft", "ip", "busybox", "tini-static", "curl", "jq"}

// InstallAhead installs the programs of a node, for tests that are about to lose the network. If that fails, each test
// reports what it lacks.
func InstallAhead() {
	if missing := absent(ofNodes); len(missing) > 0 && os.Getenv(InstallVariable) != "" {
		_ = exec.Command(filepath.Join(repository(), "scripts", "install.sh"), missing...).Run()
	}
}

// Program is for programs of Debian's packages, by name or path. scripts/install.sh knows which package has each.
func Program(t testing.TB, programs ...string) {
	t.Helper()
	missing := absent(programs)
	if len(missing) == 0 {
		return
	}
	names := strings.Join(missing, " ")
	if os.Getenv(InstallVariable) == "" {
		Missing(t, "%s: as root, run scripts/install.sh %s", names, names)
	}
	if out, err := exec.Command(script(t, "install.sh"), missing...).CombinedOutput(); err != nil {
		Missing(t, "%s: %s", names, lastLines(out))
	}
	if still := absent(missing); len(still) > 0 {
		Missing(t, "%s in PATH, but it is not there after scripts/install.sh", strings.Join(still, " "))
	}
}

// Path is Program for one program, and returns where it is.
func Path(t testing.TB, program string) string {
	t.Helper()
	Program(t, program)
	return find(program)
}

// absent returns the programs that this machine lacks.
func absent(programs []string) []string {
	return slices.DeleteFunc(slices.Clone(programs), func(name string) bool { return find(name) != "" })
}

// find returns the path of a program, or "". Users other than root have no sbin in their PATH.
func find(program string) string {
	if path, err := exec.LookPath(program); err == nil {
		return path
	}
	if !filepath.IsAbs(program) {
		program = "/usr/sbin/" + program
	}
	if !exists(program) {
		return ""
	}
	return program
}

// lastLines returns the end of what a program has printed, on one line.
func lastLines(out []byte) string {
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	return strings.Join(lines[max(0, len(lines)-3):], "; ")
}

func script(t testing.TB, name string) string { return filepath.Join(Repository(t), "scripts", name) }

// Repository returns the directory with go.mod.
func Repository(t testing.TB) string {
	t.Helper()
	dir := repository()
	if dir == "" {
		t.Fatalf("%q is not within the repository; run the test in the directory of its package", started)
	}
	return dir
}

// repository returns the directory with go.mod, or "" if there is none.
func repository() string {
	for dir := started; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
	}
	return ""
}

// started is the directory of the package. Tests may leave it.
var started, _ = os.Getwd()

// Room is for a test that expects a rack without troubles. A node has one if its disk is 80 % full.
func Room(t testing.TB) {
	t.Helper()
	var disk syscall.Statfs_t
	if err := syscall.Statfs(os.TempDir(), &disk); err == nil && 4*disk.Bavail < disk.Blocks-disk.Bfree {
		Missing(t, "room: free a fifth of the disk that has %s", os.TempDir())
	}
}
