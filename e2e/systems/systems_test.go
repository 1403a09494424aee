package systems

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"slipway/e2e/need"
)

// run runs a program in the root of the repository. It must succeed.
func run(t *testing.T, env []string, command ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Dir, cmd.Env = need.Repository(t), append(append(os.Environ(), need.LongVariable+"="), env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
	t.Logf("%s", out)
	return strings.TrimSpace(string(out))
}

// TestQuotas: storage is a limit on ext4 and XFS, under Debian's kernel.
func TestQuotas(t *testing.T) {
	need.Long(t)
	need.Program(t, "qemu-system-x86_64", "mkfs.ext4", "mkfs.xfs", "cpio", "busybox")
	run(t, nil, "scripts/quotas.sh")
}

// TestTheKernelsWireGuard: nodes encrypt with the WireGuard of Debian's kernel.
func TestTheKernelsWireGuard(t *testing.T) {
	need.Long(t)
	need.Program(t, "qemu-system-x86_64", "cpio", "busybox", "nft", "ip")
	run(t, nil, "scripts/wireguard.sh")
}

// TestArm64: the router and containers work on arm64, emulated.
func TestArm64(t *testing.T) {
	need.Long(t)
	need.Containers(t)
	need.Program(t, "qemu-aarch64-static")
	if kinds, err := os.ReadFile("/proc/filesystems"); err != nil || !strings.Contains(string(kinds), "binfmt_misc") {
		need.Missing(t, "a kernel that starts programs for other processors: run modprobe binfmt_misc")
	}
	run(t, nil, "scripts/arm64.sh")
}

// TestContainerd2: racks get what they want from the containerd whose client they use. CONTAINERD=v2.0.10 tries another.
func TestContainerd2(t *testing.T) {
	need.Long(t)
	need.Containers(t)
	const module = "github.com/containerd/containerd/v2"
	version := os.Getenv("CONTAINERD")
	if version == "" {
		version = run(t, nil, "go", "list", "-m", "-f", "{{.Version}}", module)
	}
	dir := t.TempDir()
	for _, program := range []string{"containerd", "containerd-shim-runc-v2"} {
		run(t, []string{"GOBIN=" + dir}, "go", "install", "-tags", "no_cri,no_btrfs,no_devmapper,no_zfs",
			module+"/cmd/"+program+"@"+version)
	}
	run(t, []string{"PATH=" + dir + ":" + os.Getenv("PATH")}, "go", "test", "-count=1", "-timeout=30m", "./runtime/containerd")
}
