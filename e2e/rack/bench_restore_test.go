package rack

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/bench"
)

// TestBenchRestore measures a restore and an import of 40 MB beside psql, which loads the same dump into an empty
// database of the same server. The rows go to the file in SLIPWAY_BENCH_RESTORE.
func TestBenchRestore(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_RESTORE")
	r := start(t)
	r.BaseImages("postgres")
	const app, rounds = "restored", 3
	r.database(app)
	r.In(`CREATE TABLE orders AS SELECT i AS id, i % 5000 AS customer, md5(i::text) AS code, repeat(md5((-i)::text), 2) AS note,
			timestamptz '2026-01-01 00:00 UTC' + i * interval '1 second' AS created FROM generate_series(1, 300000) i;
		ALTER TABLE orders ADD PRIMARY KEY (id); CREATE INDEX ON orders (customer, created); CREATE INDEX ON orders (code);
`).Must("resources", "console", "database", "-a", app)
	file := filepath.Join(r.Dir, "dump.sql")
	r.Must("resources", "export", "database", "-f", file, "-a", app)
	r.Must("backups", "create", "database", "-a", app)
	timed := func(args ...string) time.Duration {
		r.awaitNoOperations(app)
		began := time.Now()
		r.Must(append(args, "--yes", "-a", app)...)
		took := time.Since(began)
		t.Logf("%s: %s", strings.Join(args, " "), took)
		return took
	}
	var restores, imports, plain []time.Duration
	for i := range rounds {
		restores = append(restores, timed("backups", "restore", "database"))
		imports = append(imports, timed("resources", "import", "database", "--replace", "-f", file))
		r.awaitNoOperations(app)
		plain = append(plain, loadWithPsql(t, r, r.copyOf(app, "resource-database").ID, i))
	}
	dump, err := os.Stat(file)
	if err != nil {
		t.Fatal(err)
	}
	const peer = "psql in the container, from a file"
	rows.Add("restore", bench.Median(restores).Seconds(), "s", peer, bench.Median(plain).Seconds(), fmt.Sprintf(
		"%d MB of a postgres with three indexes by CLI, with the backup that precedes it; median of %d in turns; limit 4 times",
		dump.Size()/1e6, rounds))
	rows.Add("import_replace", bench.Median(imports).Seconds(), "s", peer, bench.Median(plain).Seconds(),
		"the same dump with import --replace, until it has its base backup")
}

// awaitNoOperations waits for what the last command has left to do, such as the proof of a dump or a base backup, so
// that it does not slow down the next measurement.
func (r *rack) awaitNoOperations(app string) {
	r.T.Helper()
	r.Await("the end of all operations and helpers", 5*time.Minute, func() (string, bool) {
		out := r.Must("apps", "operations", "-a", app, "--json") + r.Must("ps", "-a", app, "--json")
		return out, !strings.Contains(out, `"summary"`) && !strings.Contains(out, `"run"`)
	})
}

// loadWithPsql dumps the database in a process, and returns how long psql takes to load that into a new one there.
func loadWithPsql(t *testing.T, r *rack, process api.ProcessID, round int) time.Duration {
	t.Helper()
	socket, namespace := engineOf(t, r)
	run := func(name, script string) {
		ctr(t, socket, "-n", namespace, "task", "exec", "--exec-id", fmt.Sprint(name, round), string(process), "sh", "-ec",
			`export PGPASSWORD="$POSTGRES_PASSWORD" PGHOST=127.0.0.1 PGUSER=app; `+script)
	}
	run("prepare", "pg_dump --no-owner --no-acl app >/tmp/dump.sql; createdb plain")
	began := time.Now()
	run("load", "psql -X -q -v ON_ERROR_STOP=1 -f /tmp/dump.sql plain")
	took := time.Since(began)
	t.Logf("psql: %s", took)
	run("drop", "dropdb plain")
	return took
}
