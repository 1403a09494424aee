package databases

import (
	"io"
	"strings"
	"testing"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/manifest"
	"slipway/server/data/backups"
)

// fromTheNetwork log in at the second address, with $user and $password.
var fromTheNetwork = map[string][]string{
	"postgres": {`PGPASSWORD=$password psql -h 192.0.2.1 -U $user -c '' app`},
	"mariadb": {
		`MYSQL_PWD=$password mariadb -h 192.0.2.1 -u $user -e 'SELECT 1' app`, `MYSQL_PWD=$password mariadb -h 192.0.2.1 -u root -e 'SELECT 1'`,
	},
	"redis": {`test "$(REDISCLI_AUTH=$password redis-cli -h 192.0.2.1 ping)" = PONG`},
}

// accepts gives a server logins, and checks that no other one of all works.
func (s *server) accepts(all []api.ResourceLogin, logins ...api.ResourceLogin) {
	s.t.Helper()
	lines := ""
	for _, l := range logins {
		lines += l.Password + " " + l.User + "\n"
	}
	s.must(s.tools.Logins, lines)
	for _, l := range all {
		for _, client := range fromTheNetwork[s.kind] {
			_, err := s.run("user="+l.User+" password="+l.Password+"\n"+client, "")
			if want := strings.Contains(lines, l.Password+" "); want != (err == nil) {
				s.t.Errorf("with the logins %v, %v gives %v", logins, l, err)
			}
		}
	}
}

// TestLogins: a server accepts the logins that it was given last, and the rack's commands work with each of them.
func TestLogins(t *testing.T) {
	need.Time(t)
	t.Parallel()
	for kind, content := range map[string]string{
		"postgres": "CREATE TABLE t (a int); ALTER ROLE app SET work_mem TO '7MB'", "mariadb": "CREATE TABLE t (a int)", "redis": "SET a 1",
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s := start(t, kind)
			s.sql(content)
			if kind == "redis" {
				s.sql("CONFIG SET repl-diskless-sync-delay 0")
			}
			first := manifest.FirstLogin(kind, "secret")
			second := manifest.NextLogin(kind, first, "second")
			third := manifest.NextLogin(kind, second, "third")
			all := []api.ResourceLogin{first, second, third}
			s.accepts(all, second, first)
			dump := s.backup()
			s.accepts(all, second)
			if kind == "postgres" {
				acts := `PGPASSWORD=second psql -XqAt -h 192.0.2.1 -U app_alternate -c "SELECT current_user, current_setting('work_mem')" app`
				if got := s.must(acts, ""); got != "app|7MB\n" {
					t.Errorf("the second role acts as %q", got)
				}
			}
			s.must(s.tools.Connections, "")
			s.backup()
			s.accepts(all, third, second)
			s.accepts(all, third)

			other := start(t, kind)
			if kind != "redis" {
				other.mustRestore(dump)
				if _, err := other.run("user="+second.User+" password=second\n"+fromTheNetwork[kind][0], ""); err == nil {
					t.Error("a backup has a password of the resource")
				}
			}
			other.judges(dump, api.BackupProved, "")
		})
	}
}

// TestLoginsNeedTrust: where the rack needs a password itself, it must not take that away.
func TestLoginsNeedTrust(t *testing.T) {
	need.Time(t)
	t.Parallel()
	s := start(t, "postgres")
	s.must(`sed -i '/127.0.0.1/s/trust/scram-sha-256/' "$PGDATA/pg_hba.conf" && su postgres -c 'pg_ctl reload'
		while PGPASSWORD=wrong psql -h 127.0.0.1 -U app -c '' 2>/dev/null; do sleep 0.1; done`, "")
	s.fails(s.tools.Logins, "second app_alternate\n", "must trust 127.0.0.1")
	s.answers("SELECT 1", "1")
}

// TestUpgradeCopiesAll: an upgrade refuses what it would lose, and notices rows that did not arrive.
func TestUpgradeCopiesAll(t *testing.T) {
	need.Time(t)
	t.Parallel()
	for kind, c := range map[string]struct{ obstacle, words, remove string }{
		"postgres": {"CREATE DATABASE shut ALLOW_CONNECTIONS false", "database shut accepts no connections", "DROP DATABASE shut"},
		"mariadb":  {"CREATE TABLE past (a int) WITH SYSTEM VERSIONING", "app.past would lose its history", "DROP TABLE past"},
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			from, to := start(t, kind), start(t, kind)
			from.sql("CREATE TABLE t (a int); INSERT INTO t VALUES (1), (2);" + c.obstacle)
			if err := backups.CheckUpgrade(kind, from.shell, to.shell); err == nil || !strings.Contains(err.Error(), c.words) {
				t.Errorf("the check gives %v, want %q", err, c.words)
			}
			from.sql(c.remove)
			if err := backups.CheckUpgrade(kind, from.shell, to.shell); err != nil {
				t.Fatal(err)
			}
			to.answers("SELECT count(*) FROM t", "0")
			if _, err := backups.CopyUpgrade(kind, from.shell, to.shell); err != nil {
				t.Fatal(err)
			}
			to.answers("SELECT count(*) FROM t", "2")

			losing := func(script string, in io.Reader, out io.Writer) error {
				if script == to.tools.Backup {
					script = "echo 'DELETE FROM t WHERE a = 1' | " + clients[kind] + "\n" + script
				}
				return to.shell(script, in, out)
			}
			if _, err := backups.CopyUpgrade(kind, from.shell, losing); err == nil || !strings.Contains(err.Error(), "has 2 rows, and 1") {
				t.Errorf("a copy that lacks a row gives %v", err)
			}
		})
	}
}
