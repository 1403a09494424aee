package rack

import (
	"fmt"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// engine is a type of database, and how a service speaks to it.
type engine struct {
	kind, image, old, options string
	// program runs the statement in $q with the login of the environment. insert adds the number $n, and query lists all.
	program, create, insert, query, version string
}

var (
	postgresEngine = engine{
		kind: "postgres", image: "postgres", old: "15", options: "mem: 128", program: `psql "$DATABASE_URL" -qAtc "$q"`,
		create: "CREATE TABLE written (n text)", insert: "INSERT INTO written VALUES ('$n')", query: "SELECT n FROM written",
		version: "SHOW server_version",
	}
	mariadbEngine = engine{
		kind: "mariadb", image: "mariadb", old: "latest", options: "mem: 256",
		program: `MYSQL_PWD=$DATABASE_PASS $(command -v mariadb || echo mysql) -h $DATABASE_HOST -u $DATABASE_USER $DATABASE_NAME -NBe "$q"`,
		create:  postgresEngine.create, insert: postgresEngine.insert, query: postgresEngine.query, version: "SELECT @@version",
	}
	mysqlEngine = engine{
		kind: "mysql", image: "mysql", old: "8.4", options: "mem: 512", program: mariadbEngine.program,
		create: mariadbEngine.create, insert: mariadbEngine.insert, query: mariadbEngine.query, version: mariadbEngine.version,
	}
	redisEngine = engine{
		kind: "redis", image: "redis", old: "7", options: "mem: 64",
		program: `REDISCLI_AUTH=$DATABASE_PASS redis-cli -e -h $DATABASE_HOST $q`,
		create:  "SET created 1", insert: "RPUSH written $n", query: "LRANGE written 0 -1", version: "INFO server",
	}
)

// writers is an app whose copies write numbers, each with a new connection, and log whether these were acknowledged.
type writers struct {
	*rack
	engine
	app string
}

func (e engine) manifest(resource string, copies int) string {
	loop := fmt.Sprintf(`trap exit TERM; i=0; while sleep 0.2; do i=$((i + 1)); n=$PROCESS-$i; q="%s"; `+
		`if %s >/dev/null; then echo "acknowledged $n"; else echo "failed $n"; fi; done`, e.insert, e.program)
	return fmt.Sprintf(`environment: [TURN=0]
resources: {database: %s}
services:
  web:
    image: %s:%s
    command: [sh, -c, %q]
    deployment: {watch: 1}
    resources: [database]
    scale: {count: %d, cpu: 20, memory: 64}
    hooks: {before-promote: [sh, -c, %q]}
`, resource, e.image, e.old, loop, copies, fmt.Sprintf(`q="%s"; %s || true`, e.create, e.program))
}

func (w *writers) text(version string) string {
	return w.manifest(fmt.Sprintf("{type: %s, options: {version: '%s', cpu: 20, %s}}", w.kind, version, w.options), 1)
}

func (r *rack) writers(e engine, app string) *writers {
	w := &writers{rack: r, engine: e, app: app}
	r.mustDeployText(app, w.text(e.old))
	w.writes()
	return w
}

// try runs a statement in a copy, with other variables.
func (w *writers) try(statement string, env ...string) (string, int) {
	w.T.Helper()
	args := append([]string{"exec", "web", "-a", w.app, "--", "env", "q=" + statement}, env...)
	return w.Slipway(append(args, "sh", "-c", w.program)...)
}

func (w *writers) ask(statement string) (out string) {
	w.T.Helper()
	w.Await("answer to "+statement, time.Minute, func() (string, bool) { // its name is known a moment after it is ready
		var code int
		out, code = w.try(statement)
		return out, code == 0
	})
	return strings.TrimSpace(out)
}

// logged returns the numbers that copies have logged with a word.
func (w *writers) logged(word string) (numbers []string) {
	w.T.Helper()
	log := w.Must("logs", "-s", "web", "--no-follow", "--since", "0", "--previous", "-a", w.app)
	for _, m := range regexp.MustCompile(word+` (p\w+-\d+)`).FindAllStringSubmatch(log, -1) {
		numbers = append(numbers, m[1])
	}
	return numbers
}

// writes waits until the app has written more.
func (w *writers) writes() {
	w.T.Helper()
	before := len(w.logged("acknowledged"))
	w.Await("more writes", time.Minute, func() (string, bool) {
		n := len(w.logged("acknowledged"))
		return fmt.Sprint(n), n > before+2
	})
}

// lostNothing checks that the database runs a version, takes writes, and has each one that it has acknowledged.
func (w *writers) lostNothing(version string) {
	w.T.Helper()
	w.writes()
	acknowledged := w.logged("acknowledged")
	has := "\n" + w.ask(w.query) + "\n"
	for _, n := range acknowledged {
		if !strings.Contains(has, "\n"+n+"\n") {
			w.T.Fatalf("%s, of %d acknowledged writes, is lost", n, len(acknowledged))
		}
	}
	w.runs(version)
}

func (w *writers) runs(version string) {
	w.T.Helper()
	if got := w.ask(w.version); !regexp.MustCompile(`(?m)^(redis_version:)?` + version + `\.`).MatchString(got) {
		w.T.Fatalf("the server is not of version %s: %.200s", version, got)
	}
}

func (w *writers) refuses(words string, args ...string) {
	w.T.Helper()
	if said, code := w.Slipway(append(args, "-a", w.app)...); code == 0 || !strings.Contains(said, words) {
		w.T.Fatalf("%q: exit code %d, want an error with %q\n%s", args, code, words, said)
	}
}

func (w *writers) server() api.ProcessID { return w.copyOf(w.app, "resource-database").ID }

func (w *writers) volume() api.VolumeStatus {
	return document[[]api.VolumeStatus](w.rack, "volumes", "-a", w.app, "--json")[0]
}

// upgrades upgrades under writes, goes back, and forward again.
func (w *writers) upgrades(from, to string) {
	w.T.Helper()
	url := w.Must("resources", "url", "database", "-a", w.app)
	w.T.Log(w.Must("resources", "upgrade", "database", "--version", to, "--yes", "-a", w.app))
	w.lostNothing(strings.Split(to, ".")[0])
	if now := w.Must("resources", "url", "database", "-a", w.app); now != url {
		w.T.Error("the upgrade has changed the URL")
	}
	w.Must("volumes", "revert", "database", "--yes", "-a", w.app)
	w.runs(from)
	w.writes()
	w.Must("volumes", "revert", "database", "--yes", "-a", w.app)
	w.runs(strings.Split(to, ".")[0])
}

// TestUpgradeOfPostgres: an upgrade under writes loses none, and manifests and releases with the old version do not undo it.
func TestUpgradeOfPostgres(t *testing.T) {
	need.Long(t)
	r := start(t)
	r.BaseImages("postgres")
	r.CondaImage("postgres", "postgres", "18", nil, "postgresql")
	w := r.writers(postgresEngine, "upgraded")
	first := w.server()
	said, code := w.deployText(w.app, w.text("18"))
	if code == 0 || !strings.Contains(said, "slipway resources upgrade database --image postgres:18 -a upgraded") {
		t.Fatalf("a deployment with another major version: exit code %d\n%s", code, said)
	}
	upgrade := []string{"resources", "upgrade", "database", "--yes", "--version"}
	w.refuses("14 is older", append(upgrade, "14")...)
	w.refuses("runs postgres:15 already", append(upgrade, "15")...)
	w.refuses("not the tag of an image", append(upgrade, "18 or so")...)
	w.refuses("cannot be fetched", "resources", "upgrade", "database", "--yes", "--image", api.RackHost+"/library/postgres:99")
	w.ask("CREATE EXTENSION adminpack") // version 17 has removed it
	w.refuses("lacks the extension adminpack in database app", append(upgrade, "18")...)
	if w.server() != first || len(w.logged("failed")) > 0 {
		t.Fatalf("upgrades that were refused have disturbed the database: %q failed", w.logged("failed"))
	}
	w.ask("DROP EXTENSION adminpack; CREATE EXTENSION citext; CREATE ROLE reader; GRANT SELECT ON written TO reader")
	w.ask("CREATE DATABASE queue")
	w.upgrades("15", "18")
	if got := w.ask("SELECT has_table_privilege('reader', 'written', 'SELECT'), 'a'::citext = 'A', count(*) FROM pg_database WHERE datname = 'queue'"); got != "t|t|1" {
		t.Errorf("grant, extension and second database: %s", got)
	}

	upgraded := w.server()
	said, code = w.deployText(w.app, w.text("15"))
	if code != 0 || !strings.Contains(said, "keeps running postgres:18") {
		t.Errorf("a deployment with the old version: exit code %d\n%s", code, said)
	}
	w.mustDeployText(w.app, w.text("18"))
	w.Must("releases", "rollback", "v1", "-a", w.app)
	if w.server() != upgraded {
		t.Error("deployments and a rollback have restarted the database")
	}
	w.info(w.app, "database", "postgres:18")
	contains(t, "a backup", w.Must("resources", "backup", "database", "-a", w.app), "proved")
	w.mustDeployText(w.app, w.text("18"))
	w.Must("volumes", "revert", "database", "--yes", "-a", w.app)
	w.runs("15")
	w.Must("apps", "delete", w.app, "--yes")
}

// TestUpgradeThatFails: whatever fails during the pause, the old version continues by itself, with all writes.
func TestUpgradeThatFails(t *testing.T) {
	need.Long(t)
	r := start(t)
	r.BaseImages("postgres")
	r.CondaImage("postgres", "postgres", "18", nil, "postgresql")
	w := r.writers(postgresEngine, "not-upgraded")
	// The new version takes the schema, but sleeps when it loads the row.
	w.ask("CREATE TABLE slow (n int CHECK (current_setting('server_version') < '16' OR pg_sleep(600) IS NULL)); INSERT INTO slow VALUES (1)")
	for what, fault := range map[string]func(v *api.VolumeStatus){
		"the leader": func(*api.VolumeStatus) { r.node.Kill(); r.Launch() },
		"the new server": func(v *api.VolumeStatus) {
			w.refuses("is being copied", "exec", "resource-database", "-a", w.app, "--", "true")
			contains(t, "resources", w.Must("resources", "-a", w.app), "upgrading")
			w.Must("ps", "stop", string(v.Restore.Process), "-a", w.app)
		},
	} {
		_, interrupt := w.background("resources", "upgrade", "database", "--version", "18", "--yes", "-a", w.app)
		var v api.VolumeStatus
		w.Await("pause", 2*time.Minute, func() (string, bool) {
			v = w.volume()
			out, _ := w.Slipway("ps", "-a", w.app)
			return out, v.Isolated() && len(w.logged("failed")) > 0 && strings.Count(out, "resource-database") == 2 &&
				time.Since(v.Restore.Upgrade.Paused) > 5*time.Second
		})
		interrupt(syscall.SIGKILL)
		if said, code := w.try("SELECT 1"); code == 0 {
			t.Errorf("a client connects during the pause: %s", said)
		}
		fault(&v)
		w.lostNothing("15")
		if last := w.volume().Restore; last.Status != api.RestoreFailed {
			t.Errorf("after the loss of %s, the upgrade is %s", what, last.Status)
		}
	}
	w.ask("DROP TABLE slow; CREATE TABLE picky (n int CHECK (current_setting('server_version') < '16')); INSERT INTO picky VALUES (1)")
	w.refuses("picky", "resources", "upgrade", "database", "--version", "18", "--yes")
	w.lostNothing("15")
	w.Must("apps", "delete", w.app, "--yes")
}

// deafEntry starts a Postgres without telling it to listen on the network.
const deafEntry = `#!/bin/sh
set -e
test "$1" = postgres || exec "$@"
if [ "$(id -u)" = 0 ]; then
	chown -R postgres "$PGDATA" && chmod 700 "$PGDATA"
	exec su -s /bin/sh -c 'exec "$0" "$@"' -- postgres "$0" "$@"
fi
if [ ! -s "$PGDATA/PG_VERSION" ]; then
	initdb --username="$POSTGRES_USER"
	echo "CREATE DATABASE $POSTGRES_DB" | postgres --single postgres
fi
exec "$@"
`

// TestUpgradeThatNoClientReaches: the new image listens only inside its container, as the build of conda-forge does by
// itself. So the upgrade is not done, and goes back.
func TestUpgradeThatNoClientReaches(t *testing.T) {
	need.Long(t)
	r := start(t)
	r.BaseImages("postgres")
	r.CondaImage("postgres", "postgres", "18", map[string]string{"usr/local/bin/docker-entrypoint.sh": deafEntry},
		"postgresql")
	w := r.writers(postgresEngine, "unreached")
	w.refuses("listens only inside its container", "resources", "upgrade", "database", "--version", "18", "--yes")
	w.lostNothing("15")
	if events := w.Must("events", "--last", "100", "-a", w.app); strings.Contains(events, "upgrade.done") {
		t.Errorf("it was called done:\n%s", events)
	}
	w.Must("apps", "delete", w.app, "--yes")
}

// TestUpgradeOfRedis also changes the password, which the upgrade and the way back must keep.
func TestUpgradeOfRedis(t *testing.T) {
	need.Long(t)
	r := start(t)
	r.BaseImages("redis")
	r.CondaImage("redis", "redis", "8", nil, "redis-server")
	w := r.writers(redisEngine, "upgraded-redis")
	old := w.changesPassword()
	w.upgrades("7", "8")
	w.isLockedOut(old)
	w.Must("apps", "delete", w.app, "--yes")
}

// TestUpgradeOfMySQL is TestUpgradeOfRedis for MySQL.
func TestUpgradeOfMySQL(t *testing.T) {
	need.Long(t)
	r := start(t)
	for _, version := range []string{"8.4", "9"} {
		r.MySQLImage(version)
	}
	w := r.writers(mysqlEngine, "upgraded-mysql")
	old := w.changesPassword()
	w.upgrades("8", "9")
	w.isLockedOut(old)
	w.Must("apps", "delete", w.app, "--yes")
}

// TestAKilledBackend: the database runs on, and the rack says what happened.
func TestAKilledBackend(t *testing.T) {
	need.Long(t)
	r := start(t)
	r.BaseImages("postgres")
	w := r.writers(postgresEngine, "killed-backend")
	server := w.server()
	if said, code := w.try("SELECT length(repeat('x', 900000000))"); code == 0 {
		t.Fatalf("900 MB fit into 128: %s", said)
	}
	w.info(w.app, "database", api.PartKilled, "raise the option mem")
	contains(t, "events", w.Must("events", "--last", "20", "-a", w.app), "service.oom")
	if w.server() != server {
		t.Error("the database was replaced")
	}
	w.Must("apps", "delete", w.app, "--yes")
}
