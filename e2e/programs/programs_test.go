package programs

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// TestEachVersionIsBuilt: the tests of upgrades get the versions that they ask for. `make test` runs this before any
// rack starts, because a compiler beside racks gets little of the processors.
func TestEachVersionIsBuilt(t *testing.T) {
	dirs := map[string]string{"dev": Need(t), "next": Next(t)}
	for _, r := range Releases() {
		dirs[r.Version] = r.Programs(t)
	}
	for version, dir := range dirs {
		out, err := exec.Command(filepath.Join(dir, "slipwayd"), "--version").Output()
		if err != nil || string(out) != "slipwayd version "+version+"\n" {
			t.Errorf("%s has %q, not version %s: %v", dir, out, version, err)
		}
	}
}
