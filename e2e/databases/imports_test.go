package databases

import (
	"io"
	"strings"
	"testing"

	"slipway/e2e/need"
	"slipway/server/data/backups"
)

// TestPostgresStagedImports: a foreign dump fits an app that is no superuser, and all missing extensions are named at once.
func TestPostgresStagedImports(t *testing.T) {
	need.Time(t)
	t.Parallel()
	s := start(t, "postgres")
	s.sql("CREATE ROLE clerk; ALTER DATABASE app OWNER TO clerk; CREATE TABLE notes (n int); CREATE TABLE seeded ()")
	const asClerk = "POSTGRES_APP_USER=clerk\n"
	dumpOf := func(sql string) string {
		return "-- PostgreSQL database dump\n" + sql + "\n-- PostgreSQL database dump complete\n"
	}
	foreign := dumpOf("CREATE TABLE public.notes (body text);\n" +
		"COPY public.notes FROM stdin;\nCREATE EXTENSION only_a_row;\n\\.\n" +
		"CREATE POLICY own ON public.notes TO anon, authenticated USING (true);\nCREATE TABLE public.after ();")
	s.must(s.tools.CheckImport, foreign)
	s.fails(asClerk+s.tools.Import, foreign, "already exists", "--replace")
	s.must(asClerk+s.tools.ReplacingImport(), foreign)
	s.answers("SELECT tablename, tableowner FROM pg_tables WHERE schemaname = 'public' ORDER BY 1; "+
		"SELECT roles FROM pg_policies", "after|clerk\nnotes|clerk\n{anon,authenticated}")

	exotic := dumpOf("CREATE EXTENSION IF NOT EXISTS pg_graphql WITH SCHEMA graphql;\n" +
		"CREATE EXTENSION IF NOT EXISTS citext;\nCREATE EXTENSION IF NOT EXISTS \"my-vault\";")
	for _, script := range []string{s.tools.CheckImport, s.tools.Import, s.tools.ReplacingImport()} {
		s.fails(script, exotic, "lacks: my-vault, pg_graphql;")
	}
	s.fails(s.tools.ReplacingImport(), dumpOf("CREATE TABLE a ();\n\\connect postgres"), "connects to another database")
}

// TestMariaDBStagedImports: a replacing import drops what init scripts have created, and a dump that would break backups
// fails the check.
func TestMariaDBStagedImports(t *testing.T) {
	need.Time(t)
	t.Parallel()
	s := start(t, "mariadb")
	load := func(dump string) error {
		source := func(use func(io.Reader) error) error { return use(strings.NewReader(dump)) }
		return backups.LoadImport("mariadb", source, s.shell)
	}
	s.sql("CREATE TABLE seeded (n int)")
	const withGTIDs = "SET @@SESSION.SQL_LOG_BIN= 0;\nSET @@GLOBAL.GTID_PURGED=/*!80000 '+'*/ 'a:1-5,\nb:1';\n" +
		"CREATE TABLE logged AS SELECT @@sql_log_bin + 0 AS n;\n"
	if err := load(withGTIDs); err != nil {
		t.Fatal(err)
	}
	s.answers("SHOW TABLES; SELECT n FROM logged", "logged\n1")
	err := load("CREATE TABLE logged (n int); CREATE VIEW broken AS SELECT n FROM logged; DROP TABLE logged;")
	if err == nil || !strings.Contains(err.Error(), "could not be backed up") ||
		!strings.Contains(err.Error(), "drop the invalid view app.broken") {
		t.Errorf("a view without its table: %v", err)
	}
}

