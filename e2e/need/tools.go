package need

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

// Unpacked returns a directory with the files of Debian's packages, and of those that they need and this machine lacks.
// Nothing is installed, so no service starts.
func Unpacked(t testing.TB, packages ...string) (dir string) {
	t.Helper()
	dir = toolDir(t, "debian", packages)
	fetch(t, dir, append([]string{script(t, "unpack.sh"), dir}, packages...)...)
	return dir
}

// Conda returns a directory with packages of conda-forge, such as "gitea=1.25.5". Their programs are in its bin.
func Conda(t testing.TB, packages ...string) (dir string) {
	t.Helper()
	dir = toolDir(t, "conda", packages)
	create := []string{"micromamba", "create", "-y", "--no-pyc", "-p", dir, "--override-channels", "-c", "conda-forge"}
	fetch(t, dir, append(create, packages...)...)
	return dir
}

// Npm returns a directory with packages of npm, such as "axe-core@4.14.1". They are in its node_modules.
func Npm(t testing.TB, packages ...string) (dir string) {
	t.Helper()
	Program(t, "npm")
	dir = toolDir(t, "npm", packages)
	fetch(t, dir, append([]string{"npm", "install", "--silent", "--ignore-scripts", "--prefix", dir}, packages...)...)
	return dir
}

// Script returns a directory that a script in scripts/ has filled.
func Script(t testing.TB, name string) (dir string) {
	t.Helper()
	dir = toolDir(t, "script", []string{name})
	fetch(t, dir, script(t, name), dir)
	return dir
}

// Crun returns the path of Debian 13's crun, which runs on this machine too.
func Crun(t testing.TB) string {
	t.Helper()
	Program(t, "mmdebstrap", "patchelf")
	return filepath.Join(Script(t, "crun.sh"), "crun")
}

var notInName = regexp.MustCompile(`[^A-Za-z0-9.]+`)

// toolDir returns where a tool stays until make clean.
func toolDir(t testing.TB, source string, packages []string) string {
	name := notInName.ReplaceAllString(source+" "+strings.Join(packages, " "), "-")
	return filepath.Join(Repository(t), "bin", "tools", name)
}

// fetch fills a directory by a command, unless that has succeeded before. Only one test does it at a time.
func fetch(t testing.TB, dir string, command ...string) {
	t.Helper()
	done := dir + ".done"
	if exists(done) {
		return
	}
	name := filepath.Base(dir)
	if os.Getenv(InstallVariable) == "" {
		Missing(t, "%s: run the test with make, or with %s=1, which downloads it", name, InstallVariable)
	}
	if find(command[0]) == "" {
		Missing(t, "%s, which downloads %s: install it", command[0], name)
	}
	defer Lock(t, dir+".lock").Close()
	if exists(done) {
		return
	}
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
		Missing(t, "%s, but its download fails (%v): %s", name, err, lastLines(out))
	}
	if err := os.WriteFile(done, nil, 0o644); err != nil {
		t.Fatal(err)
	}
}

// Lock waits until no other test has the file. Closing it lets the next one in.
func Lock(t testing.TB, path string) *os.File {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX); err != nil {
		t.Fatalf("lock %s: %v", path, err)
	}
	return file
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
