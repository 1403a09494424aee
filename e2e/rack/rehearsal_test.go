package rack

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// migrating is an app whose health check reads the column name, and whose hook runs a script.
const migrating = `environment: [MIGRATION]
resources:
  database: %[1]s
  cache: {type: redis, options: {version: 7, cpu: 20, mem: 32}}
services:
  web:
    image: %[2]s
    command: [sh, -c, 'mkdir -p /www && eval "$SQL" && sql "SELECT name FROM people" >/www/check || rm /www/check; exec httpd -f -p 3000 -h /www']
    environment:
      - 'SQL=sql() { %[3]s "$1"; }'
    port: 3000
    health: {path: /check, grace: 1, interval: 1}
    termination: {grace: 1}
    resources: [database, cache]
    volumes: [uploads:/uploads]
    scale: {cpu: 20, memory: 64}
    hooks:
      before-promote: [sh, -ec, 'eval "$SQL"; eval "$MIGRATION"']
`

// migrator is an app whose migrations are rehearsed.
type migrator struct {
	*rack
	app, src, manifest string
}

// TestRehearsals runs migrations on copies of real databases, and looks at the real ones afterwards.
func TestRehearsals(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t)
	t.Run("postgres", func(t *testing.T) {
		r.on(t).BaseImages("postgres", "redis")
		m := newMigrator(r.on(t), "pg", "{type: postgres, options: {version: 15, cpu: 20, mem: 128}}", "postgres:15",
			`psql "$DATABASE_URL" -v ON_ERROR_STOP=1 -qAtc`)
		m.failsOnRealRows()
		m.holdsALockAndBreaksTheOld("BEGIN; ALTER TABLE people DROP COLUMN name; SELECT pg_sleep(2); COMMIT",
			api.Lock{Table: "people", Mode: "AccessExclusiveLock", Blocks: "reads and writes"})
	})
	t.Run("mariadb", func(t *testing.T) {
		r.on(t).BaseImages("mariadb", "redis")
		m := newMigrator(r.on(t), "maria", "{type: mariadb, image: mariadb, options: {cpu: 20, mem: 256}}", "mariadb",
			`mariadb -h "$DATABASE_HOST" -u "$DATABASE_USER" -p"$DATABASE_PASS" "$DATABASE_NAME" -Ne`)
		m.failsOnRealRows()
		m.holdsALockAndBreaksTheOld("LOCK TABLES people WRITE; ALTER TABLE people DROP COLUMN name; DO SLEEP(2)",
			api.Lock{Table: "app.people", Mode: "SHARED_NO_READ_WRITE", Blocks: "reads and writes"})
	})
	t.Run("guards", func(t *testing.T) {
		r.on(t).BaseImages("postgres", "redis")
		m := newMigrator(r.on(t), "guarded", "{type: postgres, options: {version: 15, cpu: 20, mem: 128}}", "postgres:15",
			`psql "$DATABASE_URL" -v ON_ERROR_STOP=1 -qAtc`)
		m.reachesNothingReal()
		m.isInterrupted()
		m.isAskedForByTheManifest()
	})
}

// newMigrator deploys the app. Its first migration passes a rehearsal on an empty database. Then it gets rows.
func newMigrator(r *rack, app, database, image, client string) *migrator {
	m := &migrator{rack: r, app: app, src: r.T.TempDir(), manifest: fmt.Sprintf(migrating, database, image, client)}
	writeFile(r.T, filepath.Join(m.src, "slipway.yml"), m.manifest)
	r.Must("apps", "create", app)
	m.next(`sql "CREATE TABLE people (id int, name varchar(20)); CREATE UNIQUE INDEX probe ON people (id); ` +
		`DROP TABLE people; CREATE TABLE people (id int, name varchar(20))"`)
	contains(r.T, "the first deployment", r.Must("deploy", m.src, "--rehearse", "-a", app), "Rehearsal: passed",
		"database: it has no data, so its copy was empty", "rollback: unknown")
	m.sql("INSERT INTO people VALUES (1, 'ann'), (1, 'bob')")
	m.In("SET seen 42\n").Must("resources", "console", "cache", "-a", app)
	return m
}

// next makes a release with a migration.
func (m *migrator) next(script string) { m.Must("env", "set", "MIGRATION="+script, "-a", m.app) }

func (m *migrator) sql(query string) string {
	m.T.Helper()
	return strings.TrimSpace(m.Must("exec", "web", "-a", m.app, "--", "sh", "-c", `eval "$SQL"; sql "$0"`, query))
}

func (m *migrator) deployment() (d api.Deployment) {
	m.T.Helper()
	d, err := m.Deployment(m.T.Context(), api.AppName(m.app), "")
	if err != nil {
		m.T.Fatal(err)
	}
	return d
}

// fails promotes the newest release, whose rehearsal must fail and leave nothing behind.
func (m *migrator) fails(texts ...string) {
	m.T.Helper()
	before := ids(m.live(m.app))
	out, code := m.Slipway("promote", "--rehearse", "-a", m.app)
	if code != 10 {
		m.T.Fatalf("exit code %d\n%s", code, out)
	}
	m.T.Log(out)
	contains(m.T, "a failed rehearsal", out, append(texts, "Rehearsal: failed", "the real data is unchanged")...)
	m.runsOnly(before)
}

