package rack

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// migrated is an app whose hook runs the statement in MIGRATION.
const migrated = `environment: [MIGRATION=SELECT 1]
resources:
  database: {type: postgres, options: {version: 15, cpu: 20, mem: 128}}
services:
  web:
    image: postgres:15
    command: sleep 100000
    resources: [database]
    scale: {count: 0, cpu: 20, memory: 64}
    hooks:
      before-promote: sh -c 'psql "$DATABASE_URL" -qc "$MIGRATION"'
`

// withArchive is an app with Postgres.
type withArchive struct {
	*rack
	app, src string
}

// archived deploys a manifest, and waits until its database can be restored.
func (r *rack) archived(app, manifest string) withArchive {
	r.T.Helper()
	r.BaseImages("postgres")
	a := withArchive{r, app, r.T.TempDir()}
	a.deploy(manifest)
	a.awaitWindows(1)
	return a
}

func (a withArchive) deploy(manifest string) {
	a.T.Helper()
	writeFile(a.T, filepath.Join(a.src, "slipway.yml"), manifest)
	a.Must("deploy", a.src, "-a", a.app)
}

func (a withArchive) archive() api.Archive {
	a.T.Helper()
	if a.usesAReleasedCLI() { // the current client refuses the racks of most releases
		info := struct{ Archive api.Archive }{}
		if err := json.Unmarshal([]byte(a.Must("resources", "info", "database", "-a", a.app, "--json")), &info); err != nil {
			a.T.Fatal(err)
		}
		return info.Archive
	}
	got, err := a.Client.Archive(a.T.Context(), api.AppName(a.app), "database")
	if err != nil {
		a.T.Fatal(err)
	}
	return got
}

func (a withArchive) awaitWindows(n int) {
	a.T.Helper()
	a.Await("the window of the database", 2*time.Minute, func() (string, bool) {
		got := a.archive()
		text, _ := json.Marshal(got) // it is only shown
		return string(text), len(got.Windows) == n
	})
}

// sql runs statements as an app does: over the network, where Postgres asks for the password.
func (a withArchive) sql(resource, text string) string {
	a.T.Helper()
	return strings.TrimSpace(a.In(text).Must("exec", "resource-"+resource, "-a", a.app, "--", "sh", "-c",
		`PGPASSWORD=$POSTGRES_PASSWORD psql -XqAt -v ON_ERROR_STOP=1 -h resource-`+resource+` -U app app`))
}

func (a withArchive) has(resource, rows string) {
	a.T.Helper()
	if got := a.sql(resource, "SELECT string_agg(n::text, ' ' ORDER BY n) FROM orders"); got != rows {
		a.T.Errorf("%s has the rows %q, want %q", resource, got, rows)
	}
}

func (a withArchive) restore(args ...string) string {
	a.T.Helper()
	return a.Must(append([]string{"resources", "restore", "database", "--yes", "-a", a.app}, args...)...)
}

func (a withArchive) refuses(flag, value string, words ...string) {
	a.T.Helper()
	out, code := a.Slipway("resources", "restore", "database", "--yes", "-a", a.app, flag, value)
	if contains(a.T, "the refusal of "+value, out, words...); code == 0 {
		a.T.Errorf("%s was restored", value)
	}
}

func TestADroppedTableIsBackFromOneSecondBefore(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	a := start(t).archived("dropped", migrated)
	a.sql("database", "CREATE TABLE orders (n int); INSERT INTO orders VALUES (1), (2)")
	said := a.sql("database", "INSERT INTO orders VALUES (3); SELECT FROM pg_sleep(1.1); DROP TABLE orders;"+
		"SELECT now() - interval '1 second'")
	a.refuses("--at", "2001-01-01 00:00", "2001-01-01 00:00:00 UTC is before its window", "slipway resources info database")
	a.refuses("--at", "2999-01-01 00:00", "is in the future")
	contains(t, "the restore", a.restore("--at", said), "the state of "+said[:len("2006-01-02 15:04:05")]+" UTC")
	a.has("database", "1 2 3")

	a.awaitWindows(2)
	contains(t, "the information", a.Must("resources", "info", "database", "-a", a.app), "Window", "Gap", "Base backup",
		"Archive size")
	a.refuses("--at", api.FormatMoment(a.archive().Windows[1].From.Add(-10*time.Millisecond)), "is in a gap")
}

func TestAMigrationIsUndone(t *testing.T) {
	need.Long(t)
	t.Parallel()
	both := strings.Replace(migrated, "resources:\n", "resources:\n  copy: {type: postgres, options: {version: 15, cpu: 20, mem: 128}}\n", 1)
	a := start(t).archived("undone", both)
	a.sql("database", "CREATE TABLE orders (n int); INSERT INTO orders VALUES (1), (2)")
	a.Must("env", "set", "MIGRATION=DELETE FROM orders WHERE n = 1", "--promote", "-a", a.app)
	a.sql("database", "INSERT INTO orders VALUES (3)")
	marks := a.archive().Marks
	if len(marks) == 0 {
		t.Fatal("there is no restore point")
	}
	release := string(marks[len(marks)-1].Release)
	a.refuses("--before-release", "v99", `release "v99" not found`)
	a.restore("--before-release", release, "--to", "copy")
	a.has("copy", "1 2")
	a.has("database", "2 3")
	contains(t, "a base backup", a.Must("resources", "backup", "database", "--base", "-a", a.app), ", proved")
	contains(t, "a dump", a.Must("resources", "backup", "database", "-a", a.app), "OK")
	if b := a.backups(a.app)[0]; b.Message != "" {
		t.Errorf("the dump says: %s", b.Message)
	}

	// Each restore and revert begins a history, and those before stay.
	a.restore("--before-release", release)
	a.awaitWindows(2)
	a.sql("database", "INSERT INTO orders VALUES (4)")
	second := api.FormatMoment(time.Now())
	a.Must("volumes", "revert", "database", "--yes", "-a", a.app)
	a.awaitWindows(3)
	a.restore("--at", second, "--to", "copy")
	a.has("copy", "1 2 4")
	a.restore("--latest", "--to", "copy")
	a.has("copy", "2 3")

	// A restart continues the history. Turning it off restarts nothing, and drops the slot.
	stopped := string(a.copyOf(a.app, "resource-database").ID)
	a.Must("ps", "stop", stopped, "-a", a.app)
	a.Await("the database to run again", time.Minute, func() (string, bool) {
		out := a.Must("resources", "--json", "-a", a.app)
		return out, !strings.Contains(out, stopped) && strings.Count(out, `"running"`) == 2
	})
	a.sql("database", "INSERT INTO orders VALUES (5)")
	written := time.Now()
	a.Await("the last row in the window", time.Minute, func() (string, bool) {
		got := a.archive()
		return "", len(got.Windows) == 3 && got.Latest().After(written)
	})
	before := a.copyOf(a.app, "resource-database").ID
	a.deploy(strings.ReplaceAll(both, "mem: 128}", "mem: 128, history: 0}"))
	a.Await("the slot to go", time.Minute, func() (string, bool) {
		n := a.sql("database", "SELECT count(*) FROM pg_replication_slots")
		return n, n == "0"
	})
	if a.copyOf(a.app, "resource-database").ID != before {
		t.Error("the option history has restarted the database")
	}
	contains(t, "the information", a.Must("resources", "info", "database", "-a", a.app), "off: the manifest turns it off")
	a.Must("status", "-a", a.app)
}
