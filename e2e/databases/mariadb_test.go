package databases

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/need"
)

// store has what a dump of the app's database alone would lose. Root loads it.
const store = `SET NAMES utf8mb4;
ALTER DATABASE app CHARACTER SET latin1;
CREATE TABLE users (id int PRIMARY KEY, name varchar(20) CHARSET utf8mb4, b blob, KEY by_name (name), CHECK (id > 0));
INSERT INTO users VALUES (1, '😀', 0x00ff), (2, 'it''s ),(\\;', NULL);
CREATE DEFINER = app VIEW names AS SELECT name FROM users;
CREATE DEFINER = app TRIGGER up BEFORE INSERT ON users FOR EACH ROW SET new.name = upper(new.name);
CREATE DEFINER = app FUNCTION two() RETURNS int DETERMINISTIC RETURN 2;
CREATE EVENT daily ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO DELETE FROM users;
CREATE ROLE staff; CREATE USER reader IDENTIFIED BY 'reads'; GRANT staff TO reader; GRANT SELECT (id, name) ON users TO reader;
CREATE TABLE dropped (n int); GRANT SELECT ON dropped TO reader; DROP TABLE dropped;
`

const queue = "CREATE DATABASE app_queue; GRANT ALL ON app_queue.* TO app; CREATE TABLE app_queue.jobs AS SELECT 7 id;"

// large has a value that a server accepts, but not in hexadecimal, as a dump has it.
const large = "CREATE TABLE files (b longblob); INSERT INTO files VALUES (repeat(0xfe, 10000000));"

func (s *server) hasStore(queued bool) {
	s.t.Helper()
	s.answers("INSERT INTO users (id, name) VALUES (3, 'c'); SELECT name FROM names ORDER BY hex(name); DELETE FROM users WHERE id = 3;"+
		"SELECT two(), @@character_set_database, hex(b) FROM users WHERE id = 1", "C\nit's ),(\\\\;\n😀\n2\tlatin1\t00FF")
	if queued {
		s.answers("SELECT id, length(b), @@max_allowed_packet FROM app_queue.jobs, files", "7\t10000000\t16777216")
	}
	reader := `MARIADB_USER=reader MARIADB_PASSWORD=reads; ` + clients["mariadb"]
	s.must(reader, "SELECT id FROM users; SET ROLE staff")
	s.fails(reader, "SELECT b FROM users", "denied")
}

// TestMariaDBBackupIsWhole: all databases come back with accounts and grants, wherever they are restored.
func TestMariaDBBackupIsWhole(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := start(t, "mariadb")
	s.must(s.tools.Console, store)
	older, single := s.must(s.tools.Export, ""), s.backup()
	s.hasOthers("")
	s.must(s.tools.Console, queue+large)
	s.hasOthers("app_queue")
	dump := s.backup()
	start(t, "mariadb").judges(older, api.BackupProved, "only the database of the app")
	start(t, "mariadb").judges(single, api.BackupProved, "")
	if b := start(t, "mariadb").judges(dump, api.BackupProved, ""); b.Tables != 3 || b.Rows != 4 {
		t.Errorf("%d tables with %d rows", b.Tables, b.Rows)
	}
	other := startAs(t, "mariadb", variant{env: map[string]string{
		"MARIADB_USER": "clerk", "MARIADB_DATABASE": "till", "MARIADB_PASSWORD": "other", "MARIADB_ROOT_PASSWORD": "other",
	}})
	other.mustRestore(single).hasStore(false)
	other.mustRestore(dump).hasStore(true)
	other.mustRestore(older).answers("SELECT count(*) FROM names", "2")

	imported := start(t, "mariadb")
	imported.must(imported.tools.Import, dump)
	imported.hasStore(true)
	imported.fails(imported.tools.Import, dump, "several databases")

	s.must(s.tools.Console, "DELETE FROM users; DROP DATABASE app_queue; GRANT ALL ON app.* TO reader")
	s.mustRestore(dump).hasStore(true)

	broken := strings.Replace(dump, "CREATE TABLE `jobs`", "CREATE TABEL `jobs`", 1)
	start(t, "mariadb").judges(broken, api.BackupDamaged, "TABEL")
	s.fails(s.tools.Replace, older+"CREATE TABEL a;", "TABEL", "the previous data has been put back")
	s.fails(s.tools.Replace, dump[:len(dump)/2], "its end is missing")
	s.hasStore(true)
	if left := s.must("ls /var/lib/mysql", ""); strings.Contains(left, "slipway") {
		t.Errorf("the volume has\n%s", left)
	}
}