func (m *migrator) runsOnly(processes string) {
	m.T.Helper()
	m.Await("end of the processes of the rehearsal", 20*time.Second, func() (string, bool) {
		now := ids(m.live(m.app))
		return now + "\nbefore:\n" + processes, now == processes
	})
}

func (m *migrator) failsOnRealRows() {
	m.next(`sql "INSERT INTO people VALUES (2, 'eve')"; sql "CREATE UNIQUE INDEX one ON people (id)"`)
	m.fails("before-promote failed in the rehearsal", "uplicate")
	if n := m.sql("SELECT count(*) FROM people"); n != "2" {
		m.T.Errorf("the real table has %s rows", n)
	}
}

func (m *migrator) holdsALockAndBreaksTheOld(migration string, want api.Lock) {
	m.manifest = strings.Replace(m.manifest, "SELECT name FROM", "SELECT id FROM", 1)
	writeFile(m.T, filepath.Join(m.src, "slipway.yml"), m.manifest)
	m.next(`sql "` + migration + `"`)
	out, code := m.Slipway("deploy", m.src, "--rehearse", "-a", m.app)
	if code != 3 {
		m.T.Fatalf("without consent: exit code %d\n%s", code, out)
	}
	contains(m.T, "the refusal", out, "rollback: NOT SAFE", "--yes", "the real data is unchanged")
	m.sql("SELECT name FROM people") // it fails if the column has been renamed
	if out, code = m.Slipway("promote", "-a", m.app); code != 3 {
		m.T.Fatalf("without a second rehearsal: exit code %d\n%s", code, out)
	}
	out = m.Must("promote", "--rehearse", "--yes", "-a", m.app)
	m.T.Log(out)
	contains(m.T, "the deployment", out, "old web on the new schema: unhealthy", "rollback: NOT SAFE")
	contains(m.T, "the receipt", m.Must("why", string(m.deployment().ID), "-a", m.app), want.Mode+" on "+want.Table)
	got := m.deployment().Receipt.Rehearsal
	if len(got.Copies) != 2 || len(got.Copies[1].Locks) == 0 {
		text, _ := json.Marshal(got)
		m.T.Fatalf("the receipt has %s", text)
	}
	lock := got.Copies[1].Locks[0]
	if want.Held = lock.Held; lock != want || lock.Held < time.Second || lock.Held > got.Took {
		m.T.Errorf("the longest lock of %s is %+v", got.Took, lock)
	}
}

// reachesNothingReal has a hook that writes wherever it can, and fails at its end.
func (m *migrator) reachesNothingReal() {
	m.next(`test "$SLIPWAY_REHEARSAL" = true
		sql "DELETE FROM people"
		printf 'AUTH %s\r\nGET seen\r\nSET seen 43\r\nQUIT\r\n' "$CACHE_PASS" | nc "$CACHE_HOST" 6379 | grep 42 && echo cache copied
		touch /uploads/new || echo volume refused
		name=resource; PGPASSWORD=$DATABASE_PASS psql -h $name-database -U app -c "DELETE FROM people" || echo name refused
		exit 3`)
	m.fails("cache copied", "volume refused", "password authentication failed", "name refused", "exited with code 3")
	if n := m.sql("SELECT count(*) FROM people"); n != "2" {
		m.T.Errorf("the real table has %s rows", n)
	}
	contains(m.T, "the real cache", m.In("GET seen\n").Must("resources", "console", "cache", "-a", m.app), "42")
	m.next("echo postgres://app:secret@db.example/app")
	m.fails("the variable MIGRATION has the URL of a database that the rack does not run")
}

// isInterrupted has a hook that does not end, while the server is killed and the deployment is cancelled.
func (m *migrator) isInterrupted() {
	before := ids(m.live(m.app))
	m.next("exec sleep 1000")
	m.Must("promote", "--rehearse", "--wait=false", "-a", m.app)
	hookRuns := func(attempt int) {
		m.Await("hook of the rehearsal", time.Minute, func() (string, bool) {
			d := m.deployment()
			if d.Status != api.DeployRunning {
				m.T.Fatal(d.Cause)
			}
			r := d.Rehearsal
			return fmt.Sprintf("%+v", r), r.Attempt == attempt && strings.HasPrefix(r.Doing, "runs before-promote")
		})
	}
	hookRuns(1)
	m.node.Kill()
	m.Launch()
	hookRuns(2)
	m.Must("apps", "cancel", m.app)
	m.runsOnly(before)
	if d := m.deployment(); d.Rehearsal.Status != api.RehearsalStopped {
		m.T.Errorf("the rehearsal of a cancelled deployment is %+v", d.Rehearsal)
	}
}

func (m *migrator) isAskedForByTheManifest() {
	writeFile(m.T, filepath.Join(m.src, "slipway.yml"), m.manifest+"      rehearse: true\n")
	m.next(`sql "INSERT INTO people VALUES (3, 'eve')"`)
	out := m.Must("deploy", m.src, "-a", m.app)
	m.T.Log(out)
	contains(m.T, "the deployment", out, "old web on the new schema: healthy: it passes GET /check", "rollback: safe")
	if n := m.sql("SELECT count(*) FROM people"); n != "3" {
		m.T.Errorf("the real table has %s rows", n)
	}
}