// TestMariaDBAddsWithoutReloading: reloading the previous data after a failure would drop what the app has written.
func TestMariaDBAddsWithoutReloading(t *testing.T) {
	need.Time(t)
	t.Parallel()
	s := start(t, "mariadb")
	add := s.tools.AddingImport(`restore --at "it's now"`)
	s.sql("CREATE TABLE logged (n int)")
	for _, head := range []string{
		"set sql_log_bin = 0;", "SET SESSION SQL_LOG_BIN=OFF;", "SET @@sql_log_bin=0;", "DELIMITER //\nDO 1//\nDELIMITER ;",
		"SET @@SESSION.SQL_LOG_BIN= 0;",
		"/*M!100101 SET @OLD_SQL_LOG_BIN=@@SQL_LOG_BIN, SQL_LOG_BIN=0 */;",
		"mysqldump: [Warning] Using a password on the command line interface can be insecure.",
	} {
		s.must(add, head+"\nINSERT INTO logged VALUES (@@sql_log_bin);\n")
	}
	s.answers("SELECT sum(n) FROM logged", "7")
	s.fails(add, "DELETE FROM logged;\nnonsense;", "at line 2", `run: restore --at "it's now"`)
	s.answers("SELECT sum(n) FROM logged", "7")
	s.fails(add, "CREATE TABLE half (n int);\nnonsense;", "has taken effect")
	s.answers("SHOW TABLES", "half\nlogged")
}

// TestAnImportCommitsItsLastTransaction: the clients would roll it back and exit with 0.
func TestAnImportCommitsItsLastTransaction(t *testing.T) {
	need.Time(t)
	t.Parallel()
	for _, kind := range []string{"postgres", "mariadb"} {
		s := start(t, kind)
		for _, script := range []string{s.tools.AddingImport("undo"), s.tools.ReplacingImport()} {
			s.must(script, "CREATE TABLE a (n int);\nBEGIN;\nINSERT INTO a VALUES (1);\n")
			s.answers("SELECT count(*) FROM a", "1")
		}
	}
}

// TestPostgresDumpsAsPeopleSaveThem: each loads like a plain dump, or is refused with the name of its format.
func TestPostgresDumpsAsPeopleSaveThem(t *testing.T) {
	need.Time(t)
	t.Parallel()
	s := start(t, "postgres")
	s.sql(`CREATE SCHEMA shop; CREATE TYPE shop.size AS ENUM ('s'); CREATE EXTENSION citext;
		CREATE TABLE a (id serial PRIMARY KEY, size shop.size); CREATE TABLE shop.b (a int REFERENCES a);
		CREATE INDEX ON shop.b (a); CREATE VIEW v AS SELECT id FROM a; CREATE POLICY p ON a USING (true);
		CREATE FUNCTION one() RETURNS int RETURN 1; INSERT INTO a DEFAULT VALUES; SELECT lo_create(0)`)
	dumpWith := func(flags string) string { return s.must(`pg_dump -U "$POSTGRES_USER" `+flags+` "$POSTGRES_DB"`, "") }
	clean := dumpWith("--clean")
	for _, dump := range []string{"\ufeff" + dumpWith(""), clean, dumpWith("--clean --if-exists"), dumpWith("-Ft")} {
		s.sql("INSERT INTO a DEFAULT VALUES")
		s.must(s.tools.ReplacingImport(), dump)
		s.answers("SELECT count(*) FROM v", "1")
	}
	s.sql("INSERT INTO a DEFAULT VALUES")
	s.must(s.tools.Import, clean)
	s.answers("SELECT count(*) FROM v", "1")
	for format, dump := range map[string]string{
		"xz": "\xfd7zXZ\x00", "zip": "PK\x03\x04", "bzip2": "BZh9", "zstd": "\x28\xb5\x2f\xfd", "UTF-16": "\xff\xfe-\x00",
		"tar": s.must("cd /tmp && echo 'SELECT 1;' >a.sql && tar -cz a.sql", ""),
	} {
		s.fails(s.tools.CheckImport, dump, format, "nothing was read")
	}
}

