package rack

import (
	"path/filepath"
	"strings"
	"testing"

	"slipway/e2e/need"
)

// cloneHasTheData: a copy of an app starts with the data of its databases, and then has its own.
func cloneHasTheData(t *testing.T, r *rack) {
	r.BaseImages("postgres", "redis")
	src := t.TempDir()
	writeFile(t, filepath.Join(src, "slipway.yml"), backed)
	r.Must("deploy", src, "-a", "origin")
	rows := func(app, change string) string {
		return strings.TrimSpace(r.Must("exec", "web", "-a", app, "--", "sh", "-c",
			`psql "$DATABASE_URL" -qAtc "`+change+`SELECT count(*) FROM visits"`))
	}
	rows("origin", "INSERT INTO visits SELECT now() FROM generate_series(1, 1000); ")
	cache := func(app, command string) string {
		return r.In(command+"\n").Must("resources", "console", "cache", "-a", app)
	}
	cache("origin", "SET seen 42")
	contains(t, "the copy", r.Must("apps", "clone", "origin", "--name", "origin-pr-12", "--expires", "3d", "--with-data"),
		"Copying the data... OK, cache, database")
	if n := rows("origin-pr-12", "INSERT INTO visits VALUES (now()); "); n != "1001" {
		t.Errorf("the copy has %s rows", n)
	}
	if n := rows("origin", ""); n != "1000" {
		t.Errorf("the origin has %s rows", n)
	}
	contains(t, "the cache of the copy", cache("origin-pr-12", "INCR seen"), "43")
	contains(t, "the cache of the origin", cache("origin", "GET seen"), "42")
}

// TestMySQLAndRedisAreCopied: both types of MySQL take each other's data, with views and procedures. A cache takes the
// data of another one if it has none, and then is on its own.
func TestMySQLAndRedisAreCopied(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t)
	r.BaseImages("mariadb", "redis")
	src := t.TempDir()
	writeFile(t, filepath.Join(src, "slipway.yml"), `resources:
  database: {type: mysql, image: mariadb, options: {cpu: 20, mem: 256}}
  newer: {type: mariadb, image: mariadb, options: {cpu: 20, mem: 256}}
  cache: {type: redis, options: {version: 7, cpu: 20, mem: 32}}
  faster: {type: redis, options: {version: 7, cpu: 20, mem: 32}}
services:
  web: {image: mariadb, command: sleep 100000, deployment: {watch: 1}, resources: [database, newer, cache, faster], scale: {cpu: 20, memory: 64}}
`)
	r.Must("deploy", src, "-a", "shop")
	sql := func(app, database, query string) string {
		t.Helper()
		return strings.TrimSpace(r.Must("exec", "web", "-a", app, "--", "sh", "-c", strings.ReplaceAll(
			`mariadb -h "$DB_HOST" -u "$DB_USER" -p"$DB_PASS" "$DB_NAME" -Ne "`+query+`"`, "$DB", "$"+database)))
	}
	const everything = "SELECT page FROM visits; SELECT * FROM pages; CALL seven()"
	const has = "über uns\n1\n7"
	sql("shop", "DATABASE", `CREATE TABLE visits (page VARCHAR(20)); INSERT INTO visits VALUES ('über uns');
		CREATE VIEW pages AS SELECT count(*) FROM visits; CREATE PROCEDURE seven() SELECT 7`)
	r.Must("resources", "copy", "database", "newer", "-a", "shop")
	if got := sql("shop", "NEWER", everything); got != has {
		t.Errorf("the other database has %q", got)
	}

	redis := func(name, command string) string {
		t.Helper()
		return r.In(command+"\n").Must("resources", "console", name, "-a", "shop")
	}
	redis("cache", "SET seen 42")
	redis("faster", "SET own 1")
	if said, code := r.Slipway("resources", "copy", "cache", "faster", "-a", "shop"); code == 0 || !strings.Contains(said, "it has data already") {
		t.Errorf("a copy to a cache with data: exit code %d\n%s", code, said)
	}
	contains(t, "a cache that refused a copy", redis("faster", "GET own"), "1")
	redis("faster", "FLUSHALL")
	r.Must("resources", "copy", "cache", "faster", "-a", "shop")
	contains(t, "a cache after the copy", redis("faster", "INCR seen"), "43")
	contains(t, "the first cache", redis("cache", "GET seen"), "42")

	r.Must("apps", "clone", "shop", "--name", "other", "--with-data")
	if got := sql("other", "DATABASE", everything); got != has {
		t.Errorf("the database of a copy has %q", got)
	}
}

// databaseMovesToAnother: the services find the data in another database under the old name. A copy that fails
// changes nothing there.
func databaseMovesToAnother(t *testing.T, r *rack) {
	r.BaseImages("postgres")
	src := t.TempDir()
	deploy := func(links string) {
		t.Helper()
		writeFile(t, filepath.Join(src, "slipway.yml"), `resources:
  database: {type: postgres, options: {version: 15, cpu: 20, mem: 128}}
  newer: {type: postgres, options: {version: 15, cpu: 20, mem: 128}}
services:
  web: {image: 'postgres:15', command: sleep 100000, deployment: {watch: 1}, resources: [`+links+`], scale: {cpu: 20, memory: 64}}
`)
		r.Must("deploy", src, "-a", "mover")
	}
	sql := func(query string) string {
		t.Helper()
		return strings.TrimSpace(r.Must("exec", "web", "-a", "mover", "--", "sh", "-c", `psql "$DATABASE_URL" -qAtc "`+query+`"`))
	}
	deploy("database")
	sql("CREATE TABLE visits AS SELECT generate_series(1, 300000) AS id")
	contains(t, "the copy", r.Must("resources", "copy", "database", "newer", "-a", "mover"),
		"Copying database to newer... OK, ", ` MiB in `, `write "newer:DATABASE_URL" under resources`)
	deploy("'newer:DATABASE_URL'")
	if n := sql("DELETE FROM visits WHERE id > 10; SELECT count(*) FROM visits"); n != "10" {
		t.Errorf("the other database has %s rows", n)
	}

	if said, code := r.Slipway("resources", "copy", "database", "newer", "-a", "mover"); code != 1 || !strings.Contains(said, "already exists") {
		t.Errorf("a copy to a database with data: exit code %d\n%s", code, said)
	}
	if n := sql("SELECT count(*) FROM visits"); n != "10" {
		t.Errorf("after a copy that failed, the other database has %s rows", n)
	}
	deploy("database")
	if n := sql("SELECT count(*) FROM visits"); n != "300000" {
		t.Errorf("the first database has %s rows", n)
	}
}
