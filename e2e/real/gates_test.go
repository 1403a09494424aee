package real

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/e2e/need"
	"slipway/e2e/rig"
)

func TestGatesGuardWhatVisitorsGet(t *testing.T) {
	need.Long(t)
	r := rig.Start(t, rig.Config{Place: rig.OnLoopback, Servers: 1, Nodes: 1})
	r.BaseImages("busybox")
	const plain = "services: {web: {image: busybox, port: 3000, health: /sh, init: true, command: httpd -f -p 3000 -h /bin}}"
	withDomain := strings.Replace(plain, "port:", "domain: www.localhost, port:", 1)
	r.Must("teams", "create", "retail")
	for app, manifest := range map[string]string{"live": withDomain, "other": plain} {
		r.Must("apps", "create", app, "--team", "retail")
		deployText(r, app, manifest)
	}
	r.Must("pipeline", "set", "-a", "live", "--approval")
	bob, dir := newMember(r, "bob", "--role", "deployer", "--team", "retail"), t.TempDir()
	bob.gets(exitDenied, "guard the visitors", "domains", "move", "www.localhost", "other")
	must(t, os.WriteFile(filepath.Join(dir, "slipway.yml"), []byte(withDomain), 0o644))
	bob.gets(exitConflict, "www.localhost", "deploy", dir, "-a", "other")
	r.Must("domains", "move", "www.localhost", "other")

	r.Must("apps", "create", "final")
	r.Must("pipeline", "set", "-a", "final", "--from", "other", "--automatic", "--wait", "10s")
	deployText(r, "other", strings.Replace(plain, "/sh", "/ls", 1))
	r.Must("scale", "web=0", "-a", "other")
	time.Sleep(15 * time.Second) // in which the gate must stay closed
	if out := r.Must("proposals", "-a", "final"); !strings.Contains(out, "waiting") {
		t.Fatalf("the time has run without a copy:\n%s", out)
	}
	r.Must("scale", "web=1", "-a", "other")
	says(r, "done", "proposals", "-a", "final")
}
