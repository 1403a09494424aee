package rack

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// TestStorageOfConvox: for each way in which a manifest of Convox asks for storage, a file outlives a deployment, and
// each process that Convox would show it to sees it.
func TestStorageOfConvox(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	share(t, map[string]func(*testing.T, *rack){
		"shared": fileSystemsAreShared, "claims": claimsAreKept, "refused": storageIsRefused,
	})
}

// holder is the start of a service that only holds files. It is not root, and its image has none of their directories.
const holder = `
    build: .
    port: 3000
    health: {path: /check, grace: 2, interval: 1, timeout: 1}
    environment: [VERSION=one]
    securityContext: {runAsUser: 1000}
`

// in runs a tool of the test app in a process, or in the copy of a service, and returns its output.
func (r *rack) in(app, process string, args ...string) string {
	r.T.Helper()
	return r.Must(append([]string{"exec", process, "-a", app, "--", "/testapp"}, args...)...)
}

const fileSystems = `resources:
  media: {type: efs, options: {path: /media}}
timers:
  look: {schedule: "0 0 1 1 *", service: web, command: [read, /efs/note]}
services:
  web:` + holder + `    scale: {count: 1, cpu: 20, memory: 64}
    resources: [media]
    volumes: ["media:/resource", /same]
    volumeOptions:
      - awsEfs: {id: own, accessMode: ReadWriteMany, mountPath: /efs/}
      - azureFiles: {id: own, accessMode: ReadWriteMany, mountPath: /azure}
      - awsEfs: {id: both, accessMode: ReadWriteMany, mountPath: /handle, volumeHandle: "/[APP]/both"}
    initContainer:
      command: [leave, /in/prepared, by the init container]
      volumeOptions: [{awsEfs: {id: own, accessMode: ReadWriteMany, mountPath: /in}}]
  worker:` + holder + `    scale: {count: 1, cpu: 20, memory: 64}
    resources: [media]
    volumes: ["media:/resource", /same]
    volumeOptions:
      - awsEfs: {id: other, accessMode: ReadOnlyMany, mountPath: /handle, volumeHandle: "/[APP]/both"}
`

func fileSystemsAreShared(t *testing.T, r *rack) {
	const app = "shared"
	contains(t, "deploy", r.Must("deploy", r.Source(app, fileSystems), "-a", app),
		"services web and worker each have their own volume /same", "all copies of service web run on one node")
	seenBy := map[string][]string{
		"/resource": {"web", "worker"}, "/handle": {"web", "worker"}, "/efs": {"web"}, "/azure": {"web"},
	}
	for dir := range seenBy {
		r.in(app, "web", "leave", dir+"/note", "left in "+dir)
	}
	before := r.copyOf(app, "web").ID
	r.Must("env", "set", "VERSION=two", "--promote", "-a", app)
	if r.copyOf(app, "web").ID == before {
		t.Fatal("the deployment has kept the process")
	}
	for dir, services := range seenBy {
		for _, service := range services {
			contains(t, service, r.in(app, service, "read", dir+"/note"), "left in "+dir)
		}
	}
	contains(t, "web", r.in(app, "web", "read", "/efs/prepared"), "by the init container")
	contains(t, "a one-off", r.Must("run", "worker", "-a", app, "--", "read", "/resource/note"), "left in /resource")
	r.Must("timers", "run", "look", "-a", app)
	r.Await("the output of the timer", 30*time.Second, func() (string, bool) {
		out := r.Must("logs", "--no-follow", "-a", app)
		return out, strings.Contains(out, "left in /efs")
	})
}

const claims = `services:
  store:` + holder + `    scale: {count: 2, cpu: 20, memory: 64}
    stateful: true
    podManagementPolicy: Parallel
    volumeOptions: [{persistentVolumeClaim: {id: data, mountPath: /store, size: 1Gi}}]
    initContainer:
      command: [leave, /in/prepared, by the init container]
      volumeOptions: [{persistentVolumeClaim: {id: data, mountPath: /in}}]
`

func claimsAreKept(t *testing.T, r *rack) {
	const app = "claims"
	r.Must("deploy", r.Source(app, claims), "-a", app)
	number := func(p api.ProcessInfo) string { return r.in(app, string(p.ID), "env", "SLIPWAY_COPY") }
	old := map[api.ProcessID]bool{}
	for _, p := range r.live(app) {
		r.in(app, string(p.ID), "leave", "/store/note", number(p))
		old[p.ID] = true
	}
	r.Must("env", "set", "VERSION=two", "--promote", "-a", app)
	seen := map[string]bool{}
	for _, p := range r.live(app) {
		note := r.in(app, string(p.ID), "read", "/store/note")
		if note != number(p) || old[p.ID] {
			t.Errorf("process %s of copy %s finds the note of copy %s", p.ID, number(p), note)
		}
		contains(t, "the copy", r.in(app, string(p.ID), "read", "/store/prepared"), "by the init container")
		seen[note] = true
	}
	if len(seen) != 2 {
		t.Errorf("the notes are %v", seen)
	}
}

func storageIsRefused(t *testing.T, r *rack) {
	const app = "refused"
	src := r.source(app, 1, `    volumeOptions: [{awsEfs: {id: a, mountPath: /a, volumeHandle: "fs-0123abcd::fsap-0123abcd"}}]`)
	out, code := r.Slipway("deploy", src, "-a", app)
	if code == 0 {
		t.Fatalf("it was deployed:\n%s", out)
	}
	contains(t, "deploy", out, "awsEfs is not mounted", "write volumeHandle: SERVER:/DIRECTORY")
}
