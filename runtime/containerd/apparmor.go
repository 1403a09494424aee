package containerd

import (
	"bytes"
	"context"
	_ "embed" // for the profile
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/containerd/containerd/v2/core/containers"
	"github.com/containerd/containerd/v2/pkg/apparmor"
	"github.com/containerd/containerd/v2/pkg/oci"

	"slipway/runtime"
)

// profile is the name of the profile in profileRules.
const profile = "slipway-default"

//go:embed apparmor.profile
var profileRules string

// LoadAppArmor loads the profile for containers, and returns its name; "" on a machine without AppArmor. It replaces
// a profile that is already loaded, so running containers get the new rules too. If that fails, it returns the name
// and an error, because the old rules are better than none.
func LoadAppArmor(ctx context.Context) (string, error) {
	if !apparmor.HostSupports() {
		return "", nil
	}
	err := replaceProfile(ctx)
	if err != nil && !isProfileLoaded() {
		return "", err
	}
	return profile, err
}

func replaceProfile(ctx context.Context) error {
	rules := profileRules
	// With a fixed ABI, a newer kernel does not deny kinds of access that the profile does not know. AppArmor 2 has none.
	if exists("/etc/apparmor.d/abi/3.0") {
		rules = "abi <abi/3.0>,\n" + rules
	}
	parser := exec.CommandContext(ctx, "/sbin/apparmor_parser", "--replace", "--skip-cache")
	parser.Stdin = strings.NewReader(rules)
	if out, err := parser.CombinedOutput(); err != nil {
		return fmt.Errorf("load the AppArmor profile %s: %w: %s", profile, err, bytes.TrimSpace(out))
	}
	return nil
}

func isProfileLoaded() bool {
	loaded, err := os.ReadFile("/sys/kernel/security/apparmor/profiles")
	return err == nil && strings.Contains("\n"+string(loaded), "\n"+profile+" (")
}

// withAppArmor confines a container, unless the profile would take away what its capabilities are for: to mount, or to
// look into other processes. It loads the profile again if somebody has unloaded it.
func (e *Engine) withAppArmor(s *runtime.Spec) oci.SpecOpts {
	beyond := func(c string) bool { return c == "CAP_SYS_ADMIN" || c == "CAP_SYS_PTRACE" }
	if e.cfg.AppArmor == "" || slices.ContainsFunc(capabilitiesOf(s), beyond) {
		return oci.Compose()
	}
	return func(ctx context.Context, _ oci.Client, _ *containers.Container, o *oci.Spec) error {
		o.Process.ApparmorProfile = e.cfg.AppArmor
		if isProfileLoaded() {
			return nil
		}
		return replaceProfile(ctx)
	}
}
