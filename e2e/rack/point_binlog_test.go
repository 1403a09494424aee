package rack

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// archived waits until the database of some writers can be restored.
func (w *writers) archived() withArchive {
	w.T.Helper()
	a := withArchive{rack: w.rack, app: w.app}
	a.awaitWindows(1)
	return a
}

// dropsATable drops a table of MySQL or MariaDB, after a restart, a new password and more, and gets it back.
func (w *writers) dropsATable() {
	w.T.Helper()
	a := w.archived()
	w.ask("CREATE TABLE orders (n int PRIMARY KEY, body longblob); INSERT INTO orders VALUES (1, '')")
	contains(w.T, "a base backup", w.Must("resources", "backup", "database", "--base", "-a", w.app), "proved")
	w.ask("INSERT INTO orders VALUES (2, REPEAT('x', 3000000)); ALTER TABLE orders ADD note text")
	w.Must("restart", "resource-database", "-a", w.app)
	old := w.changesPassword()
	w.ask("BEGIN; INSERT INTO orders (n) VALUES (9); ROLLBACK; INSERT INTO orders (n) VALUES (3)")
	acknowledged := w.logged("acknowledged")
	said := w.ask("DO SLEEP(2.1); SELECT UTC_TIMESTAMP(3) - INTERVAL 1 SECOND; DROP TABLE orders")
	if windows := a.archive().Windows; len(windows) != 1 {
		w.T.Errorf("the archive has gaps: %v", windows)
	}
	a.refuses("--at", "2001-01-01 00:00", "is before its window")
	contains(w.T, "the restore", a.restore("--at", said), "the state of "+said[:len(time.DateTime)]+" UTC")
	if got := w.ask("SELECT GROUP_CONCAT(n ORDER BY n), SUM(LENGTH(body)) FROM orders"); got != "1,2,3\t3000000" {
		w.T.Errorf("the table has %q", got)
	}
	has := w.ask(w.query)
	for _, n := range acknowledged {
		if !strings.Contains(has+"\n", n+"\n") {
			w.T.Fatalf("%s, which was acknowledged before that second, is lost", n)
		}
	}
	w.isLockedOut(old)
	a.awaitWindows(2)
	a.refuses("--at", api.FormatMoment(a.archive().Windows[1].From.Add(-time.Second)), "is in a gap")
}

func TestADroppedTableOfMariaDBIsBackFromOneSecondBefore(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t)
	r.BaseImages("mariadb")
	w := r.writers(mariadbEngine, "dropped-maria")
	w.dropsATable()
	w.Must("apps", "delete", w.app, "--yes")
}

// TestAnIdleMariaDBIsProvedAndRestored: no app writes to the database, so its proof has only the marker to replay.
func TestAnIdleMariaDBIsProvedAndRestored(t *testing.T) {
	need.Long(t)
	r := start(t)
	r.BaseImages("mariadb")
	r.mustDeployText("idle",
		"resources: {database: {type: mariadb, image: mariadb, options: {settings: pid_file=/run/mysqld/mysqld.pid}}}")
	ask := func(statement string) string {
		return r.Must("exec", "resource-database", "-a", "idle", "--", "sh", "-c",
			`MYSQL_PWD=$MARIADB_ROOT_PASSWORD mariadb -uroot -NBe "$0" app`, statement)
	}
	a := withArchive{rack: r, app: "idle"}
	a.awaitWindows(1)
	contains(t, "a base backup", r.Must("resources", "backup", "database", "--base", "-a", "idle"), "proved")
	ask("CREATE TABLE orders AS SELECT 'first order' AS note; DO SLEEP(2)")
	a.restore("--latest")
	contains(t, "the table", ask("SELECT note FROM orders"), "first order")
	r.Must("apps", "delete", "idle", "--yes")
}

func TestADroppedTableOfMySQLIsBackFromOneSecondBefore(t *testing.T) {
	need.Long(t)
	r := start(t)
	r.MySQLImage("8.4")
	e := mysqlEngine
	e.options = "mem: 1024" // with the performance schema
	w := r.writers(e, "dropped-mysql")
	w.dropsATable()
	w.showsALock(mysqlLock)
	contains(t, "the top", w.Must("resources", "top", "database", "-a", w.app), "INSERT INTO `written`")
	w.Must("apps", "delete", w.app, "--yes")
}
