package rack

import (
	"io/fs"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// backed is an app whose page comes after its table is there; its image has a client of the database.
const backed = `environment: [GREETING=hello]
resources:
  database: {type: postgres, options: {version: 15, cpu: 20, mem: 128}}
  cache: {type: redis, options: {version: 7, cpu: 20, mem: 32}}
services:
  web:
    image: postgres:15
    command: sh -c 'psql "$DATABASE_URL" -qc "CREATE TABLE IF NOT EXISTS visits (at timestamptz)" && mkdir -p /www && echo served >/www/index.html && exec httpd -f -p 3000 -h /www'
    port: 3000
    tls: {redirect: false}
    resources: [database, cache]
    scale: {cpu: 20, memory: 64}
`

// TestResourcesKeepTheirData: one command brings an app up with its databases; deployments leave them alone, and
// their data are there after a restart, and after they were taken out of the manifest for a while.
func TestResourcesKeepTheirData(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	r := start(t)
	r.BaseImages("postgres", "redis", "mariadb", "memcached")
	const app = "backed"
	src := t.TempDir()
	writeFile(t, filepath.Join(src, "slipway.yml"), backed)
	r.Must("deploy", src, "-a", app)
	sql := func(query string) string {
		return strings.TrimSpace(r.Must("exec", "web", "-a", app, "--", "sh", "-c", `psql "$DATABASE_URL" -qAtc "`+query+`"`))
	}
	if got := sql("SHOW shared_buffers"); got != "32MB" {
		t.Errorf("postgres has %s of buffers in 128 MB", got)
	}
	contains(t, "/dev/shm of postgres", r.Must("exec", "resource-database", "-a", app, "--", "df", "-k", "/dev/shm"), " 131072 ")
	sql("INSERT INTO visits SELECT now() FROM generate_series(1, 1000)")
	contains(t, "redis", r.In("SET seen 42\n").Must("resources", "console", "cache", "-a", app), "OK")

	withArchive{rack: r, app: app}.awaitWindows(1) // pg_basebackup would be among its processes
	before := r.pids(app)
	r.Must("env", "set", "GREETING=welcome", "--promote", "-a", app)
	after := r.pids(app)
	for _, name := range []string{"resource-database", "resource-cache"} {
		if after[api.ServiceName(name)] != before[api.ServiceName(name)] {
			t.Errorf("another environment of the app restarted %s", name)
		}
	}
	if after["web"] == before["web"] {
		t.Error("web does not have the new environment")
	}

	var stopped []string
	for _, name := range []api.ServiceName{"resource-database", "resource-cache"} {
		stopped = append(stopped, string(r.copyOf(app, name).ID))
	}
	r.Must("ps", "stop", stopped[1], "-a", app)
	r.Must("restart", "resource-database", "-a", app)
	if db, err := r.Resource(t.Context(), app, "database"); err != nil || db.Status != "running" || string(db.Process) == stopped[0] {
		t.Errorf("after its restart the database is %s as process %q, and was %s: %v", db.Status, db.Process, stopped[0], err)
	}
	r.replacedAll(app, stopped)
	if n := sql("SELECT count(*) FROM visits"); n != "1000" {
		t.Errorf("after a restart there are %s rows", n)
	}
	contains(t, "redis after a restart", r.In("GET seen\n").Must("resources", "console", "cache", "-a", app), "42")

	r.convoxHasThem(app)
	r.backsUp(app, sql)
	dump := filepath.Join(src, "dump.sql")
	r.Must("resources", "export", "database", "-f", dump, "-a", app)
	writeFile(t, filepath.Join(src, "slipway.yml"), "services: {web: {image: 'postgres:15', command: 'httpd -f -p 3000', port: 3000, scale: {cpu: 20, memory: 64}, health: {disable: true}}}")
	r.Must("deploy", src, "--yes", "-a", app)
	contains(t, "resources that the manifest has no more", r.Must("resources", "-a", app), "detached")
	writeFile(t, filepath.Join(src, "slipway.yml"), backed)
	r.Must("deploy", src, "-a", app)
	if n := sql("SELECT count(*) FROM visits"); n != "1000" {
		t.Errorf("after it was out of the manifest there are %s rows", n)
	}
	r.moves(src, dump)
	r.forgets(src, app)
	r.otherDatabases(src)
	r.shares(src)
}

// info waits until the information about a resource has some texts. Nodes measure memory at intervals, so a new process
// has none at first.
func (r *rack) info(app, resource string, texts ...string) {
	r.T.Helper()
	r.Await("information about "+resource, 30*time.Second, func() (string, bool) {
		out := r.Must("resources", "info", resource, "-a", app)
		words := strings.Join(strings.Fields(out), " ") // the width of the first column depends on the rows
		missing := slices.IndexFunc(texts, func(text string) bool { return !strings.Contains(words, text) })
		return out, missing < 0
	})
}

// backsUp makes backups, which are proved, damages one on purpose, and brings back what a mistake took away.
func (r *rack) backsUp(app string, sql func(string) string) {
	r.Must("resources", "backup", "database", "-a", app)
	r.Must("resources", "backup", "cache", "-a", app)
	all := r.backups(app) // the oldest one preceded the import into the cache
	if len(all) != 3 || all[0].Status != api.BackupProved || all[0].Rows != 1 || all[1].Status != api.BackupProved || all[1].Rows != 1000 || all[1].Digest != "" {
		r.T.Fatalf("the backups are %+v", all)
	}
	good := string(all[1].ID)
	r.info(app, "database", good+" proved, 1 table with 1000 rows", "MiB of 128 MiB", " of 100")
	r.info(app, "cache", "of 32 MiB", "Connections ")
	contains(r.T, "the dump of a backup", r.Must("resources", "backups", "get", good, "-a", app), "CREATE TABLE public.visits", "database dump complete")

	sql("DELETE FROM visits; CREATE TABLE since (a int)")
	r.Must("resources", "restore", "database", "--yes", "-a", app)
	if n := sql("SELECT count(*) FROM visits"); n != "1000" {
		r.T.Errorf("after the backup was restored there are %s rows", n)
	}
	if said := sql("SELECT to_regclass('since')"); said != "" {
		r.T.Errorf("after the backup was restored there is still %q", said)
	}

	r.In("DEL seen\n").Must("resources", "console", "cache", "-a", app)
	r.Must("resources", "restore", "cache", "--yes", "-a", app)
	contains(r.T, "redis after the backup was restored", r.In("GET seen\n").Must("resources", "console", "cache", "-a", app), "42")

	for _, path := range r.archives() {
		b := []byte(readFile(r.T, path))
		b[len(b)/2] ^= 1
		writeFile(r.T, path, string(b))
	}
	if said, code := r.Slipway("resources", "backups", "try", good, "-a", app); code == 0 || !strings.Contains(said, "damaged") {
		r.T.Errorf("a backup with a wrong bit: exit code %d\n%s", code, said)
	}
	if said, code := r.Slipway("resources", "restore", "database", good, "--yes", "-a", app); code == 0 || !strings.Contains(said, "is damaged") {
		r.T.Errorf("restoring a damaged backup: exit code %d\n%s", code, said)
	}
	contains(r.T, "events", r.Must("events", "--last", "20", "-a", app), "backup.damaged")
}

// backups are those of an app that a user asked for. At night, the rack makes others.
func (r *rack) backups(app string) []api.Backup {
	all := document[[]api.Backup](r, "resources", "backups", "-a", app, "--json")
	return slices.DeleteFunc(all, func(b api.Backup) bool { return b.Author == "rack" })
}

// archives are the files of the backups that the server keeps.
func (r *rack) archives() (out []string) {
	err := filepath.WalkDir(r.node.Data, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && strings.Contains(path, "/sources/blobs/") && strings.HasPrefix(readFile(r.T, path), "age-encryption.org") {
			out = append(out, path)
		}
		return nil
	})
	if err != nil || len(out) == 0 {
		r.T.Fatalf("%d archives of backups below %s: %v", len(out), r.Dir, err)
	}
	return out
}

