package rack

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
)

// A database beside a web service keeps its process, down to the kernel's number, while web is deployed
// with another image and with another variable, and until somebody restarts it.
func databaseOutlivesDeploys(t *testing.T, r *rack) {
	const app = "kept"
	src := r.source(app, 1, `    environment: [GREETING=hello]
  db:
    build: db
    port: 3000
    health: /check
    scale: {count: 1, cpu: 20, memory: 64}
    tls: {redirect: false}
    volumes: [data:/data]
`)
	for _, name := range []string{"Dockerfile", "testapp"} {
		b, err := os.ReadFile(filepath.Join(src, name))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.MkdirAll(filepath.Join(src, "db"), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(src, "db", name), b, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	r.Must("deploy", src, "-a", app)
	before := r.pids(app)

	writeFile(t, src+"/Dockerfile", "FROM scratch\nCOPY testapp /testapp\nCOPY convox.yml /changed\nENTRYPOINT [\"/testapp\"]\n")
	for _, change := range [][]string{{"deploy", src, "-a", app}, {"env", "set", "GREETING=welcome", "--promote", "-a", app}} {
		said := r.Must(change...)
		contains(t, change[0], said, "db v", "is live (1/1, kept)")
		after := r.pids(app)
		if after["db"] != before["db"] {
			t.Errorf("%s: db is process %s, and was %s:\n%s", change[0], after["db"], before["db"], said)
		}
		if after["web"] == before["web"] {
			t.Errorf("%s: web is still process %s:\n%s", change[0], after["web"], said)
		}
		before = after
	}
	contains(t, "ps", r.Must("ps", "-a", app), "(kept)")
	contains(t, "why", r.Must("why", "-a", app), "1/1 ready, 1 kept, 0 started, 0 stopped")
	if resp, err := r.client().Get(strings.Replace(r.url(app), "web", "db", 1) + "/"); err != nil || resp.StatusCode != http.StatusOK {
		t.Errorf("db answers %+v, %v", resp, err)
	} else {
		resp.Body.Close()
	}

	r.Must("deploy", src, "-a", app) // nothing has changed
	if after := r.pids(app); after["db"] != before["db"] || after["web"] != before["web"] {
		t.Errorf("a deploy without a change replaced %v by %v", before, after)
	}
	old := r.copyOf(app, "db")
	r.Must("restart", "db", "-a", app)
	r.awaits("restarted db", 30*time.Second, func() (string, bool) {
		now := r.copyOf(app, "db")
		return string(now.ID), now.ID != old.ID && now.Ready && now.KeptFrom == ""
	}, "ps", "--all", "-a", app)
}

// copyOf returns the copy of a service that has one. The one-off that tries a backup has the same service, and may
// still stop after the backup is proved.
func (r *rack) copyOf(app string, service api.ServiceName) (one api.ProcessInfo) {
	r.T.Helper()
	for _, p := range r.live(app) {
		if p.Service == service && p.Kind == api.KindService {
			one = p
		}
	}
	return one
}

// pids returns, for each service of an app, what the kernel calls its process.
func (r *rack) pids(app string) map[api.ServiceName]string {
	r.T.Helper()
	all, err := filepath.Glob("/proc/[0-9]*/environ")
	if err != nil {
		r.T.Fatal(err)
	}
	out := map[api.ServiceName]string{}
	for _, p := range r.live(app) {
		for _, file := range all {
			env, err := os.ReadFile(file)
			if err == nil && bytes.Contains(append([]byte{0}, env...), []byte("\x00PROCESS="+string(p.ID)+"\x00")) {
				out[p.Service] += filepath.Base(filepath.Dir(file)) + " "
			}
		}
	}
	if len(out) != 2 {
		r.T.Fatalf("the processes of %s are %v", app, out)
	}
	return out
}

// copiesKeepTheirVolumes: each copy of a stateful service has files of its own, and its successor finds them.
func copiesKeepTheirVolumes(t *testing.T, r *rack) {
	const app = "numbered"
	src := r.source(app, 2, "    stateful: true\n    volumes: [data:/data]\n    environment: [VERSION=one]\n")
	r.Must("deploy", src, "-a", app)
	for _, p := range r.live(app) {
		number := strings.TrimSpace(r.Must("exec", string(p.ID), "-a", app, "--", "/testapp", "env", "SLIPWAY_COPY"))
		r.Must("exec", string(p.ID), "-a", app, "--", "/testapp", "leave", "/data/note", number)
	}
	r.Must("env", "set", "VERSION=two", "--promote", "-a", app)
	seen := map[string]bool{}
	for _, p := range r.live(app) {
		number := strings.TrimSpace(r.Must("exec", string(p.ID), "-a", app, "--", "/testapp", "env", "SLIPWAY_COPY"))
		if note := r.Must("exec", string(p.ID), "-a", app, "--", "/testapp", "read", "/data/note"); note != number || seen[note] {
			t.Errorf("copy %s finds the note of copy %s", number, note)
		}
		seen[number] = true
	}
	if len(seen) != 2 {
		t.Errorf("copies are %v", seen)
	}
	contains(t, "the volumes", r.Must("apps", "volumes", app), "data@1", "data@2")
}
