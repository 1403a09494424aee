package rack

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"slipway/api"
	"slipway/e2e/archives"
	"slipway/e2e/need"
)

// arrivingManifest is an app as Convox runs it. Its hook migrates the database, and web serves the orders.
const arrivingManifest = `environment: [START=true]
resources:
  database: {type: postgres, options: {version: 15, cpu: 20, mem: 128}}
  cache: {type: redis, options: {version: 7, cpu: 20, mem: 64}}
  media: {type: efs}
services:
  web:
    build: .
    command: sh -c 'eval "$START" && mkdir /tmp/www && exec /shop'
    port: 3000
    tls: {redirect: false}
    deployment: {watch: 1}
    scale: {count: 1, cpu: 20, memory: 64}
    resources: [database, cache, media]
    volumes: ["media:/media"]
    hooks: {before-promote: [sh, -c, 'psql "$DATABASE_URL" -c "CREATE TABLE IF NOT EXISTS orders (id int)"']}
  worker:
    build: .
    command: sh -c 'trap exit TERM; echo thumbnail > /media/made; sleep 100000 & wait'
    deployment: {watch: 1}
    scale: {count: 1, cpu: 20, memory: 64}
    resources: [database, media]
    volumes: ["media:/media"]
timers:
  report:
    schedule: "0 3 * * ?"
    service: worker
    command: sh -c 'psql "$DATABASE_URL" -Atc "SELECT sum(id) FROM orders" > /media/report'
`

// shopProgram serves the orders, the answer of the cache, and the shared files.
const shopProgram = `#!/bin/sh
trap exit TERM
busybox httpd -p 3000 -h /tmp/www
while :; do
	{
		psql "$DATABASE_URL" -Atc 'SELECT id FROM orders ORDER BY 1'
		printf 'AUTH %s\r\nPING\r\nQUIT\r\n' "$CACHE_PASS" | busybox nc "$CACHE_HOST" "$CACHE_PORT" | grep -o PONG
		cat /media/*
	} > /tmp/page 2>/dev/null
	mv /tmp/page /tmp/www/index.html
	sleep 0.5
done
`

const ordersDump = "--\n-- PostgreSQL database dump\n--\nCREATE TABLE public.orders (id integer);\n" +
	"COPY public.orders (id) FROM stdin;\n40\n2\n\\.\n--\n-- PostgreSQL database dump complete\n--\n"

// shopImage is the image that Convox has built for both services.
func (r *rack) shopImage() v1.Image {
	r.T.Helper()
	busybox, err := exec.LookPath("busybox")
	if err != nil {
		r.T.Fatal(err)
	}
	layer := layerOf(r.T, archives.File("shop", shopProgram), archives.File("usr/local/bin/busybox", readFile(r.T, busybox)))
	image, err := mutate.AppendLayers(r.Image("library/postgres:15"), layer)
	if err == nil {
		image, err = mutate.Config(image, v1.Config{Env: []string{"PATH=/usr/local/bin:/usr/lib/postgresql/15/bin:/usr/bin:/bin"}})
	}
	if err != nil {
		r.T.Fatal(err)
	}
	return image
}

// exportedBuild is build.tgz in the layout of a generation of Convox.
func exportedBuild(t *testing.T, generation int, image v1.Image) string {
	t.Helper()
	described, err := json.Marshal(map[string]string{"id": "BAAAAAAAAAA", "manifest": arrivingManifest})
	if err != nil {
		t.Fatal(err)
	}
	if generation == 2 {
		return packed(t, "build.json", string(described), "shop.BAAAAAAAAAA.tar", savedImage(t, image, "web", "worker"))
	}
	layout := imageLayout(t, image)
	return packed(t, "build.json", string(described), "web.BAAAAAAAAAA.tar", layout, "worker.BAAAAAAAAAA.tar", layout)
}

func (r *rack) export(app, build, env, dump string) (file string) {
	file = filepath.Join(r.T.TempDir(), app+".tgz")
	writeFile(r.T, file, packed(r.T, "app.json", `{"name":"`+app+`"}`, "env", env, "build.tgz", build,
		"resources/database.tgz", dump, "resources/cache.tgz", ""))
	return file
}

// hasArrived checks that an app serves its old rows, reaches its cache, shares its files and runs its timer.
func (r *rack) hasArrived(app string) {
	r.T.Helper()
	shows := func(want string) {
		r.T.Helper()
		r.awaits("the page of "+app, time.Minute, func() (string, bool) {
			got := r.get(app)
			return got, got == want
		}, "why", "-a", app)
	}
	shows("2\n40\nPONG\nthumbnail\n")
	r.Must("timers", "run", "report", "-a", app)
	shows("2\n40\nPONG\nthumbnail\n42\n")
}

func (r *rack) fails(want string, args ...string) {
	r.T.Helper()
	if said, code := r.Slipway(args...); code == 0 || !strings.Contains(said, want) {
		r.T.Fatalf("%q: exit code %d, want an error with %q\n%s", args, code, want, said)
	}
}