// forgets deletes the data of a resource, which takes that it is out of the manifest and a word.
func (r *rack) forgets(src, app string) {
	if said, code := r.Slipway("resources", "delete", "database", "--yes", "-a", app); code == 0 || !strings.Contains(said, "remove it from the manifest and deploy") {
		r.T.Errorf("the data of a database that is in use: exit code %d\n%s", code, said)
	}
	manifest := strings.Replace(backed, "postgres, options", "postgres, image: 'postgres:15', options", 1)
	without := regexp.MustCompile(`(?s)resources:\n  database.*?\n  cache`).ReplaceAllString(manifest, "resources:\n  cache")
	writeFile(r.T, filepath.Join(src, "slipway.yml"), strings.NewReplacer("[database, cache]", "[cache]", `psql "$DATABASE_URL" -qc "CREATE TABLE IF NOT EXISTS visits (at timestamptz)" && `, "").Replace(without))
	r.Must("deploy", src, "--yes", "-a", app)
	if said, code := r.Slipway("resources", "delete", "database", "-a", app); code == 0 || !strings.Contains(said, "--yes") {
		r.T.Errorf("data are deleted without a question: exit code %d\n%s", code, said)
	}
	r.Must("resources", "delete", "database", "--yes", "-a", app)
	if out := r.Must("resources", "-a", app); strings.Contains(out, "database") {
		r.T.Errorf("after its data were deleted there is\n%s", out)
	}
	r.Await("volume that is gone", 20*time.Second, func() (string, bool) {
		out := r.Must("apps", "volumes", app)
		return out, !strings.Contains(out, "resource-database")
	})
	r.Must("apps", "delete", app, "--yes")
}

