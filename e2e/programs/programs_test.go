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
	builds := map[string]func(testing.TB) string{"dev": Need, "next": Next}
	for _, r := range Releases() {
		builds[r.Version] = r.Programs
	}
	for version, build := range builds {
		t.Run(version, func(t *testing.T) {
			t.Parallel() // the linker uses one processor
			dir := build(t)
			out, err := exec.Command(filepath.Join(dir, "slipwayd"), "--version").Output()
			if err != nil || string(out) != "slipwayd version "+version+"\n" {
				t.Errorf("%s has %q, not version %s: %v", dir, out, version, err)
			}
		})
	}
}
