package rack

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

func (w *writers) imports(dump string, flags ...string) {
	w.T.Helper()
	w.T.Log(w.In(dump).Must(append([]string{"resources", "import", "database", "-a", w.app}, flags...)...))
}

func (w *writers) failsToImport(dump, words string, flags ...string) string {
	w.T.Helper()
	said, code := w.In(dump).Slipway(append([]string{"resources", "import", "database", "-a", w.app}, flags...)...)
	if code == 0 || !strings.Contains(said, words) {
		w.T.Fatalf("exit code %d, want a failure with %q\n%s", code, words, said)
	}
	return said
}

func (w *writers) hasAnswer(query, want string) {
	w.T.Helper()
	if got := w.ask(query); got != want {
		w.T.Fatalf("%s: got %q, want %q", query, got, want)
	}
}

// TestImportsUnderWrites imports into real servers while an app writes to them.
func TestImportsUnderWrites(t *testing.T) {
	need.Long(t)
	r := start(t)
	r.BaseImages("postgres", "mariadb", "redis")
	for _, c := range []struct {
		engine
		test func(*writers)
	}{{mariadbEngine, importsOutsideTheLog}, {postgresEngine, importsAfterAMigration}, {redisEngine, importsKeys}} {
		t.Run(c.kind, func(t *testing.T) {
			w := r.on(t).writers(c.engine, "import-"+c.kind)
			c.test(w)
			w.Must("apps", "delete", w.app, "--yes")
		})
	}
}

// inPlace runs imports that add, and checks that no write has failed, and that the database has neither restarted nor
// been copied.
func (w *writers) inPlace(imports func()) {
	w.T.Helper()
	server, failed, generations := w.server(), len(w.logged("failed")), w.volume().Generations
	imports()
	w.writes()
	if w.server() != server || len(w.logged("failed")) != failed || w.volume().Generations != generations {
		w.T.Errorf("the server was %s and is %s, %d writes have failed, and the volume has %d more generations",
			server, w.server(), len(w.logged("failed"))-failed, w.volume().Generations-generations)
	}
}

// undo runs the command that a failed import has named.
func (w *writers) undo(said string) {
	w.T.Helper()
	m := regexp.MustCompile(`run: slipway (backups restore .*?)(?: "(.*)")?\n`).FindStringSubmatch(said)
	if m == nil {
		w.T.Fatalf("the import names no way back:\n%s", said)
	}
	args := append(strings.Fields(m[1]), "--yes")
	if m[2] != "" {
		args = slices.Insert(args, len(args)-1, m[2])
	}
	w.Await("the way back", 2*time.Minute, func() (string, bool) { // the archive is a few seconds behind
		out, code := w.Slipway(args...)
		return out, code == 0
	})
}

// importsOutsideTheLog: a restore to the latest moment has a dump that turns off the binary log. A failed import loses
// no write, and can be undone with the archive or without it.
func importsOutsideTheLog(w *writers) {
	const halfway = "DROP TABLE customers;\nnonsense;"
	awaitBaseBackup := func() {
		w.Await("a base backup", 3*time.Minute, func() (string, bool) {
			a := withArchive{rack: w.rack, app: w.app}.archive()
			return "", len(a.Windows) > 0 && !a.Outdated
		})
	}
	awaitBaseBackup()
	var said string
	w.inPlace(func() {
		w.imports("set sql_log_bin = 0;\nCREATE TABLE customers (id int);\nINSERT INTO customers VALUES (1), (2), (3);\n")
		w.failsToImport("INSERT INTO customers VALUES (4);\nINSERT INTO custmers VALUES (5);\n", "at line 2")
		w.hasAnswer("SELECT count(*) FROM customers", "3")
		said = w.failsToImport(halfway, "--at")
	})
	if slices.ContainsFunc(w.backups(w.app), func(b api.Backup) bool { return b.Before == api.BeforeImport }) {
		w.T.Error("an import has made a backup, although the database has an archive")
	}
	w.lostNothing("10")
	w.undo(said)
	w.hasAnswer("SELECT count(*) FROM customers", "3")

	awaitBaseBackup()
	w.mustDeployText(w.app, strings.Replace(w.text(w.old), "cpu: 20,", "cpu: 20, history: 0,", 1))
	w.refuses("does not receive the later commits", "resources", "restore", "database", "--latest", "--yes")
	w.undo(w.failsToImport(halfway, "slipway backups restore database -a "+w.app+" K"))
	w.hasAnswer("SELECT count(*) FROM customers", "3")
}

// importsAfterAMigration: an export fits only with --replace, because the hook has created its table.
func importsAfterAMigration(w *writers) {
	dump := w.Must("resources", "export", "database", "-a", w.app)
	w.inPlace(func() {
		w.failsToImport(dump, "--replace")
		w.interruptsAnImport()
		w.imports("CREATE TABLE later AS SELECT 7 n;")
	})
	w.hasAnswer("SELECT n FROM later", "7")
	w.lostNothing("15")
	w.imports(dump, "--replace")
	w.ask("ALTER SYSTEM SET work_mem = '9MB'")
	w.ask("SELECT pg_create_physical_replication_slot('cdc')")
	if said := w.Must("resources", "restore", "database", "--latest", "--yes", "-a", w.app); !strings.Contains(said,
		"the replication slot cdc is lost") {
		w.T.Errorf("the restore says:\n%s", said)
	}
	w.hasAnswer("SHOW work_mem", "9MB")
	w.hasAnswer("SELECT to_regclass('later') IS NULL, count(*) > 0 FROM written", "t|t")
}

// interruptsAnImport: Postgres rolls the import back, and does not wait for its statement to end.
func (w *writers) interruptsAnImport() {
	slow := w.CLI(w.T.Context(), "resources", "import", "database", "-a", w.app)
	slow.Stdin = strings.NewReader("CREATE TABLE later (); SELECT pg_sleep(600);")
	if err := slow.Start(); err != nil {
		w.T.Fatal(err)
	}
	awaitSleepers := func(want string) {
		w.Await(want+" sleeping sessions", time.Minute, func() (string, bool) {
			got := w.ask("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'")
			return got, got == want
		})
	}
	awaitSleepers("1")
	w.failsToImport("SELECT 1;", "another dump is being imported")
	if err := slow.Process.Signal(os.Interrupt); err != nil || slow.Wait() == nil {
		w.T.Fatalf("the interrupted import has succeeded, or the signal has failed: %v", err)
	}
	awaitSleepers("0")
}

// importsKeys: other keys stay, unless the import replaces the data.
func importsKeys(w *writers) {
	dump := w.Must("resources", "export", "database", "-a", w.app)
	w.ask("MSET created 2 later 3")
	w.inPlace(func() {
		w.failsToImport(dump[:len(dump)/2], "cut off or damaged")
		w.imports(dump)
	})
	w.hasAnswer("MGET created later", "1\n3")
	w.imports(dump, "--replace")
	w.hasAnswer("MGET created later", "1")
}