// otherDatabases runs the types that others use less.
func (r *rack) otherDatabases(src string) {
	const app = "backed-otherwise"
	writeFile(r.T, filepath.Join(src, "slipway.yml"), `resources:
  database: {type: mariadb, image: mariadb, options: {cpu: 20, mem: 256}}
  cache: {type: memcached, image: memcached, options: {cpu: 20, mem: 32}}
services:
  web: {image: mariadb, command: sleep 100000, deployment: {watch: 1}, resources: [database, cache], scale: {cpu: 20, memory: 64}}
`)
	r.Must("deploy", src, "-a", app)
	sql := func(query string) string {
		return r.Must("exec", "web", "-a", app, "--", "sh", "-c", `mariadb -h "$DATABASE_HOST" -u "$DATABASE_USER" -p"$DATABASE_PASS" "$DATABASE_NAME" -Ne "`+query+`"`)
	}
	sql("CREATE TABLE visits (page VARCHAR(20)); INSERT INTO visits VALUES ('über uns')")
	dump := r.Must("resources", "export", "database", "-a", app)
	sql("DROP TABLE visits")
	r.In(dump).Must("resources", "import", "database", "-a", app)
	contains(r.T, "mariadb", sql("SELECT page FROM visits"), "über uns")
	if said := r.Must("logs", "--no-follow", "-a", app); strings.Contains(said, "unauthenticated") || strings.Contains(said, "'health'") {
		r.T.Errorf("the health checks of mariadb are in the log:\n%s", said)
	}
	when := regexp.MustCompile(`(?m)^-- Dump completed.*$`)
	if back := r.Must("resources", "export", "database", "-a", app); when.ReplaceAllString(back, "") != when.ReplaceAllString(dump, "") {
		r.T.Errorf("a dump that was loaded is another one:\n%s\nbefore:\n%s", back, dump)
	}
	w := &writers{rack: r, engine: mariadbEngine, app: app}
	w.undo(w.failsToImport("DROP TABLE visits; CREATE TABLE new (a int); INSERT INTO nowhere VALUES (1);", "has taken effect"))
	if got := strings.TrimSpace(sql("SHOW TABLES; SELECT page FROM visits")); got != "visits\nüber uns" {
		r.T.Errorf("after undoing an import that failed, mariadb has %q", got)
	}
	contains(r.T, "info of mariadb", r.Must("resources", "info", "database", "-a", app), " of 151")
	r.Must("resources", "backup", "database", "-a", app)
	sql("DROP TABLE visits")
	r.Must("resources", "restore", "database", "--yes", "-a", app)
	contains(r.T, "mariadb after its backup was restored", sql("SELECT page FROM visits"), "über uns")
	// No tag tells that this image is of no use.
	path := filepath.Join(src, "slipway.yml")
	writeFile(r.T, path, strings.Replace(readFile(r.T, path), "image: mariadb, options", "image: redis, options", 1))
	if said, code := r.Slipway("deploy", src, "-a", app); code == 0 || !strings.Contains(said, "redis does not read the data of mariadb") {
		r.T.Errorf("an image that cannot use the data: exit code %d\n%s", code, said)
	}
	contains(r.T, "memcached", r.Must("exec", "web", "-a", app, "--", "sh", "-c", `printf 'set a 0 0 1\r\nx\r\nquit\r\n' | nc "$CACHE_HOST" "$CACHE_PORT"`), "STORED")
	r.Must("apps", "delete", app, "--yes")
}

// shares has an app use a database that is not its own.
func (r *rack) shares(src string) {
	const app = "backed-by-main"
	contains(r.T, "a resource for several apps", r.Must("rack", "resources", "create", "postgres", "--name", "main", "version=15", "cpu=20", "mem=128"), "running", "resource-main.main:5432")
	writeFile(r.T, filepath.Join(src, "slipway.yml"), `resources: {main: {type: postgres}}
services:
  web: {image: 'postgres:15', command: sleep 100000, deployment: {watch: 1}, resources: [main], scale: {cpu: 20, memory: 64}}
`)
	r.Must("apps", "create", app)
	r.Must("rack", "resources", "link", "main", "-a", app)
	r.Must("deploy", src, "-a", app)
	if got := r.Must("exec", "web", "-a", app, "--", "sh", "-c", `psql "$MAIN_URL" -qAtc "SELECT 'it is ' || current_database()"`); got != "it is app\n" {
		r.T.Errorf("a shared database says %q", got)
	}
	if out := r.Must("resources", "-a", app); !strings.Contains(out, "elsewhere") {
		r.T.Errorf("the rack runs a database for an app that has one:\n%s", out)
	}
	if said, code := r.Slipway("rack", "resources", "delete", "main", "--yes"); code == 0 || !strings.Contains(said, "is used by "+app) {
		r.T.Errorf("a shared database that is used: exit code %d\n%s", code, said)
	}
	r.Must("apps", "delete", app, "--yes")
	r.Must("rack", "resources", "delete", "main", "--yes")
}

