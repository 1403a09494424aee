package rack

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// TestVolumesOfImagesAndTheirWriters: with no option set, the data in a VOLUME is kept and has one writer, and an app
// that does not use its VOLUME keeps its replicas.
func TestVolumesOfImagesAndTheirWriters(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t)
	r.BaseImages("busybox", "postgres")
	for name, test := range map[string]func(*testing.T, *rack){
		"pulled": aPlainDatabaseKeepsItsRows, "own": anOwnVolumeIsKept, "inherited": anUnusedVolumeCostsNothing,
	} {
		t.Run(name, func(t *testing.T) { test(t, r.on(t)) })
	}
}

// refusesWriters runs a command that would give a volume a second writer.
func (r *rack) refusesWriters(command ...string) {
	r.T.Helper()
	if out, code := r.Slipway(command...); code == 0 || !strings.Contains(out, "--share-volumes") {
		r.T.Fatalf("%s: exit %d\n%s", command, code, out)
	}
}

func aPlainDatabaseKeepsItsRows(t *testing.T, r *rack) {
	const app, manifest = "twice", `services:
  db: {image: "postgres:15", environment: [POSTGRES_PASSWORD=x], ports: [5432], scale: {cpu: 20, memory: 128}}
`
	sql := func(query string) string {
		return r.Must("exec", "db", "-a", app, "--", "psql", "-U", "postgres", "-Atc", query)
	}
	r.mustDeployText(app, manifest)
	sql("create table t as select generate_series(1, 200)")
	r.refusesWriters("scale", "db=2", "-a", app)
	r.succeeds(app, "db", "restart", "db")
	r.mustDeployText(app, strings.Replace(manifest, "ports:", `volumes: ["pg:/var/lib/postgresql/data"], ports:`, 1))
	r.refusesWriters("scale", "db=2", "-a", app)
	contains(t, "the rows", sql("select count(*) from t"), "200")
	r.Must("apps", "delete", app, "--yes")
}

func anOwnVolumeIsKept(t *testing.T, r *rack) {
	const app = "declared"
	src := t.TempDir()
	writeFile(t, filepath.Join(src, "slipway.yml"), "services: {web: {build: ., port: 8000, scale: 2}}\n")
	writeFile(t, filepath.Join(src, "index.html"), "one\n")
	writeFile(t, filepath.Join(src, "Dockerfile"), `FROM busybox
RUN mkdir /data
VOLUME /data
COPY index.html /w/
CMD ["httpd","-f","-p","8000","-h","/w"]
`)
	r.refusesWriters("deploy", src, "-a", app)
	r.Must("scale", "web", "--share-volumes", "-a", app) // before the service exists
	r.Must("deploy", src, "-a", app)
	r.Must("scale", "web=1", "--share-volumes=false", "-a", app)
	r.Must("exec", "web", "-a", app, "--", "sh", "-c", "echo 41 > /data/state.json")
	r.succeeds(app, "web", "restart")
	r.Must("deploy", src, "-a", app)
	contains(t, "the file", r.Must("exec", "web", "-a", app, "--", "cat", "/data/state.json"), "41")
	r.refusesWriters("scale", "web", "--reset", "-a", app)
	r.Must("apps", "delete", app, "--yes")
}

func anUnusedVolumeCostsNothing(t *testing.T, r *rack) {
	const app = "stateless"
	src := r.source(app, 1, "")
	writeFile(t, filepath.Join(src, "Dockerfile"),
		"FROM postgres:15\nVOLUME /tmp\nCOPY testapp /testapp\nSTOPSIGNAL SIGTERM\nENTRYPOINT [\"/testapp\"]\nCMD []\n")
	r.Must("deploy", src, "-a", app)
	l, first := r.load(app, 10), r.copyOf(app, "web")
	r.succeeds(app, "web", "env", "set", "VERSION=two", "--promote")
	all, second := r.processes(app), r.copyOf(app, "web")
	old := all[slices.IndexFunc(all, func(p api.ProcessInfo) bool { return p.ID == first.ID })]
	if !old.Ended.IsZero() && old.Ended.Before(second.Started) {
		t.Errorf("the old copy ended at %s, before the new one started at %s", old.Ended, second.Started)
	}
	r.Must("scale", "web=2", "-a", app)
	r.Must("deploy", src, "-a", app)
	r.serves(app, "two", time.Second)
	l.end(t)
	if out := r.Must("scale", "--json", "-a", app); strings.Contains(out, "/var/lib/postgresql") {
		t.Errorf("two copies are still tied to the volume:\n%s", out)
	}
	contains(t, "status", r.Must("status", "-a", app), "Nothing is wrong")
	r.Must("apps", "delete", app, "--yes")
}
