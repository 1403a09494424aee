package vm

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"slipway/e2e/need"
)

const (
	curl = "curl -fsk --max-time 10 --resolve web.hello.apps.test:443:127.0.0.1 https://web.hello.apps.test/cgi-bin/hello"
	// copies prints the IDs of the app's copies, and the PIDs of their programs on the host.
	copies = "slipway ps -a hello --json | jq -r .[].id; pgrep -x httpd"
)

// TestHost tests the package on Debian 12 and 13. Their disks are kept in .vm.
func TestHost(t *testing.T) {
	need.Long(t)
	need.Containers(t)
	need.Program(t, "qemu-system-x86_64", "qemu-img", "mmdebstrap", "mkfs.ext4", "ssh", "ss")
	dir := filepath.Join(need.Repository(t), ".vm")
	old, now := pack(t, "v9.0.1"), pack(t, "v9.0.2")
	for _, suite := range []string{"bookworm", "trixie"} {
		t.Run(suite, func(t *testing.T) {
			m := newMachine(t, dir, suite, "vm", "10.0.2.15", t.TempDir())
			boot(t, m)
			host(t, m, old, now)
		})
	}
}

// host makes a rack of the machine with one command over SSH, and deploys an app. The app must keep to its limits. An
// upgrade must not replace its processes, and it must work again after a reboot.
func host(t *testing.T, m machine, old, now string) {
	m.script(t, "copy", "../../examples/hello", "/root")
	m.operate(t, old, "rack", "install", "root@vm", "--domain", "apps.test", "--api", fmt.Sprint("127.0.0.1:", m.api))
	m.run(t, "slipwayd image push busybox")
	m.run(t, "slipway deploy hello -a hello")
	m.await(t, "30", curl)

	checkRuntime(t, m)

	inside := func(line string) string {
		return m.run(t, "slipway exec web -a hello -- sh -c '"+line+"'")
	}
	for what, c := range map[string]struct{ got, want string }{
		"memory.max of the process":                     {inside("cat /sys/fs/cgroup/memory.max"), "536870912"},
		"its control group":                             {inside("cat /proc/self/cgroup"), "0::/"},
		"groups of others that it sees":                 {inside("find /sys/fs/cgroup -mindepth 1 -type d | wc -l"), "0"},
		"open files":                                    {inside("ulimit -n"), "65536"},
		"a process that wants more memory than allowed": {m.run(t, "slipway run web -a hello -- tail /dev/zero; echo code $?"), "code 137"},
	} {
		if !strings.HasSuffix(c.got, c.want) {
			t.Errorf("%s: %s, not %s", what, c.got, c.want)
		}
	}

	before := m.run(t, copies)
	m.operate(t, now, "rack", "upgrade", "--package", now)
	m.run(t, "slipway nodes --json | jq -e '.[] | select(.status == \"ready\" and .version == \"v9.0.2\")'")
	m.run(t, curl)
	if after := m.run(t, copies); after != before {
		t.Errorf("the upgrade replaced processes: %s, before %s", after, before)
	}

	m.operate(t, now, "nodes", "reboot", "--all", "--yes", "--allow-downtime", "--grace", "0s", "--run",
		"apt-get -y upgrade && cat /proc/sys/kernel/random/boot_id >/root/patched")
	m.run(t, `test -s /root/patched && ! grep -qf /root/patched /proc/sys/kernel/random/boot_id`)
	m.await(t, "30", curl)
	drainStays(t, m)
	m.run(t, "systemctl --failed --quiet | grep . && exit 1 || true")
}

// drainStays checks that systemd does not restart an agent that slipwayd drain has stopped.
func drainStays(t *testing.T, m machine) {
	m.run(t, "slipwayd drain")
	if got := m.run(t, "sleep 10; systemctl is-active slipway-agent || true"); got != "inactive" {
		t.Errorf("ten seconds after the drain, the agent is %s", got)
	}
	m.run(t, "systemctl start slipway-agent")
	m.await(t, "30", curl)
}

// checkRuntime checks that the package has brought crun to Debian 13 only, and that containers use it there.
func checkRuntime(t *testing.T, m machine) {
	got := m.run(t, "command -v crun; find /run/containerd/runc -name status -o -name state.json | sed 's|.*/||' | sort -u")
	if want := map[string]string{"bookworm": "state.json", "trixie": "/usr/bin/crun\nstatus"}[m.suite]; got != want {
		t.Errorf("crun and the state files of the containers' runtime: %q, want %q", got, want)
	}
}

// pack builds the package of a version, and returns its path.
func pack(t *testing.T, version string) string {
	t.Helper()
	out := t.TempDir()
	if text, err := exec.Command("make", "-C", "../..", "--no-print-directory", "deb", "VERSION="+version, "OUT="+out).CombinedOutput(); err != nil {
		t.Fatalf("make deb: %v\n%s", err, text)
	}
	return packageIn(t, out)
}

// packageIn returns the only package in a directory.
func packageIn(t *testing.T, dir string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(dir, "*.deb"))
	if err != nil || len(found) != 1 {
		t.Fatalf("%d packages in %s, %v", len(found), dir, err)
	}
	return found[0]
}
