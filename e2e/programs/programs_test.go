package programs

import (
	"os/exec"
	"path/filepath"
	"testing"

	"slipway/e2e/need"
)

// TestEachVersionIsBuilt: the tests of upgrades get the versions that they ask for. make ci runs this before any
// rack starts, because a compiler beside racks gets little of the processors.
func TestEachVersionIsBuilt(t *testing.T) {
	need.Rack(t)
	Need(t)
	isBuilt := func(t *testing.T, version string, build func(testing.TB) string) {
		t.Parallel() // the linker uses one processor
		dir := build(t)
		out, err := exec.Command(filepath.Join(dir, "slipwayd"), "--version").Output()
		if err != nil || string(out) != "slipwayd version "+version+"\n" {
			t.Errorf("%s has %q, not version %s: %v", dir, out, version, err)
		}
	}
	t.Run("dev", func(t *testing.T) { isBuilt(t, "dev", Need) })
	t.Run("next", func(t *testing.T) { isBuilt(t, "next", Next) })
	t.Run("slipbox", func(t *testing.T) {
		t.Parallel()
		Box(t)
	})
	for _, r := range Releases() {
		t.Run(r.Version, func(t *testing.T) {
			if r != LastRelease() {
				need.Long(t)
			}
			isBuilt(t, r.Version, r.Programs)
		})
	}
}
