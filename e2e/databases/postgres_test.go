package databases

import (
	"strings"
	"testing"

	"slipway/api"
	"slipway/e2e/need"
)

// shop has what a dump of the app's database alone would lose.
const shop = `
CREATE ROLE reader LOGIN PASSWORD 'reads';
CREATE ROLE "odd ""team""";
GRANT "odd ""team""" TO reader;
ALTER ROLE reader SET work_mem = '7MB';
CREATE TABLE users (id int PRIMARY KEY, at timestamptz DEFAULT now());
INSERT INTO users VALUES (1), (2);
GRANT SELECT ON users TO reader;
CREATE POLICY own ON users FOR SELECT TO reader USING (true);
SELECT lo_from_bytea(0, 'x');
CREATE FUNCTION secret() RETURNS int LANGUAGE sql SECURITY DEFINER AS 'SELECT 1';
REVOKE EXECUTE ON FUNCTION secret() FROM PUBLIC;
SELECT current_database() AS db \gset
ALTER DATABASE :db SET timezone = 'Europe/Paris';
ALTER DATABASE :db SET search_path = "$user", public, "a, ""b";
ALTER ROLE reader IN DATABASE :db SET statement_timeout = '3s';
REVOKE TEMPORARY ON DATABASE :db FROM PUBLIC;
ALTER SYSTEM SET random_page_cost = 1.5;
CREATE DATABASE "it's a=queue" TEMPLATE template0 ENCODING 'LATIN1' LOCALE 'C';
\c -reuse-previous=on 'dbname=\'it\\\'s a=queue\''
CREATE TABLE jobs AS SELECT 1 id;
\c postgres
CREATE TABLE misplaced AS SELECT 7 id;
`

const shopCheck = `
SELECT has_table_privilege('reader', 'users', 'select'), has_function_privilege('reader', 'secret()', 'execute'),
	has_database_privilege('reader', current_database(), 'temporary'), pg_has_role('reader', 'odd "team"', 'member');
SHOW timezone; SHOW search_path; SHOW random_page_cost;
SELECT count(*), (SELECT count(*) > 0 FROM pg_stats WHERE tablename = 'users'),
	(SELECT tableowner = user FROM pg_tables WHERE tablename = 'users') FROM users;
\! PGPASSWORD=reads psql -XqAt -h 192.0.2.1 -U reader -c 'SHOW work_mem' -c 'SHOW statement_timeout' "$POSTGRES_DB"
\c -reuse-previous=on 'dbname=\'it\\\'s a=queue\''
SELECT id, current_setting('server_encoding') FROM jobs;
\c postgres
SELECT id FROM misplaced;
SELECT count(*) FROM pg_database WHERE datname LIKE 'slipway%';`

const shopAnswers = "t|f|f|t\nEurope/Paris\n\"$user\", public, \"a, \"\"b\"\n1.5\n2|t|t\n7MB\n3s\n1|LATIN1\n7\n0"

// TestPostgresBackupIsWhole: all databases come back with roles, grants and settings, wherever they are restored.
func TestPostgresBackupIsWhole(t *testing.T) {
	need.Time(t)
	t.Parallel()
	s := start(t, "postgres")
	s.hasOthers("")
	s.sql(shop)
	s.hasOthers("it's a=queue\npostgres")
	dump := s.backup()
	if b := start(t, "postgres").judges(dump, api.BackupProved, ""); b.Tables != 3 || b.Rows != 4 {
		t.Errorf("%d tables with %d rows", b.Tables, b.Rows)
	}
	other := variant{env: map[string]string{"POSTGRES_USER": "clerk", "POSTGRES_DB": "till", "POSTGRES_PASSWORD": "other"}}
	startAs(t, "postgres", other).mustRestore(dump).answers(shopCheck, shopAnswers)

	imported := start(t, "postgres")
	imported.must(imported.tools.Import, dump)
	imported.answers(shopCheck, shopAnswers)
	imported.fails(imported.tools.Import, dump, "several databases", "nothing was imported")

	s.sql(`DELETE FROM users; GRANT EXECUTE ON FUNCTION secret() TO PUBLIC; REVOKE "odd ""team""" FROM reader;
		ALTER ROLE reader PASSWORD 'lost'; GRANT pg_read_all_data TO reader; ALTER ROLE app SET default_transaction_read_only = on`)
	// Clients that connect again at once do not keep a restore from ending.
	s.must(`for n in 1 2; do (for i in $(seq 500); do test -e /tmp/done || `+clients["postgres"]+` -c 'SELECT pg_sleep(60)'; done) >/dev/null 2>&1 & done`, "")
	s.mustRestore(dump).must("touch /tmp/done", "")
	s.answers(shopCheck, shopAnswers)
	s.answers("SELECT pg_has_role('reader', 'pg_read_all_data', 'member'); SHOW default_transaction_read_only", "f\noff")
}

