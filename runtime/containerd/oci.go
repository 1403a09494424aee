package containerd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"

	"github.com/containerd/containerd/api/types/runc/options"
	"github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/defaults"

	"slipway/api"
	"slipway/internal/upstream"
	"slipway/internal/userns"
)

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
		return "", api.Errorf(api.CodeInvalid, "runtime %q: %w; choose auto, runc, or a crun from %s on",
			wish, err, upstream.CrunMin)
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
	case upstream.Older(fmt.Sprintf("%d.%d", major, minor), upstream.CrunMin):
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

// crunRecord is what an engine has learned about its crun since the agent started.
type crunRecord struct {
	off             atomic.Bool // set by UseRunc
	workedWithUsers atomic.Bool // crun has created a container in a user namespace
	offWithUsers    atomic.Bool // containers in a user namespace get runc
}

// UseRunc makes the engine create all further containers with runc. Existing containers keep their runtime.
func (e *Engine) UseRunc() { e.crun.off.Store(true) }

// OCIRuntime returns the path of the crun that a new container gets, with or without a user namespace. It returns ""
// for runc.
func (e *Engine) OCIRuntime(users bool) string {
	if e.crun.off.Load() || users && e.crun.offWithUsers.Load() {
		return ""
	}
	return e.cfg.Runtime
}

// crunFailedWithUsers records that runc had to create a container in a user namespace. If the fault lies with crun and
// not with that container, crun is not tried again there, because each start would take twice as long.
//
// Only root of the node can reach the sources of mounts. crun opens them before it enters the namespace, but only if it
// was built with the kernel's new mount API, and its version does not tell.
func (e *Engine) crunFailedWithUsers(cause error) {
	if e.crun.workedWithUsers.Load() && !errors.Is(cause, errUnconfined) {
		return
	}
	if !e.crun.offWithUsers.Swap(true) {
		e.cfg.Log.Warn("containers in a user namespace get runc until the agent restarts", "crun", e.cfg.Runtime)
	}
}

// errUnconfined means that the runtime has created a container without its AppArmor profile.
var errUnconfined = errors.New("the runtime did not apply the AppArmor profile")

// checkProfile checks that a created container will have a profile when it starts; "" needs none. proc is the directory
// of its process in /proc. In a user namespace, crun 1.27.0 skips the profile and reports no error.
func checkProfile(proc, profile string) error {
	if profile == "" {
		return nil
	}
	label, err := os.ReadFile(filepath.Join(proc, "attr/apparmor/exec"))
	if err != nil { // before Linux 5.8
		label, err = os.ReadFile(filepath.Join(proc, "attr/exec"))
	}
	if !bytes.Contains(label, []byte(profile)) {
		return errors.Join(errUnconfined, err)
	}
	return nil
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
