package rack

import (
	"strings"
	"testing"
	"time"

	"slipway/e2e/need"
)

const containersManifest = `
services:
  own:
    entrypoint: [sh, -c, 'echo "through $0"; exec "$@"', "${WORD}"]
    command: [sh, -c, 'trap "echo got HUP; exit" HUP; test -t 0 && echo terminal; touch ready; while :; do sleep 0.1; done']
    workdir: /tmp
    user: 33:44
    tty: true
    ulimits: {nofile: {soft: 100, hard: 200}}
    sysctls: {net.core.somaxconn: 77}
    termination: {signal: HUP}
    health: {command: test -e ready, interval: 90}
    hooks: {before-promote: id -u}
    scale: {cpu: 20, memory: 64}
  image:
    health: {image: true, timeout: 1}
    environment: [BROKEN=]
    scale: {cpu: 20, memory: 64}
`

const containersDockerfile = `FROM busybox
RUN mkdir -p /tmp && chmod 1777 /tmp
HEALTHCHECK --interval=1s --retries=2 CMD test -z "$BROKEN" || { echo the queue is gone; sleep 1000; }
CMD ["sh", "-c", "trap exit TERM; while :; do sleep 0.1; done"]
`

// TestContainersStartAsTheManifestSays, and are checked by its commands and by that of their image.
func TestContainersStartAsTheManifestSays(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	r := start(t)
	r.BaseImages("busybox")
	src := t.TempDir()
	writeFile(t, src+"/slipway.yml", containersManifest)
	writeFile(t, src+"/Dockerfile", containersDockerfile)
	r.Must("apps", "create", "box")
	r.Must("env", "set", "WORD=canary", "-a", "box")
	contains(t, "deploy", r.Must("deploy", src, "-a", "box"), "is live")

	const look = "id -u; id -g; pwd; ulimit -n; cat /proc/sys/net/core/somaxconn"
	const want = "33\n44\n/tmp\n100\n77\n"
	if got := r.Must("exec", "-a", "box", "own", "--", "sh", "-c", look); got != want {
		t.Errorf("exec: %q", got)
	}
	contains(t, "run", r.Must("run", "-a", "box", "own", "--", "sh", "-c", look), "through canary\n"+want)

	var output strings.Builder
	job := r.CLI(t.Context(), "jobs", "run", "-a", "box", "--image", "busybox", "--", "printf", `%100000s\n\377\376`, "x")
	job.Stdout = &output
	if err := job.Run(); err != nil || output.String() != strings.Repeat(" ", 99999)+"x\n\xff\xfe" {
		t.Errorf("a job prints %d other bytes, %v", output.Len(), err)
	}

	said, code := r.Slipway("env", "set", "BROKEN=yes", "--promote", "-a", "box")
	const why = "had not ended after 1s and was killed: the queue is gone"
	if contains(t, "a failing check", said, "the HEALTHCHECK of its image", why); code == 0 {
		t.Errorf("the deployment succeeds:\n%s", said)
	}
	contains(t, "why", r.Must("why", "-a", "box"), why)

	r.Must("scale", "own", "--count", "0", "-a", "box")
	r.Await("the stop signal", 20*time.Second, func() (string, bool) {
		said = r.Must("logs", "--no-follow", "-a", "box")
		return said, strings.Contains(said, "got HUP")
	})
	contains(t, "logs", said, "through canary", "terminal")
}
