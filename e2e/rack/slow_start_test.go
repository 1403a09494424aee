package rack

import (
	"path/filepath"
	"testing"

	"slipway/e2e/need"
)

// TestASlowStartWithAMetricsPort: a Compose service opens a metrics port at once, and its own port 45 seconds later.
func TestASlowStartWithAMetricsPort(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t)
	r.BaseImages("busybox")
	src := t.TempDir()
	writeFile(t, filepath.Join(src, "compose.yaml"), `services:
  web:
    image: busybox
    init: true
    ports: ["8081:80"]
    command: [sh, -c, 'echo up >/tmp/index.html; httpd -p 9090 -h /tmp; sleep 45; exec httpd -f -p 80 -h /tmp']
`)
	out, code := r.Slipway("deploy", src, "-a", "slow")
	t.Log(out)
	if code != 0 {
		t.Fatalf("the deployment ends with code %d", code)
	}
	contains(t, "the progress", out, "waiting for port 80", ":9090", "is live")
	r.Must("status", "-a", "slow")
}