// TestMariaDBLargeValues: an export has values above the limit of the client. A server elsewhere keeps its own limit, so
// data that could not be loaded there again are not touched.
func TestMariaDBLargeValues(t *testing.T) {
	need.Time(t)
	t.Parallel()
	s := start(t, "mariadb")
	s.must(s.tools.Console, "SET GLOBAL max_allowed_packet = 32 << 20")
	s.sql(strings.Replace(large, "10000000", "26000000", 1))
	if _, err := s.run("("+s.tools.Export+") >/dev/null", ""); err != nil {
		t.Error(err)
	}
	const elsewhere = "RESOURCE_HOST=192.0.2.1 RESOURCE_PORT=3306\n"
	s.fails(elsewhere+s.tools.Import, "nonsense;", "max_allowed_packet", "nothing was changed")
	s.answers("SELECT length(b) FROM files; UPDATE files SET b = left(b, 10000000)", "26000000")
	s.fails(elsewhere+s.tools.Import, "nonsense;", "the previous data has been put back")
	s.answers("SELECT length(b) FROM files", "10000000")

	// With backups at AWS, nothing is reloaded over what the app writes meanwhile, which the first line stands for.
	s.fails(elsewhere+s.tools.AddingImport("restoreFrom: db"), "UPDATE files SET b = 'new'; COMMIT; DELETE FROM files; nonsense;",
		"{restoreFrom: db, restoreTime: \"2")
	s.answers("SELECT b FROM files", "new")
}

// TestMariaDBProofSeesValues: a backup that loads without an error, but not with its values, is damaged.
func TestMariaDBProofSeesValues(t *testing.T) {
	need.Time(t)
	t.Parallel()
	s := start(t, "mariadb")
	s.sql("CREATE TABLE a (name varchar(20)); INSERT INTO a VALUES ('a long name')")
	start(t, "mariadb").judges(strings.Replace(s.backup(), "varchar(20)", "varchar(2)", 1), api.BackupDamaged, "table a has other values")
}

// foreign is a dump of a database with another name, whose objects belong to an account that is not here.
const foreign = "-- MySQL dump 10.13\nCREATE DATABASE shop;\nUSE `shop`;\n" +
	"DROP TABLE IF EXISTS orders; CREATE TABLE orders (id int PRIMARY KEY, s varchar(60));\nINSERT INTO orders VALUES\n(1, 'CREATE DEFINER=`admin`@`%`');\n" +
	"DELIMITER ;;\n/*!50003 CREATE*/ /*!50017 DEFINER=`admin`@`%`*/ /*!50003 TRIGGER up BEFORE INSERT ON orders FOR EACH ROW SET new.s = upper(new.s) */;;\n" +
	"DELIMITER ;\nDROP VIEW IF EXISTS ids;\n/*!50001 CREATE ALGORITHM=UNDEFINED */\n/*!50013 DEFINER=`admin`@`%` SQL SECURITY DEFINER */\n" +
	"/*!50001 VIEW ids AS SELECT id FROM orders */;\n-- Dump completed\n"

// TestMariaDBImports: dumps of other servers end up in the database of the app, and belong to its user.
func TestMariaDBImports(t *testing.T) {
	need.Time(t)
	t.Parallel()
	s := start(t, "mariadb")
	broken := strings.Replace(foreign, "DROP VIEW", "DROP VEIW", 1)
	s.fails(s.tools.Import, broken, "VEIW", "the previous data has been put back")
	s.answers("SHOW TABLES", "")
	for range 2 { // into an empty database, and into one with tables
		s.must(s.tools.Import, foreign)
		s.answers("INSERT INTO orders VALUES (2, 'a'); SELECT s FROM orders JOIN ids USING (id) ORDER BY id", "CREATE DEFINER=`admin`@`%`\nA")
	}
	s.fails(s.tools.Import, broken, "VEIW", "the previous data has been put back")
	s.answers("SELECT count(*) FROM ids", "2")

	const adminer = "-- Adminer 4.8.1 MySQL 8.0.36 dump\n\ncreate table adm (x int);\n"
	s.fails(s.tools.Import, adminer, "its end is missing")
	s.must(s.tools.Import, adminer+"\n-- 2026-01-01 10:00:00\n")
	const two = "CREATE DATABASE one;\nUSE one;\nCREATE TABLE a (n int);\nCREATE DATABASE two;\nUSE two;\nCREATE TABLE b (n int);\n"
	s.fails(s.tools.Import, two+"USE mysql;\n", "accounts of this server")
	s.fails(s.tools.Import, two+"nonsense;", "the previous data has been put back")
	s.must(s.tools.Import, two)
	s.answers("SELECT count(*) FROM adm, one.a, two.b", "0")
	if left := s.must(s.tools.Console, "SHOW DATABASES"); strings.Contains(left, "slipway") || strings.Contains(left, "shop") {
		t.Errorf("the server has the databases\n%s", left)
	}
}

// TestMariaDBBackupWaitsForAConnection: it fails while even that of root stays taken, and is whole if one becomes free.
func TestMariaDBBackupWaitsForAConnection(t *testing.T) {
	need.Time(t)
	t.Parallel()
	s := start(t, "mariadb")
	s.must(s.tools.Console, store+"SET GLOBAL max_connections = 10")
	const input = "{ echo 'SELECT 1;'; until test -e /tmp/free; do sleep 0.5; done; }"
	for range 11 {
		s.must("{ "+input+" | ("+strings.TrimSpace(s.tools.Console)+" -Nn); } >>/tmp/held 2>&1 &", "")
	}
	await.For(t, "all connections taken", time.Minute, func() (string, bool) {
		out := s.must("cat /tmp/held", "")
		return out, out == strings.Repeat("1\n", 11)
	})
	s.fails(s.tools.Backup, "", "Too many connections")
	dump := s.must("(sleep 2; : >/tmp/free) &\n"+s.tools.Backup, "")
	s.mustRestore(dump).hasStore(false)
}
