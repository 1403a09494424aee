package vm

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"slipway/cmd/slipwayd/images"
	"slipway/e2e/need"
	"slipway/e2e/programs"
)

// rackTests are the tests of other packages that run again in the machine. They are those that depend most on control
// groups: limits, measurements, freezing a volume's writer for a backup, builds, and adopting containers.
var rackTests = []struct{ pkg, test string }{
	{"life", "TestTheLifeOfAnApp"},
	{"rack", "TestNothingRestartsThatNeedNot"},
	{"rack", "TestContainersStartAsTheManifestSays"},
	{"rack", "TestRootOfAContainerIsNotThatOfTheNode"},
	{"rack", "TestOneRack/memory"},
}

// TestRacksOnDebian13 runs tests of real racks on the kind of machine that users have: systemd, cgroup v2, containerd
// from its package, crun and AppArmor.
func TestRacksOnDebian13(t *testing.T) {
	need.Long(t)
	need.Containers(t)
	need.Program(t, "qemu-system-x86_64", "qemu-img", "mmdebstrap", "mkfs.ext4", "ssh", "ss")
	bin := guestPrograms(t)
	m := newMachine(t, filepath.Join(need.Repository(t), ".vm"), "trixie", "vm", "10.0.2.15", t.TempDir())
	boot(t, m)
	m.run(t, "apt-get update -q && apt-get install -qy containerd runc crun tini")
	m.script(t, "copy", bin, "/root")
	if host := m.run(t, "stat -fc %T /sys/fs/cgroup; cat /proc/1/comm"); host != "cgroup2fs\nsystemd" {
		t.Fatalf("the machine has %q", host)
	}
	for _, r := range rackTests {
		t.Run(r.test, func(t *testing.T) {
			// With CI, a test that lacks something fails. The machine has no browser, and its /tmp is not on a disk.
			const env = "CI=true TMPDIR=/var/tmp " + programs.GuestVariable + "=/root/bin "
			out := m.run(t, env+"/root/bin/"+r.pkg+".test -test.v "+
				"-test.run '^"+strings.ReplaceAll(r.test, "/", "$/^")+"$' -test.skip /in_a_browser")
			if !strings.Contains(out, "--- PASS: "+r.test+" ") {
				t.Errorf("the test did not run in the machine:\n%s", out)
			}
		})
	}
}

// guestPrograms returns a directory with all that these tests would build or download, which the machine cannot.
func guestPrograms(t *testing.T) (bin string) {
	bin = filepath.Join(t.TempDir(), "bin")
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check(programs.Build(bin, programs.OfARack...))
	build := exec.Command("go", "test", "-c", "-vet=off", "-o", bin+"/", "slipway/e2e/life", "slipway/e2e/rack")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("compile the tests: %v\n%s", err, out)
	}
	_, _, err := images.Service("postgres", filepath.Join(bin, programs.GuestImages))
	check(err)
	return bin
}