// TestPostgresBackupIsSQL: a downloaded backup loads with psql, and says what it leaves out.
func TestPostgresBackupIsSQL(t *testing.T) {
	need.Time(t)
	t.Parallel()
	s := start(t, "postgres")
	s.sql(`CREATE TABLE a AS SELECT 1 n; ALTER SYSTEM SET max_connections = 50; CREATE DATABASE closed ALLOW_CONNECTIONS false;
		CREATE DATABASE queue;` + "\n\\c queue\nCREATE TABLE b AS SELECT 2 n")
	dump := s.backup()
	start(t, "postgres").judges(dump, api.BackupProved,
		"database closed accepts no connections, and is left out; max_connections of ALTER SYSTEM is left out")
	byHand := start(t, "postgres")
	byHand.sql(dump)
	byHand.answers("TABLE a;\n\\c queue\nTABLE b", "1\n2")
}

// TestPostgresFailedRestoreChangesNothing: also not the roles, which cannot be loaded beside the old ones.
func TestPostgresFailedRestoreChangesNothing(t *testing.T) {
	need.Time(t)
	t.Parallel()
	s := start(t, "postgres")
	s.sql(`CREATE ROLE reader LOGIN; CREATE ROLE gone; CREATE TABLE a AS SELECT 1 n; CREATE DATABASE queue;` + "\n\\c queue\n" +
		`CREATE TABLE b AS SELECT 1 n; CREATE MATERIALIZED VIEW v AS SELECT 1 / n FROM b; UPDATE b SET n = 0`)
	dump := s.backup()
	start(t, "postgres").judges(dump, api.BackupDamaged, "division by zero")
	s.sql("UPDATE a SET n = 2; DROP ROLE gone; ALTER ROLE reader NOLOGIN")
	before := s.dumpAll()
	for text, words := range map[string]string{
		dump: "in database queue; nothing was replaced", dump[:len(dump)/2]: "its end is missing", "": "empty", "\x1f\x8bcut": "unpacked",
	} {
		s.fails(s.tools.Replace, text, words)
	}
	if diff := firstDifference(before, s.dumpAll()); diff != "" {
		t.Errorf("after restores that failed: %s", diff)
	}
}

// TestPostgresOlderBackups: a dump of the app's database alone is proved and restored, also one that names a role or has
// what the image creates. The database keeps its settings, and the others stay.
func TestPostgresOlderBackups(t *testing.T) {
	need.Time(t)
	t.Parallel()
	const ofImage = "CREATE SCHEMA tiger; CREATE EXTENSION citext SCHEMA tiger;"
	s := start(t, "postgres")
	s.sql(ofImage + shop)
	dump := s.must(s.tools.Export, "")
	fresh := func() *server {
		n := start(t, "postgres")
		n.sql(ofImage + "\n\\c template1\n" + ofImage)
		return n
	}
	if b := fresh().judges(dump, api.BackupProved, "only the database of the app"); b.Rows != 2 {
		t.Errorf("%d rows", b.Rows)
	}
	imported := fresh()
	imported.must(imported.tools.Import, dump)
	imported.answers("SELECT count(*) FROM users; SELECT roles FROM pg_policies", "2\n{reader}")
	s.sql("DELETE FROM users")
	s.mustRestore(dump).answers("SELECT count(*) FROM users; SHOW timezone;\n\\c postgres\nTABLE misplaced", "2\nEurope/Paris\n7")
}

