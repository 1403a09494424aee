package bubble

import (
	"strings"
	"testing"

	"slipway/api/client"
)

// TestHostPathsAreRefusedBeforeTheBuild: a rack without --allow-privileged builds nothing for a service that would see
// the processes of other apps.
func TestHostPathsAreRefusedBeforeTheBuild(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.CreateApp(r.ctx, "monitor"))
		for _, host := range []string{"/proc", "/sys/fs/cgroup"} {
			text := manifest(1, "    volumes: ['"+host+":/host:ro']\n")
			_, err := r.CreateBuild(r.ctx, "monitor", client.Build{Manifest: text, ManifestFile: "slipway.yml"})
			if err == nil || !strings.Contains(err.Error(), "--allow-privileged") {
				t.Errorf("%s: %v", host, err)
			}
		}
		if p := r.processes("monitor"); len(p) > 0 {
			t.Errorf("processes: %+v", p)
		}
	})
}