// moves loads a dump into the database of another app.
func (r *rack) moves(src, dump string) {
	const other = "backed-too"
	r.Must("deploy", src, "-a", other)
	r.Must("exec", "web", "-a", other, "--", "sh", "-c", `psql "$DATABASE_URL" -qc "DROP TABLE visits"`)
	text := string(readFile(r.T, dump))
	if said, code := r.In(text[:len(text)*2/3]).Slipway("resources", "import", "database", "-a", other); code == 0 || !strings.Contains(said, "the dump is not whole") {
		r.T.Errorf("a dump that is cut off: exit code %d\n%s", code, said)
	}
	r.In(text).Must("resources", "import", "database", "-a", other)
	// Each dump has a word of its own that only its reader may say.
	own := regexp.MustCompile(`(?m)^\\(un)?restrict .*$`)
	if back := r.Must("resources", "export", "database", "-a", other); own.ReplaceAllString(back, "") != own.ReplaceAllString(text, "") {
		r.T.Errorf("a dump of %d bytes is one of %d after it was loaded", len(text), len(back))
	}
	r.Must("apps", "delete", other, "--yes")
}

// replacedAll waits until other processes run for the resources of an app.
func (r *rack) replacedAll(app string, stopped []string) {
	r.T.Helper()
	r.Await("resources that run", 20*time.Second, func() (string, bool) {
		out := r.Must("resources", "--json", "-a", app)
		still := slices.ContainsFunc(stopped, func(id string) bool { return strings.Contains(out, id) })
		return out, !still && strings.Count(out, `"running"`) == len(stopped)
	})
}

// convoxHasThem asks for resources as the CLI of Convox does.
func (r *rack) convoxHasThem(app string) {
	r.T.Helper()
	c := newConvox(r)
	if all := c.list("/apps/" + app + "/resources"); len(all) != 2 {
		r.T.Errorf("the app has the resources %v", all)
	}
	at := "/apps/" + app + "/resources/database"
	if one := c.get(at); one.Status != "running" || !strings.HasPrefix(one.URL, "postgres://app:") {
		r.T.Errorf("the database is %+v", one)
	}
	contains(r.T, "console", c.socket(at+"/console", "SELECT count(*) FROM visits;\n", "Tty", "false"), "1000")
	// As the CLI sends a pipe: with the size of the terminal that it prints to.
	piped := []string{"User-Agent", "convox.go/3.24.9", "Height", "24", "Width", "80"}
	if got := c.socket(at+"/console", "\\t\\a\nSELECT pg_sleep(1) \\gset\nSELECT count(*) FROM visits;\n", piped...); !strings.HasSuffix(got, "\n1000\n") || strings.Contains(got, exitMark) {
		r.T.Errorf("a pipe into the console gives %q", got)
	}
	if got := c.socket("/apps/"+app+"/resources/cache/console", "GET seen\n", piped...); got != "42\n" {
		r.T.Errorf("a pipe into the console of redis gives %q", got)
	}
	contains(r.T, "console with a terminal", c.socket(at+"/console", "SELECT count(*) + 1 FROM visits;\n", "Tty", "true", "Height", "24", "Width", "80"), "1001", exitMark+"0")
	cache, err := url.Parse(c.get("/apps/" + app + "/resources/cache").URL)
	if err != nil {
		r.T.Fatal(err)
	}
	if got := c.socket("/proxy/"+cache.Hostname()+"/"+cache.Port(), "PING\r\n"); !strings.HasPrefix(got, "-NOAUTH") {
		r.T.Errorf("redis answers %q through a proxy", got)
	}
	keys := c.call("GET", "/apps/"+app+"/resources/cache/data", nil)
	r.In("DEL seen\n").Must("resources", "console", "cache", "-a", app)
	if status, said := c.try("PUT", "/apps/"+app+"/resources/cache/data", "application/octet-stream", strings.NewReader(keys)); status != http.StatusOK {
		r.T.Errorf("an import into redis: %d %s", status, said)
	}
	contains(r.T, "redis after an import", r.In("GET seen\n").Must("resources", "console", "cache", "-a", app), "42")
	dump := c.call("GET", at+"/data", nil)
	contains(r.T, "export", dump, "CREATE TABLE public.visits", "database dump complete")
	if status, said := c.try("PUT", at+"/data", "application/octet-stream", strings.NewReader(dump)); status == http.StatusOK || !strings.Contains(said, "already exists") {
		r.T.Errorf("a dump of a table that is there: %d %s", status, said)
	}
}
