package rack

import (
	"maps"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/archives"
	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
	"slipway/internal/upstream"
)

// onDefaultImages names no image for its databases and its pooler.
const onDefaultImages = `resources:
  database: {type: postgres, options: {cpu: 20, mem: 128, pooler: true}}
  geo: {type: postgis, options: {cpu: 20, mem: 128}}
services:
  web:
    image: postgres:15
    command: [sh, -c, "trap exit TERM; sleep 9999 & wait"]
    deployment: {watch: 1}
    environment: [UNUSED=0]
    resources: [database, geo]
    scale: {cpu: 20, memory: 64}
  site:
    image: busybox
    command: [sh, -c, "trap exit TERM; echo hello >/tmp/index.html; httpd -f -p 8080 -h /tmp & wait"]
    port: 8080
    domain: shop.example.com
    deployment: {watch: 1}
    scale: {cpu: 20, memory: 32}
`

// pushStandIn pushes a Debian image under the name of a default image, which it also has in the file /name.
func (r *rack) pushStandIn(from, name, command string) {
	r.T.Helper()
	r.Derive(from, name, []string{command}, archives.File("name", name))
}

// checkStandIn checks under which name the image of a service was pushed.
func (r *rack) checkStandIn(app string, service api.ServiceName, want string) {
	r.T.Helper()
	if got := r.Must("exec", string(r.copyOf(app, service).ID), "-a", app, "--", "cat", "/name"); got != want {
		r.T.Errorf("%s of %s runs %q, want %s", service, app, got, want)
	}
}

// lastingFacts returns the processes and addresses of an app's resources and pooler, and the addresses of its services.
func (r *rack) lastingFacts(app string) map[string]string {
	r.T.Helper()
	facts := map[string]string{}
	for _, service := range []api.ServiceName{"resource-database", "resource-database-pool", "resource-geo"} {
		id := string(r.copyOf(app, service).ID)
		started := r.Must("exec", id, "-a", app, "--", "sh", "-c", "set -- $(cat /proc/1/stat) && echo ${22}")
		facts["the process of "+string(service)] = id + ", started at tick " + started
	}
	facts["the URLs of the databases"] = r.Must("exec", "web", "-a", app, "--", "sh", "-c", "echo $DATABASE_URL $GEO_URL")
	services, err := r.Client.Services(r.T.Context(), api.AppName(app))
	if err != nil {
		r.T.Fatal(err)
	}
	for _, s := range services {
		facts["the URL of "+string(s.Name)] = s.URL
	}
	facts["the answer at the app's address"] = r.get(app)
	return facts
}

// TestAnUpgradeKeepsDefaultImages: version 0.5.0 has started the resources, with defaults that have changed since.
func TestAnUpgradeKeepsDefaultImages(t *testing.T) {
	need.Long(t)
	const oldGeo, oldPooler = "postgis/postgis:17-3.5", "edoburu/pgbouncer:v1.24.1-p1"
	newGeo, newPooler := upstream.DefaultImage("postgis/postgis"), upstream.DefaultImage(upstream.Pooler)
	present := programs.Need(t)
	r := startWith(t, rig.Config{Place: rig.InOneProcess, Bin: programs.Released(t, "0.5.0").Programs(t)})
	r.BaseImages("postgres", "pgbouncer", "busybox")
	for _, name := range []string{"postgres:17", "postgres:18", oldGeo, newGeo} {
		r.pushStandIn("library/postgres:15", name, "postgres")
	}
	r.pushStandIn("library/pgbouncer", oldPooler, "pgbouncer") // the pooler keeps it while the rack has no other
	r.mustDeployText("shop", onDefaultImages)
	r.awaitInWeb("shop", `psql "$GEO_URL" -c "CREATE TABLE IF NOT EXISTS places AS SELECT 'harbour' AS name"`, "SELECT 1")

	before := r.lastingFacts("shop")
	keeps := func(after string) {
		t.Helper()
		if now := r.lastingFacts("shop"); !maps.Equal(now, before) {
			t.Fatalf("before the upgrade:\n%q\nafter %s:\n%q", before, after, now)
		}
	}
	(&data{rack: r, app: "shop"}).upgradeTo(present)
	keeps("the upgrade")
	r.mustDeployText("shop", onDefaultImages)
	keeps("a deployment during the upgrade")
	r.Must("rack", "upgrade", "--finish")
	r.mustDeployText("shop", onDefaultImages)
	keeps("a deployment")
	r.Must("env", "set", "UNUSED=1", "--promote", "-a", "shop")
	keeps("a change of the environment")
	r.Must("releases", "rollback", "v1", "-a", "shop")
	keeps("a rollback to the release of 0.5.0")
	r.checkStandIn("shop", "resource-database", "postgres:17")
	r.checkStandIn("shop", "resource-geo", oldGeo)
	r.checkStandIn("shop", "resource-database-pool", oldPooler)
	r.Await("a healthy status with notes", time.Minute, func() (string, bool) {
		said, code := r.Slipway("status", "-a", "shop")
		return said, code == 0 && strings.Contains(said, "slipway resources upgrade geo --image "+newGeo) &&
			strings.Contains(said, "push "+newPooler)
	})

	r.Must("apps", "clone", "shop", "--name", "copy", "--with-data")
	r.checkStandIn("copy", "resource-geo", oldGeo)
	r.awaitInWeb("copy", `psql "$GEO_URL" -Atc "SELECT name FROM places"`, "harbour")
	keeps("a clone")

	r.pushStandIn("library/pgbouncer", newPooler, "pgbouncer")
	r.mustDeployText("shop", onDefaultImages)
	r.Await("one pooler with the new image", time.Minute, func() (string, bool) {
		said, _ := r.Slipway("exec", "resource-database-pool", "-a", "shop", "--", "cat", "/name")
		return said, said == newPooler
	})

	r.mustDeployText("fresh", strings.Replace(onDefaultImages, "shop.example", "fresh.example", 1))
	r.checkStandIn("fresh", "resource-database", "postgres:18")
	r.checkStandIn("fresh", "resource-geo", newGeo)
	r.checkStandIn("fresh", "resource-database-pool", newPooler)
}
