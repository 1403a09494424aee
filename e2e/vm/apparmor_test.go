package vm

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"slipway/e2e/need"
)

// TestStackedLabels runs containers on a kernel that stacks their AppArmor profile on "unconfined". Debian 13 does that
// if it has Ubuntu's restriction and no profile for runc.
func TestStackedLabels(t *testing.T) {
	need.Long(t)
	need.Root(t)
	need.Program(t, "qemu-system-x86_64", "qemu-img", "mmdebstrap", "mkfs.ext4", "ssh", "ss")
	bin := filepath.Join(t.TempDir(), "bin")
	for _, args := range [][]string{
		{"test", "-c", "-o", bin + "/engine.test", "slipway/runtime/containerd"},
		{"build", "-o", bin + "/sliplog", "slipway/cmd/sliplog"},
		{"build", "-o", bin + "/guest", "slipway/runtime/runtimetest/guest/run"},
	} {
		cmd := exec.Command("go", args...)
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("go %q: %v\n%s", args, err, out)
		}
	}
	m := newMachine(t, filepath.Join(need.Repository(t), ".vm"), "trixie", "vm", "10.0.2.15", t.TempDir())
	boot(t, m)
	m.script(t, "copy", bin, "/root")
	m.run(t, `for deb in /srv/debs/*.deb; do dpkg-deb -x "$deb" / || exit; done`)
	m.run(t, "sysctl kernel.apparmor_restrict_unprivileged_unconfined=1 && apparmor_parser --remove /etc/apparmor.d/runc")
	out := m.run(t, "SLIPWAY_GUEST_PROGRAMS=/root/bin /root/bin/engine.test -test.v -test.run '^TestUnderAppArmor$'")
	t.Log(out)
	if !strings.Contains(out, "--- PASS: TestUnderAppArmor") {
		t.Error("the test did not run in the machine")
	}
}