// TestARackAtFaultDamagesNoBackup: a full disk or a killed server say nothing about a backup.
func TestARackAtFaultDamagesNoBackup(t *testing.T) {
	need.Time(t)
	t.Parallel()
	for kind, rows := range map[string]string{
		"postgres": "CREATE TABLE a AS SELECT n, md5(n::text) FROM generate_series(1, 100000) n",
		"mariadb":  "CREATE TABLE a AS SELECT seq, md5(seq) m FROM seq_1_to_100000",
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s := start(t, kind)
			s.sql(rows)
			dump := s.backup()
			for dir, room := range map[string]string{"/tmp": "1000", "/home": map[string]string{"postgres": "10000", "mariadb": "2000"}[kind]} {
				full := start(t, kind)
				full.must("mount -o remount,size=$(($(df -k "+dir+" | awk 'END { print $3 }') + "+room+"))k "+dir, "")
				full.judges(dump, api.BackupUntried, "may not be its fault")
			}
			killed := start(t, kind)
			const slow = "\nSELECT pg_sleep(60);\nCREATE TABLE "
			killed.must(`(for i in $(seq 600); do sleep 0.1; echo "`+map[string]string{
				"postgres": "SELECT wait_event FROM pg_stat_activity", "mariadb": "SHOW TABLES",
			}[kind]+`" | `+clients[kind]+` | grep -E 'PgSleep|^begun' && kill -9 $(pidof postgres mariadbd) && break; done) >/dev/null 2>&1 &`, "")
			killed.judges(strings.Replace(dump, "\nCREATE TABLE ", map[string]string{
				"postgres": slow, "mariadb": "\nCREATE TABLE begun (n int); SELECT sleep(60);\nCREATE TABLE ",
			}[kind], 1), api.BackupUntried, "may not be its fault")
		})
	}
}

// TestPostgresImports: dumps of other servers work here, and one that fails leaves nothing.
func TestPostgresImports(t *testing.T) {
	need.Time(t)
	t.Parallel()
	source := start(t, "postgres")
	source.sql(`CREATE ROLE u7; CREATE SCHEMA heroku_ext; CREATE EXTENSION citext SCHEMA heroku_ext;
CREATE TABLE acc (mail heroku_ext.citext); INSERT INTO acc VALUES ('Ann@example.com'), ('COMMIT;'), ('it''s $$');
ALTER TABLE acc OWNER TO u7; GRANT SELECT ON acc TO PUBLIC; ALTER DEFAULT PRIVILEGES FOR ROLE u7 GRANT SELECT ON TABLES TO app;
SELECT lo_from_bytea(0, 'x');
CREATE PROCEDURE p() LANGUAGE plpgsql AS $$BEGIN
COMMIT;
END;$$;
CREATE FUNCTION f() RETURNS int BEGIN ATOMIC SELECT 1; END;
COMMENT ON TABLE acc IS 'a
COMMIT;
GRANT x;'`)
	const check = `SELECT count(*) FROM acc WHERE mail IN ('ann@example.com', 'commit;'); SELECT f(), obj_description('acc'::regclass),
		(SELECT prosrc FROM pg_proc WHERE proname = 'p'), (SELECT count(*) FROM pg_largeobject_metadata)`
	for _, flags := range []string{"", "-Fc", "--inserts | gzip"} {
		s, dump := start(t, "postgres"), source.must("pg_dump -U app app "+flags, "")
		if flags == "" {
			s.fails(s.tools.Import, strings.Replace(dump, "\nGRANT SELECT", "\nSELECT 1/0;\nGRANT SELECT", 1), "division by zero", "nothing was imported")
			s.fails(s.tools.Import, "begin; create table acc (); commit; select 1/0;", "division by zero")
			s.fails(s.tools.Import, "create table acc ();\n\\connect postgres\n", "line 2 connects to another database")
			s.fails(s.tools.Import, "create table acc (); grant select on acc to typo;", `"typo" does not exist`)
			s.answers("SELECT to_regclass('acc'), count(*) FROM pg_largeobject_metadata", "|0")
		}
		s.must(s.tools.Import, dump)
		s.answers(check, "2\n1|a\nCOMMIT;\nGRANT x;|BEGIN\nCOMMIT;\nEND;|1")
		s.fails(s.tools.Import, dump, "already exists")
		s.stop()
	}
}

// TestPostgresImportsManyTables: more objects than one transaction can lock are loaded beside an empty database.
func TestPostgresImportsManyTables(t *testing.T) {
	need.Time(t)
	t.Parallel()
	small := variant{options: "settings: max_locks_per_transaction=10 max_connections=10"}
	small.first = initialised(t, "postgres")
	s := startAs(t, "postgres", small)
	s.answers("SHOW max_locks_per_transaction", "10")
	dump := "-- PostgreSQL database dump\n" +
		"SELECT format('CREATE TABLE public.t%s (id serial PRIMARY KEY, name text UNIQUE)', n) FROM generate_series(1, 300) n \\gexec\n" +
		"-- PostgreSQL database dump complete\n"
	s.sql("CREATE TABLE precious ()")
	s.fails(s.tools.Import, dump, "max_locks_per_transaction", "nothing was imported")
	s.sql("DROP TABLE precious")
	s.must(s.tools.Import, dump)
	s.answers("SELECT count(*) FROM pg_tables WHERE schemaname = 'public'", "300")
}