// TestAnAppArrivesFromConvox imports an export in each layout, with our CLI and with the requests of Convox's.
func TestAnAppArrivesFromConvox(t *testing.T) {
	need.Rack(t)
	need.Program(t, "busybox")
	t.Parallel()
	r := start(t)
	r.BaseImages("postgres", "redis")
	image := r.shopImage()
	second, third := exportedBuild(t, 2, image), exportedBuild(t, 3, image)

	t.Run("after two failures", func(t *testing.T) {
		need.Long(t)
		t.Parallel()
		r := r.on(t)
		const needsRows = `START=test "$(psql "$DATABASE_URL" -Atc 'SELECT count(*) FROM orders')" = 2`
		r.fails("run this command again", "import", "convox", r.export("third", third, needsRows, "nonsense;"), "--yes")
		file := r.export("third", third, needsRows, ordersDump)
		r.fails("exit", "import", "convox", file, "--yes", "--env", "START=false")
		r.In("CREATE TABLE repair ();").Must("resources", "console", "database", "-a", "third")
		r.Must("import", "convox", file, "--yes")
		r.awaitInWeb("third", `psql "$DATABASE_URL" -c 'TABLE repair'`, "0 rows") // the dump was not loaded again
		r.hasArrived("third")
		r.fails("exists already", "import", "convox", file, "--yes")
	})
	t.Run("through the Convox API", func(t *testing.T) {
		t.Parallel()
		c := newConvox(r.on(t))
		if said := c.importWithData("second", second, "nonsense;"); !strings.Contains(said, "syntax error") {
			t.Fatalf("the import of a bad dump answers %q", said)
		}
		if said := c.importWithData("second", second, ordersDump); said != "" {
			t.Fatal(said)
		}
		c.hasArrived("second")
		if status, said := c.try("POST", "/apps", formType, strings.NewReader("name=second")); status == http.StatusOK {
			t.Errorf("an app that has arrived can be imported again: %s", said)
		}
		c.http.CloseIdleConnections() // the next command adds
		if status, said := c.try("PUT", "/apps/second/resources/database/data", "",
			strings.NewReader("INSERT INTO orders VALUES (7);")); status != http.StatusOK {
			t.Fatal(said)
		}
		c.awaitInWeb("second", "cat /tmp/www/index.html", "2\n7\n40\n")
	})
}

const formType = "application/x-www-form-urlencoded"

// importWithData makes the requests of `convox apps import`, and returns the error of the dump; "" for none.
func (c *convox) importWithData(app, build, dump string) string {
	c.T.Helper()
	c.call("POST", "/apps", url.Values{"name": {app}, "generation": {"2"}})
	if status, said := c.try("POST", "/apps/"+app+"/builds/import", "", strings.NewReader(build)); status != http.StatusOK {
		c.T.Fatal(said)
	}
	var release struct{ ID string }
	if err := json.Unmarshal([]byte(c.call("POST", "/apps/"+app+"/releases", url.Values{"env": {"START=true"}})), &release); err != nil {
		c.T.Fatal(err)
	}
	leaveUnread := func(body string) { // as the CLI does, which costs it the connection
		if body != "" {
			c.http.CloseIdleConnections()
		}
	}
	leaveUnread(c.call("POST", "/apps/"+app+"/releases/"+release.ID+"/promote", nil))
	c.awaits("the promotion", 5*time.Minute, func() (string, bool) {
		said := c.call("GET", "/apps/"+app, nil)
		return said, strings.Contains(said, `"running"`) && strings.Contains(said, release.ID)
	}, "why", "-a", app)
	for _, resource := range [][2]string{{"cache", ""}, {"database", dump}} {
		path := fmt.Sprintf("/apps/%s/resources/%s/data", app, resource[0])
		status, said := c.try("PUT", path, "", strings.NewReader(resource[1]))
		if status != http.StatusOK {
			return said
		}
		leaveUnread(said)
	}
	return ""
}

// releaseStartsItsDatabase: a build that was made while the database was elsewhere needs no other build to start it.
func releaseStartsItsDatabase(t *testing.T, r *rack) {
	const app, outside = "late", "DATABASE_URL=redis://cache.example.com"
	r.BaseImages("redis")
	w := &writers{rack: r, engine: redisEngine, app: app}
	r.Must("apps", "create", app)
	r.Must("env", "set", outside, "-a", app)
	r.mustDeployText(app, `resources: {database: {type: redis, options: {version: 7, cpu: 20, mem: 64}}}
services:
  web:
    image: redis:7
    command: [sh, -c, 'trap exit TERM; sleep 100000 & wait']
    deployment: {watch: 1}
    resources: [database]
    scale: {count: 1, cpu: 20, memory: 64}
`)
	before := document[api.AppInfo](r, "apps", "info", app, "--json").Release
	r.Must("env", "unset", "DATABASE_URL", "--promote", "-a", app)
	w.hasAnswer("INCR visits", "1")
	r.Must("env", "set", outside, "--promote", "-a", app) // a variable hides a running database, and does not stop it
	r.Must("env", "unset", "DATABASE_URL", "--promote", "-a", app)
	w.hasAnswer("INCR visits", "2")
	if builds := document[[]api.BuildInfo](r, "builds", "-a", app, "--json"); len(builds) != 1 {
		t.Errorf("the app has %d builds", len(builds))
	}
	r.Must("releases", "rollback", string(before), "--yes", "-a", app)
	if got := document[[]api.ResourceInfo](r, "resources", "-a", app, "--json"); got[0].Process != "" {
		t.Errorf("after the rollback, the database is %s", got[0].Status)
	}
}
