package rack

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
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
		"all copies of service web run on one node")
	seenBy := map[string][]string{
		"/resource": {"web", "worker"}, "/handle": {"web", "worker"}, "/efs": {"web"}, "/azure": {"web"},
		"/same": {"web", "worker"},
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
	src := r.source(app, 1,
		`    volumeOptions: [{awsEfs: {id: a, mountPath: /a, volumeHandle: "fs-0123abcd::fsap-0123abcd"}}]`)
	out, code := r.Slipway("deploy", src, "-a", app)
	if code == 0 {
		t.Fatalf("it was deployed:\n%s", out)
	}
	contains(t, "deploy", out, "awsEfs is not mounted", "write volumeHandle: SERVER:/DIRECTORY")
}

// unmapped has the storage keys that version 0.5 accepted and did not mount.
const unmapped = `resources:
  media: {type: efs}
services:
  web:` + holder + `    scale: {count: 1, cpu: 20, memory: 64}
    volumes: ["media:/resource", /outer]
    volumeOptions:
      - awsEfs: {id: inner, mountPath: /outer/inner}
      - awsEfs: {id: new, mountPath: /new}
      - awsEfs: {id: foreign, mountPath: /foreign, volumeHandle: "fs-0123abcd::fsap-0123abcd"}
  worker:` + holder + `    scale: {count: 1, cpu: 20, memory: 64}
    volumes: ["media:/resource"]
`

// TestStorageOfAnOlderApp: an app that version 0.5 has deployed keeps deploying, and keeps the files in its volumes.
func TestStorageOfAnOlderApp(t *testing.T) {
	need.Long(t)
	t.Parallel()
	const app = "older"
	r := startWith(t, rig.Config{Place: rig.InOneProcess, Bin: programs.Released(t, "0.5.0").Programs(t)})
	src := r.Source(app, strings.ReplaceAll(unmapped, "runAsUser: 1000", "runAsUser: 0"))
	writeFile(t, src+"/Dockerfile",
		"FROM scratch\nCOPY testapp /testapp\nWORKDIR /outer/inner\nENTRYPOINT [\"/testapp\"]\n")
	r.Must("deploy", src, "-a", app)
	files := [][2]string{{"web", "/resource/note"}, {"worker", "/resource/note"}, {"web", "/outer/inner/note"}}
	for _, f := range files {
		r.in(app, f[0], "leave", f[1], "of "+f[0])
	}
	deploys := func(args ...string) {
		t.Helper()
		contains(t, args[0], r.Must(append(args, "-a", app)...), "service web does not mount resource media",
			"would hide files", "names storage outside of the rack")
		for _, f := range files {
			contains(t, f[1], r.in(app, f[0], "read", f[1]), "of "+f[0])
		}
	}

	present := programs.Need(t)
	r.node.Stop()
	r.node.Use(present)
	r.Launch()
	r.Tools = present
	deploys("deploy", src)
	r.Must("rack", "upgrade", "--finish")
	deploys("deploy", src)
	r.in(app, "web", "leave", "/new/note", "of web")
	files = append(files, [2]string{"web", "/new/note"})
	deploys("env", "set", "VERSION=two", "--promote")
}
