package rack

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// lock has a statement that holds a lock for long, and one that needs it.
type lock struct{ prepare, hold, need string }

var (
	postgresLock = lock{
		"CREATE TABLE stock (n int); INSERT INTO stock VALUES (1)", "UPDATE stock SET n = 2; SELECT pg_sleep(600)",
		"UPDATE stock SET n = 3",
	}
	mysqlLock = lock{postgresLock.prepare, "BEGIN; UPDATE stock SET n = 2; DO SLEEP(600)", postgresLock.need}
)

// begins runs a script in a copy, with a statement in $q. The result has its error, when it has ended.
func (w *writers) begins(ctx context.Context, statement, script string) <-chan error {
	cmd := w.CLI(ctx, "exec", "web", "-a", w.app, "--", "env", "q="+statement, "sh", "-c", script)
	ended := make(chan error, 1)
	go func() { ended <- cmd.Run() }()
	return ended
}

// session waits for a session of the database that fits.
func (w *writers) session(what string, fits func(api.DatabaseSession) bool) api.DatabaseSession {
	w.T.Helper()
	var a api.Activity
	w.Await(what, time.Minute, func() (string, bool) {
		a = document[api.Activity](w.rack, "resources", "top", "database", "-a", w.app, "--json")
		return fmt.Sprintf("%+v", a), slices.ContainsFunc(a.Sessions, fits)
	})
	return a.Sessions[slices.IndexFunc(a.Sessions, fits)]
}

// showsALock finds the session that holds another up, and ends it.
func (w *writers) showsALock(l lock) {
	w.T.Helper()
	w.ask(l.prepare)
	holds := w.begins(w.T.Context(), l.hold, w.program)
	w.session("a long transaction", func(s api.DatabaseSession) bool { return strings.Contains(s.Query, "(600)") })
	needs := w.begins(w.T.Context(), l.need, w.program)
	holder := w.session("a lock", func(s api.DatabaseSession) bool { return s.Blocks == 1 })
	out := w.Must("resources", "top", "database", "-a", w.app)
	w.T.Log("\n" + out)
	contains(w.T, "the top", out, "waits for a lock", fmt.Sprint("waits for ", holder.ID), "blocks 1", "web p", l.need)
	w.refuses("it has no session 4000000", "resources", "top", "database", "--end", "4000000")
	w.Must("resources", "top", "database", "--end", fmt.Sprint(holder.ID), "-a", w.app)
	if held, needed := <-holds, <-needs; held == nil || needed != nil || w.ask("SELECT n FROM stock") != "3" {
		w.T.Errorf("the session that was ended has %v, and the one that waited %v", held, needed)
	}
}

// fills takes all connections with a statement that waits. The database keeps its name, and says who has them.
func (w *writers) fills(statement, refusal string) {
	w.T.Helper()
	ctx, stop := context.WithCancel(w.T.Context())
	defer stop()
	w.session("a client", func(api.DatabaseSession) bool { return true }) // its node learns the limit meanwhile
	w.begins(ctx, statement, "for n in $(seq 14); do while :; do "+w.program+"; sleep 3; done & done; wait")
	w.Await("a full database", time.Minute, func() (string, bool) {
		out, _ := w.Slipway("status", "-a", w.app)
		return out, strings.Contains(out, "database has no connections left") && strings.Contains(out, "from web (p")
	})
	w.Await("the reason for a new client", time.Minute, func() (string, bool) {
		out, _ := w.try(w.version)
		return out, strings.Contains(out, refusal)
	})
	contains(w.T, "the list", w.Must("resources", "-a", w.app), "running", "it has no connections left")
}

func TestTopOfPostgres(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	r := start(t)
	r.BaseImages("postgres")
	w := r.writers(postgresEngine, "top-postgres")
	w.showsALock(postgresLock)
	contains(t, "the top", w.Must("resources", "top", "database", "-a", w.app), "TOTAL TIME", "INSERT INTO written VALUES ($1)")
	w.Must("apps", "delete", w.app, "--yes")
}

// TestAFullMariaDB: the rack still gets in.
func TestAFullMariaDB(t *testing.T) {
	need.Long(t)
	r := start(t)
	r.BaseImages("mariadb")
	e := mariadbEngine
	e.options += ", settings: max_connections=10"
	w := r.writers(e, "full-maria")
	w.showsALock(mysqlLock)
	w.fills("DO SLEEP(600)", "Too many connections")
	contains(t, "the console", w.In("SELECT CONCAT('got ', 'in')").Must("resources", "console", "database", "-a", w.app), "got in")
	contains(t, "a backup", w.Must("resources", "backup", "database", "-a", w.app), "proved")
	w.Must("apps", "delete", w.app, "--yes")
}

func TestAFullRedis(t *testing.T) {
	need.Long(t)
	r := start(t)
	r.BaseImages("redis")
	e := redisEngine
	e.options += ", settings: maxclients=10"
	w := r.writers(e, "full-redis")
	waits := w.begins(t.Context(), "BLPOP nothing 600", w.program)
	blocked := w.session("a client that waits", func(s api.DatabaseSession) bool { return s.State == "blocked" })
	contains(t, "the top", w.Must("resources", "top", "database", "-a", w.app), "of 10 connections", "blpop", "rpush")
	w.Must("resources", "top", "database", "--end", fmt.Sprint(blocked.ID), "-a", w.app)
	if <-waits == nil {
		t.Error("the client has not noticed its end")
	}
	w.fills("BLPOP nothing 600", "max number of clients")
	w.Must("apps", "delete", w.app, "--yes")
}

// TestAnAppThatIsNoSuperuser: it owns its data, also after an import, a restore and a new password, and can do no more.
func TestAnAppThatIsNoSuperuser(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t)
	r.BaseImages("postgres")
	e := postgresEngine
	e.options += ", superuser: false"
	w := r.writers(e, "limited")
	owns := func(when string) {
		t.Helper()
		w.ask("ALTER TABLE written ADD more int; ALTER TABLE written DROP more; CREATE TABLE t (); DROP TABLE t")
		w.ask("ALTER TABLE imported ADD more int; ALTER TABLE imported DROP more; DELETE FROM typed WHERE false")
		for _, harm := range []string{"COPY written TO PROGRAM 'true'", "SET ROLE slipway_admin"} {
			if out, code := w.try(harm); code == 0 {
				t.Errorf("%s, the app may %s: %s", when, harm, out)
			}
		}
		if out, code := w.Slipway("exec", "web", "-a", w.app, "--", "sh", "-c",
			`psql "$DATABASE_URL&user=slipway_admin" -c ''`); code == 0 {
			t.Errorf("%s, its password is that of the superuser: %s", when, out)
		}
	}
	a := w.archived()
	w.In("CREATE TABLE typed (n int)").Must("resources", "console", "database", "-a", w.app)
	w.In("CREATE EXTENSION pageinspect;\nCREATE TABLE imported (n int);\n").Must("resources", "import", "database", "-a", w.app)
	owns("at first")
	contains(t, "a backup", w.Must("resources", "backup", "database", "-a", w.app), "proved")
	old := w.changesPassword()
	owns("with a new password")
	a.restore("--latest")
	owns("after a restore to a point")
	a.restore("--no-backup")
	owns("after a restore")
	w.isLockedOut(old)
	w.engine = postgresEngine
	if said, code := w.deployText(w.app, w.text("15")); code == 0 || !strings.Contains(said, "value of superuser") {
		t.Errorf("a deployment without the option: exit code %d\n%s", code, said)
	}
	w.Must("apps", "delete", w.app, "--yes")
}
