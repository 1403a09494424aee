package rack

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"slipway/e2e/need"
)

const confined = `services:
  web:
    image: busybox
    command: [sh, -c, "trap exit TERM; echo by its name >/dev/stdout; touch /data/mine; sleep 1000 & wait"]
    deployment: {watch: 1}
    volumes: [/data]
    scale: {count: 1, cpu: 20, memory: 32}
  user:
    image: busybox
    user: "1000:1000"
    command: [sh, -c, "trap exit TERM; echo as a user >/dev/stderr; sleep 1000 & wait"]
    deployment: {watch: 1}
    disableHostUsers: true
    scale: {count: 1, cpu: 20, memory: 32}
`

// TestRootOfAContainerIsNotThatOfTheNode: and its volume has the same owners with and without a user namespace.
func TestRootOfAContainerIsNotThatOfTheNode(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	r := start(t)
	r.BaseImages("busybox")
	sh := func(app, service, line string) string {
		t.Helper()
		return strings.TrimSpace(r.Must("exec", service, "-a", app, "--", "sh", "-c", line))
	}
	root := func(app, service string) string { return strings.Fields(sh(app, service, "cat /proc/self/uid_map"))[1] }
	r.mustDeployText("one", confined)
	r.mustDeployText("two", confined)
	if one := root("one", "web"); one == "0" || one != root("one", "user") || one == root("two", "web") {
		t.Errorf("root is %s and %s in one app, and %s in another", one, root("one", "user"), root("two", "web"))
	}
	contains(t, "the log", r.Must("logs", "--no-follow", "-a", "one"), "by its name", "as a user")

	local := filepath.Join(t.TempDir(), "copied")
	writeFile(t, local, "text")
	r.Must("cp", local, "web:/data/", "-a", "one")
	r.Must("cp", local, "web:/etc/", "-a", "one")
	const owners = "stat -c %u:%g / /bin/busybox /etc/hosts /etc/copied /data/mine /data/copied /data/theirs | xargs"
	const want = "0:0 0:0 0:0 0:0 0:0 0:0 999:998"
	if got := sh("one", "web", "touch /data/theirs; chown 999:998 /data/theirs; "+owners); got != want {
		t.Errorf("the owners are %s", got)
	}
	found, _ := filepath.Glob(filepath.Join(r.node.Data, "node/volumes/one*/web/*/theirs"))
	if len(found) != 1 {
		t.Fatalf("the volume is at %q", found)
	}
	if info, err := os.Stat(found[0]); err != nil || info.Sys().(*syscall.Stat_t).Uid != 999 {
		t.Errorf("on the disk: %+v, %v", info, err)
	}

	require := func() (string, int) {
		file := filepath.Join(t.TempDir(), "rack.yml")
		writeFile(t, file, "version: 1\nsettings: {user_namespaces: required}\n")
		return r.Slipway("rack", "apply", file, "--yes")
	}
	without := strings.Replace(confined, "    volumes:", "    disableHostUsers: false\n    volumes:", 1)
	r.mustDeployText("one", without)
	if got := root("one", "web") + " " + sh("one", "web", "stat -c %u:%g /data/mine /data/theirs | xargs"); got != "0 0:0 999:998" {
		t.Errorf("without a user namespace, root and the owners are %s", got)
	}
	out, _ := require()
	contains(t, "the refusal of the setting", out, "service web of one", "disableHostUsers: false")
	r.Must("apps", "delete", "one", "--yes")
	if out, code := require(); code != 0 {
		t.Fatal(out)
	}
	out, _ = r.deployText("two", without)
	contains(t, "the refusal of the manifest", out, "service web cannot run in a user namespace", "this rack requires")
	r.Must("apps", "delete", "two", "--yes")
}
