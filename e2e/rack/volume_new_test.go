package rack

import (
	"strings"
	"testing"

	"slipway/e2e/need"
)

// filesApp runs as a user who is not root, and writes one more file when it is asked to stop.
const filesApp = `services:
  web:
    build: .
    user: "1000"
    command: [sh, -c, 'trap "echo stopped >> /app/files/log; exit" TERM; while sleep 0.1; do :; done']
    deployment: {watch: 1}
    scale: {cpu: 10, memory: 32}
`

// TestANewVolumeKeepsTheFiles: the files that a copy has written survive the deployment that adds a volume for them,
// and also one that fails.
func TestANewVolumeKeepsTheFiles(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	r := start(t)
	r.BaseImages("busybox")
	const app = "files"
	src := t.TempDir()
	writeFile(t, src+"/Dockerfile", "FROM busybox\n"+
		"RUN mkdir -p /app/files && cd /app/files && echo image | tee delete.me keep.me log && chown -R 1000 .\n")
	deploy := func(more string) (string, int) {
		writeFile(t, src+"/slipway.yml", filesApp+more)
		return r.Slipway("deploy", src, "-a", app)
	}
	shell := func(script string) string {
		return r.Must("exec", "web", "-a", app, "--", "sh", "-ec", "cd /app/files; "+script)
	}
	expect := func(when, want string) {
		t.Helper()
		got := shell("ls; cat 2027/contract.pdf log; stat -c %u 2027 2027/contract.pdf log")
		if got = strings.Join(strings.Fields(got), " "); got != want+" 1000 1000 1000" {
			t.Fatalf("%s, the app sees %q, want %q with its own user", when, got, want)
		}
	}
	if out, code := deploy(""); code != 0 {
		t.Fatalf("the first deployment: exit %d\n%s", code, out)
	}
	shell("mkdir 2027; echo signed > 2027/contract.pdf; rm delete.me")

	const volume = "    volumes: [/app/files]\n"
	const failing = "    hooks: {before-promote: [sh, -c, 'echo failed >> /app/files/log; exit 1']}\n"
	if out, code := deploy(volume + failing); code == 0 {
		t.Fatalf("a deployment whose hook fails has succeeded:\n%s", out)
	}
	expect("after a failed deployment", "2027 delete.me keep.me log signed image stopped failed")

	shell("echo again >> log; rm delete.me")
	out, code := deploy(volume + "    hooks: {before-promote: [sh, -c, 'echo migrated >> /app/files/log']}\n")
	if code != 0 || strings.Contains(out, "backups restore") {
		t.Fatalf("the deployment with the volume: exit %d\n%s", code, out)
	}
	const all = "2027 keep.me log signed image stopped failed again stopped migrated"
	expect("with the volume", all)
	r.succeeds(app, "web", "restart")
	expect("after a restart", all+" stopped")
}