// TestADumpThatNamesItsDatabaseLoadsIntoTheApps, whichever program has written it.
func TestADumpThatNamesItsDatabaseLoadsIntoTheApps(t *testing.T) {
	need.Time(t)
	t.Parallel()
	const contents = "CREATE TABLE orders (id int);\nINSERT INTO orders VALUES (1);\n"
	for kind, c := range map[string]struct{ written, dump, clear, databases string }{
		"mariadb": {
			"DROP SCHEMA IF EXISTS shop;\ncreate schema\nshop;\nuse shop\n" + contents +
				"CREATE VIEW v AS SELECT shop.orders.id FROM shop.orders;\n",
			`MYSQL_PWD=$MARIADB_ROOT_PASSWORD mariadb-dump -u root --skip-comments --add-drop-database --databases shop`,
			"DROP DATABASE shop", "SELECT count(*) FROM information_schema.schemata WHERE schema_name = 'shop'",
		},
		"postgres": {
			"DROP DATABASE IF EXISTS shop;\nCREATE DATABASE shop;\nALTER DATABASE shop SET work_mem TO '7MB';\n\\c shop;\n" +
				contents + "CREATE VIEW v AS SELECT id FROM orders;\n",
			`pg_dump -U "$POSTGRES_USER" --create --clean shop`,
			"DROP DATABASE shop", "SELECT count(*) FROM pg_database WHERE datname = 'shop'",
		},
	} {
		s := start(t, kind)
		s.must(s.tools.Console, c.written)
		dumped := s.must(c.dump, "")
		s.must(s.tools.Console, c.clear+";")
		for _, dump := range []string{c.written, dumped} {
			for _, script := range []string{s.tools.ReplacingImport(), s.tools.AddingImport("undo")} {
				s.must(script, dump)
				s.answers("SELECT id FROM v; "+c.databases+"; DROP VIEW v; DROP TABLE orders", "1\n0")
			}
		}
		if kind == "postgres" {
			s.answers("SHOW work_mem", "7MB")
			s.fails(s.tools.CheckImport, c.written+"\\connect postgres\n", "one database at a time")
		}
	}
}

// TestPostgresImportsMeanWhatTheySay has the cases that generated files do not reach.
func TestPostgresImportsMeanWhatTheySay(t *testing.T) {
	need.Time(t)
	t.Parallel()
	s := start(t, "postgres")
	const table = "CREATE TABLE public.a (s text);\n"
	for _, c := range [][2]string{
		{"INSERT INTO a VALUES ('kept'); ROLLBACK;", "kept"},
		{"BEGIN; INSERT INTO a VALUES ('lost'); BEGIN; ROLLBACK AND CHAIN; INSERT INTO a VALUES ('kept'); END", "kept"},
		{"BEGIN; SET LOCAL my.note = 'in'; COMMIT; INSERT INTO a SELECT current_setting('my.note') || 'out';", "out"},
		{"SET client_encoding = 'SJIS';\nINSERT INTO a VALUES (E'\x95\x5c'), (E';COMMIT;');", "表\n;COMMIT;"},
		{"-- a line that ends as on an old Mac\rINSERT INTO a VALUES ('\nCOMMIT;');", "COMMIT;"},
	} {
		s.must(s.tools.Import, table+c[0])
		s.answers("TABLE a; DROP TABLE a", c[1])
	}
	for file, words := range map[string]string{
		"\\set ON_ERROR_STOP off\nSELECT 1/0;":   "division by zero",
		"COMMIT /* now */ WORK\n;\nSELECT 1/0;":  "division by zero",
		"COPY a FROM stdin;\nthe first of two\n": "cut off",
	} {
		s.fails(s.tools.Import, table+file, words, "nothing was imported")
		s.answers("SELECT to_regclass('a')", "")
	}
	// A new connection has the settings of its database, and none of the session before.
	s.must(s.tools.Import, "SET timezone = 'Asia/Tokyo'; CREATE DATABASE shop; ALTER DATABASE shop SET search_path = till;\n"+
		"\\connect shop\nCREATE SCHEMA till; CREATE TABLE a AS SELECT current_setting('timezone') = 'Asia/Tokyo';")
	s.answers("TABLE till.a", "f")
}

// TestMariaDBAdaptsEachSpelling of a definer and of the binary log's setting, wherever it is in its line.
func TestMariaDBAdaptsEachSpelling(t *testing.T) {
	need.Time(t)
	t.Parallel()
	s := start(t, "mariadb")
	s.must(s.tools.AddingImport("undo"), "DO 1; set\n`sql_log_bin`\n= 0; CREATE TABLE a AS SELECT @@sql_log_bin + 0 n; "+
		"create or replace definer = 'gone'@'10.%' view b as select n from a; CREATE DEFINER=gone VIEW c AS SELECT n FROM b;\n"+
		"CREATE DEFINER=root@localhost VIEW d AS SELECT n FROM c;")
	s.answers("SELECT n FROM d; SELECT definer FROM information_schema.views WHERE table_schema = 'app' ORDER BY table_name",
		"1\napp@%\napp@%\nroot@localhost")
}
