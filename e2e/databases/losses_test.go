package databases

import (
	"strings"
	"testing"

	"slipway/e2e/need"
	"slipway/internal/engines/engine"
)

func (s *server) loses(change engine.Change, want ...string) {
	s.t.Helper()
	if got := strings.TrimSpace(s.must(s.tools.LossesOf(change), "")); got != strings.Join(want, "\n") {
		s.t.Errorf("a change to a %s loses:\n%s\nwant:\n%s", change, got, strings.Join(want, "\n"))
	}
}

func TestPostgresSaysWhatEachChangeLeavesBehind(t *testing.T) {
	need.Time(t)
	t.Parallel()
	s := start(t, "postgres")
	for _, change := range []engine.Change{engine.ToPoint, engine.ToBackup, engine.ToImport, engine.ToVersion} {
		s.loses(change)
	}
	s.sql("SELECT pg_create_physical_replication_slot('cdc'); CREATE UNLOGGED TABLE carts AS SELECT 1 n; " +
		"CREATE MATERIALIZED VIEW closing AS SELECT 1 n")
	for _, setting := range []string{"work_mem = '9MB'", "max_locks_per_transaction = 200", "cluster_name = 'shop'"} {
		s.sql("ALTER SYSTEM SET " + setting)
	}
	const (
		slot, view = "the replication slot cdc is lost", "the materialized view closing of database app is refreshed"
		undone     = " is undone: use the option settings"
		name       = "ALTER SYSTEM SET cluster_name"
	)
	s.loses(engine.ToPoint, slot, name+" may get an earlier value: use the option settings",
		"the unlogged table carts of database app becomes empty")
	s.loses(engine.ToBackup, slot, name+undone, view)
	s.sql("CREATE DATABASE attic")
	s.loses(engine.ToImport, slot, name+undone, "the database attic is lost, unless the dump has it")
	s.loses(engine.ToVersion, slot, name+undone, "ALTER SYSTEM SET max_locks_per_transaction"+undone, view)
}

func TestPostgresCarriesItsSettingsOver(t *testing.T) {
	need.Time(t)
	t.Parallel()
	current, restored := start(t, "postgres"), start(t, "postgres")
	for _, setting := range []string{
		"work_mem = '9MB'", "max_locks_per_transaction = 200", "cluster_name = 'now'", `application_name = 'it''s a \ b'`,
	} {
		current.sql("ALTER SYSTEM SET " + setting)
	}
	for _, setting := range []string{"work_mem = '5MB'", "statement_timeout = '1h'", "cluster_name = 'then'"} {
		restored.sql("ALTER SYSTEM SET " + setting)
	}
	const query = "SELECT name, setting FROM pg_file_settings WHERE sourcefile LIKE '%auto.conf' ORDER BY 1"
	carried := current.must(current.tools.Carry, "")
	for _, unknown := range []string{"", carried[:len(carried)/2]} {
		restored.must(restored.tools.Adopt, unknown)
		restored.answers(query, "cluster_name|then\nstatement_timeout|1h\nwork_mem|5MB")
	}
	restored.must(restored.tools.Adopt, carried)
	restored.answers(query, "application_name|it's a \\ b\ncluster_name|then\nmax_locks_per_transaction|200\nwork_mem|9MB")
}

// TestMariaDBEnablesOnlyTheEventsThatWereEnabled: a replay disables each event that it creates or changes.
func TestMariaDBEnablesOnlyTheEventsThatWereEnabled(t *testing.T) {
	need.Time(t)
	t.Parallel()
	source := startAs(t, "mariadb", variant{first: initialised(t, "mariadb"), options: "settings: log_bin=source"})
	dump := source.must(source.tools.Base, "")
	const daily = " ON SCHEDULE EVERY 1 DAY STARTS now() + INTERVAL 1 DAY "
	source.sql("CREATE DEFINER = app@'%' EVENT `it's on`" + daily + "DO SELECT 1; CREATE EVENT off" + daily +
		"DO SELECT 1; ALTER EVENT off DISABLE; CREATE TABLE prices (n int) WITH SYSTEM VERSIONING")
	source.loses(engine.ToPoint, "the table app.prices loses its history")
	source.must("MYSQL_PWD=$MARIADB_ROOT_PASSWORD mariadb -uroot -e 'CREATE DATABASE attic'", "")
	source.loses(engine.ToImport, "the database attic is lost, unless the dump has it")

	s := start(t, "mariadb")
	s.must(s.tools.Rehearse, dump)
	s.must(s.tools.Replay, source.must("cat /var/lib/mysql/source.000001", ""))
	if said := s.must(s.tools.Adopt, ""); !strings.Contains(said, "the event app.it's on is disabled") {
		t.Errorf("without the current server, the restore says %q", said)
	}
	if said := s.must(s.tools.Adopt, source.must(source.tools.Carry, "")); strings.Contains(said, "it's on") {
		t.Errorf("with the current server, the restore says %q", said)
	}
	s.answers("SELECT event_name, definer FROM information_schema.events WHERE status = 'ENABLED'", "it's on\tapp@%")
}
