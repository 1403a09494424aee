package containerd

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/containerd/containerd/api/types/runc/options"
	"github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/defaults"

	"slipway/api"
	"slipway/internal/userns"
)

// crunMinor is the oldest crun 1.x that has passed the test suite. 1.8 has not: it cannot run hooks of CDI, and orphans
// of an exec outlive its time limit.
const crunMinor = 27

// ChooseRuntime returns Config.Runtime for a wish: "runc", "crun", the path of a crun, or "auto". That is crun if it is
// installed and works on this machine, because it needs less time for a start. Otherwise it is runc.
func ChooseRuntime(ctx context.Context, wish string) (string, error) {
	return chooseRuntime(ctx, wish, cgroupRoot)
}

func chooseRuntime(ctx context.Context, wish, cgroups string) (string, error) {
	switch wish {
	case "runc", "":
		return "", nil
	case "auto":
		path, _ := findCrun(ctx, "crun", cgroups) // without it, runc
		return path, nil
	}
	path, err := findCrun(ctx, wish, cgroups)
	if err != nil {
		return "", api.Errorf(api.CodeInvalid, "runtime %q: %w; choose auto, runc, or a crun from 1.%d on",
			wish, err, crunMinor)
	}
	return path, nil
}

// findCrun returns the absolute path of a crun, because containerd has its own PATH.
func findCrun(ctx context.Context, name, cgroups string) (string, error) {
	path, err := exec.LookPath(name)
	if err != nil {
		return "", err
	}
	out, err := exec.CommandContext(ctx, path, "--version").Output()
	if err != nil {
		return "", fmt.Errorf("ask for its version: %w", err)
	}
	var major, minor int
	if _, err := fmt.Sscanf(string(out), "crun version %d.%d", &major, &minor); err != nil {
		return "", fmt.Errorf("%s is not crun", path)
	}
	both, _ := os.ReadFile(filepath.Join(cgroups, "unified/cgroup.controllers")) // only in a hybrid layout
	_, noV2 := os.Stat(filepath.Join(cgroups, "cgroup.controllers"))
	switch both = bytes.TrimSpace(both); {
	case major < 1 || major == 1 && minor < crunMinor:
		return "", fmt.Errorf("version %d.%d is too old", major, minor)
	case !bytes.Contains(out, []byte("+SECCOMP")): // it would ignore the profile
		return "", fmt.Errorf("%s was built without seccomp", path)
	case noV2 == nil && !bytes.Contains(out, []byte("+EBPF")): // it would create no container
		return "", fmt.Errorf("%s was built without eBPF, which it needs with cgroup v2", path)
	case len(both) > 0:
		return "", fmt.Errorf("crun refuses a machine with controllers in both cgroup v1 and v2 (%s)", both)
	}
	return filepath.Abs(path)
}

// withRuntime chooses the OCI runtime. In a user namespace, the pipes must belong to its root. It gets no keyring of
// its own, which seccomp would not let it use, because a user has only 200 keys.
func withRuntime(program string, ids userns.Range) client.NewContainerOpts {
	if program == "" && ids == 0 {
		return client.WithRuntime(defaults.DefaultRuntime, nil)
	}
	return client.WithRuntime(defaults.DefaultRuntime,
		&options.Options{BinaryName: program, IoUid: uint32(ids), IoGid: uint32(ids), NoNewKeyring: ids != 0})
}
