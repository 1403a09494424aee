package containerd

import (
	"slices"

	profiles "github.com/containerd/containerd/v2/contrib/apparmor"
	"github.com/containerd/containerd/v2/pkg/apparmor"
	"github.com/containerd/containerd/v2/pkg/oci"

	"slipway/runtime"
)

// profile is the name under which the kernel has containerd's default profile.
const profile = "slipway-default"

// LoadAppArmor loads the profile for containers, and returns its name; "" on a machine without AppArmor.
func LoadAppArmor() (string, error) {
	if !apparmor.HostSupports() {
		return "", nil
	}
	if err := profiles.LoadDefaultProfile(profile); err != nil {
		return "", err
	}
	return profile, nil
}

// withAppArmor confines a container, unless the profile would take away what its capabilities are for: to mount, or to
// look into other processes. It loads the profile again if somebody has unloaded it.
func (e *Engine) withAppArmor(s *runtime.Spec) oci.SpecOpts {
	beyond := func(c string) bool { return c == "CAP_SYS_ADMIN" || c == "CAP_SYS_PTRACE" }
	if e.cfg.AppArmor == "" || slices.ContainsFunc(capabilitiesOf(s), beyond) {
		return oci.Compose()
	}
	return profiles.WithDefaultProfile(e.cfg.AppArmor)
}
