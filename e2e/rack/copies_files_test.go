package rack

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/bench"
	"slipway/e2e/need"
)

var restoredMB = flag.Int("restored-mb", 1024, "the size of the database of TestBenchClone")

// systemID is the same in a copy of the files of a server, and another one after a dump.
const systemID = "SELECT system_identifier FROM pg_control_system()"

// fill gives the database a table of some size. A row takes 1 kB, of which half can be compressed.
func (a withArchive) fill(mb int) {
	a.sql("database", fmt.Sprintf(`CREATE TABLE lines AS SELECT i, (SELECT string_agg(md5(i || '.' || j), '')
		FROM generate_series(1, 30) j) AS text FROM generate_series(1, %d * 1024) i; CHECKPOINT`, mb))
}

// cloned returns a clone with the data.
func (a withArchive) cloned(name string) withArchive {
	a.Must("apps", "clone", a.app, "--name", name, "--with-data")
	return withArchive{rack: a.rack, app: name}
}

// TestLargeDatabasesAreCopiedAsFiles: a clone and a rehearsal get all rows, their own password, and no way to the
// original. A database that has more than its WAL is dumped.
func TestLargeDatabasesAreCopiedAsFiles(t *testing.T) {
	need.Long(t)
	t.Parallel()
	a := start(t).archived("large", migrated)
	a.fill(64)
	a.sql("database", "CREATE TABLE orders AS SELECT 1 AS n")
	id := a.sql("database", systemID)

	clone := a.cloned("files")
	clone.sql("database", "INSERT INTO orders VALUES (2)")
	clone.has("database", "1 2")
	if got := clone.sql("database", systemID); got != id {
		t.Errorf("the clone is server %s, and no copy of %s", got, id)
	}
	clone.awaitWindows(1)
	if left := a.Must("apps", "backups", "large"); strings.Contains(left, "files") {
		t.Errorf("the backup for the clone stays:\n%s", left)
	}

	a.Must("env", "set", "-a", a.app, fmt.Sprintf("MIGRATION=INSERT INTO orders SELECT 3 / (n = 1 AND (%s) = %s)::int FROM orders",
		systemID, id))
	// The hook divides by zero, unless it runs on the files.
	contains(t, "the rehearsal", a.Must("promote", "--rehearse", "-a", a.app), "Rehearsal: passed")
	a.has("database", "1 3")

	a.Must("env", "set", "MIGRATION=SELECT 1", "--promote", "-a", a.app)
	a.sql("database", "ALTER TABLE orders SET UNLOGGED")
	a.cloned("rows").has("database", "1 3")
}

// TestBenchClone measures copies and a restore of a large Postgres. The rows go to the file in SLIPWAY_BENCH_CLONE.
func TestBenchClone(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_CLONE")
	a := start(t).archived("large", strings.Replace(migrated, "mem: 128", "mem: 1024", 1))
	a.fill(*restoredMB)
	a.Must("resources", "backup", "database", "--base", "-a", a.app)
	floors := []time.Duration{a.baseBackup(), a.baseBackup(), a.baseBackup()}
	point := api.FormatMoment(time.Now())

	a.Must("env", "set", "MIGRATION=SELECT 2", "-a", a.app)
	a.Must("promote", "--rehearse", "-a", a.app)
	d, err := a.Deployment(t.Context(), api.AppName(a.app), "")
	if err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	clone := a.cloned("copy")
	took := time.Since(began)
	if got := clone.sql("database", "SELECT count(*) / 1024 FROM lines"); got != fmt.Sprint(*restoredMB) {
		t.Errorf("the clone has %s MB", got)
	}
	floor := bench.Median(floors).Seconds()
	rows.Add("clone_with_data", took.Seconds(), "s", "pg_basebackup", floor,
		fmt.Sprintf("%d MB, by CLI until the clone is live, with its hook; once", *restoredMB))
	rows.Add("rehearsal_copy", d.Rehearsal.Copies[0].Took.Seconds(), "s", "pg_basebackup", floor,
		"until the copy accepts connections; once")

	a.Must("apps", "delete", clone.app, "--yes") // its base backup would slow the restore
	began = time.Now()
	a.restore("--at", point)
	rows.Add("restore_to_a_point", time.Since(began).Seconds(), "s", "pg_basebackup", floor,
		"by CLI until the database accepts connections; once; limit 2 times")
}

// baseBackup returns how long pg_basebackup takes inside the container of the database.
func (a withArchive) baseBackup() time.Duration {
	run := func(line string) { a.Must("exec", "resource-database", "-a", a.app, "--", "sh", "-c", line) }
	defer run(`rm -r "$PGDATA/pgsql_tmp_floor"`)
	began := time.Now()
	run(`pg_basebackup -h 127.0.0.1 -U app --checkpoint=fast -D "$PGDATA/pgsql_tmp_floor"`) // base backups skip this name
	return time.Since(began)
}
