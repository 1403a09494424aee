package rack

import (
	"fmt"
	"path/filepath"
	"strings"

	"slipway/e2e/awsfake"
)

// mariaDB returns a script that creates a database as RDS does: its user is no superuser. So it may create nothing for
// others, and triggers only if a group of parameters trusts it.
func mariaDB(i awsfake.Instance) string {
	trusts := map[string]int{"trusting": 1}[i.Parameters]
	return fmt.Sprintf(`export MYSQL_PWD=master; until mariadb-admin -s ping; do sleep 0.1; done; mariadb -e "
		SET GLOBAL log_bin_trust_function_creators = %d; CREATE DATABASE %s; CREATE USER %s IDENTIFIED BY '%s';
		GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, DROP, RELOAD, PROCESS, REFERENCES, INDEX, ALTER, SHOW DATABASES,
		CREATE TEMPORARY TABLES, LOCK TABLES, EXECUTE, REPLICATION CLIENT, CREATE VIEW, SHOW VIEW, CREATE ROUTINE,
		ALTER ROUTINE, CREATE USER, EVENT, TRIGGER, REPLICATION SLAVE ON *.* TO %[3]s WITH GRANT OPTION"`,
		trusts, i.Database, i.User, i.Password)
}

// bookshop returns the manifest of an app whose databases have these types.
func bookshop(orders, stock string) string {
	return `resources:
  orders: {type: ` + orders + `, image: 'postgres:15'}
  stock: {type: ` + stock + `, image: mariadb, options: {parameterGroupName: trusting}}
services:
  clerk: {image: 'postgres:15', command: sleep 100000, deployment: {watch: 1}, resources: [orders], scale: {cpu: 20, memory: 64}}
  store: {image: mariadb, command: sleep 100000, deployment: {watch: 1}, resources: [stock], scale: {cpu: 20, memory: 64}}
`
}

// movesDatabases moves the databases of an app to AWS, and one of them back. Each time, the app finds there what it has
// stored, and goes on.
func (a *atAWS) movesDatabases() {
	t, src := a.T, a.T.TempDir()
	deploy := func(orders, stock string) (said string, code int) {
		writeFile(t, filepath.Join(src, "slipway.yml"), bookshop(orders, stock))
		return a.Slipway("deploy", src, "-a", "books")
	}
	sql := func(service, client, query, want string) {
		t.Helper()
		got := a.Must("exec", service, "-a", "books", "--", "sh", "-c", client+` "`+query+`"`)
		if got = strings.Join(strings.Fields(got), " "); got != want {
			t.Errorf("%s finds %q, want %q", service, got, want)
		}
	}
	orders := func(query, want string) {
		t.Helper()
		sql("clerk", `psql "$ORDERS_URL" -v ON_ERROR_STOP=1 -qAtc`, query, want)
	}
	stock := func(query, want string) {
		t.Helper()
		sql("store", `mariadb -h "$STOCK_HOST" -P "$STOCK_PORT" -u "$STOCK_USER" -p"$STOCK_PASS" "$STOCK_NAME" -Ne`, query, want)
	}
	move := func(name, to, becomes, rows string) {
		t.Helper()
		contains(t, "the move of "+name, a.Must("resources", "move", name, "--to", to, "--yes", "-a", "books"),
			"Comparing... OK, 1 tables with "+rows+" rows in both", `Now write "type: `+becomes+`" for `+name)
	}
	if said, code := deploy("postgres", "mariadb"); code != 0 {
		t.Fatalf("databases in the rack: exit code %d\n%s", code, said)
	}
	orders(`CREATE EXTENSION pgcrypto; CREATE TABLE orders (id serial, title text);
		INSERT INTO orders (title) SELECT 'Emma' FROM generate_series(1, 1000)`, "")
	stock(`ALTER DATABASE CHARACTER SET latin1; CREATE TABLE books (title varchar(20)); INSERT INTO books VALUES ('Über'), ('a\nb');
		CREATE PROCEDURE seven() SELECT 7; SELECT @@character_set_database`, "latin1")
	// In the console, the user is another one.
	a.In("CREATE VIEW titles AS SELECT title FROM books; CREATE EVENT none ON SCHEDULE EVERY 1 DAY DO DELETE FROM books;\n"+
		"CREATE TRIGGER loud BEFORE INSERT ON books FOR EACH ROW SET NEW.title = UPPER(NEW.title);\n").
		Must("resources", "console", "stock", "-a", "books")

	move("orders", "aws", "rds-postgres", "1000")
	move("stock", "aws", "rds-mariadb", "2")
	orders("INSERT INTO orders (title) VALUES ('Sanditon') RETURNING id; SELECT count(*), max(ssl::int) FROM orders, pg_stat_ssl WHERE pid = pg_backend_pid()", "1001 1001|1")
	stock("INSERT INTO books VALUES ('Sanditon'); SELECT * FROM titles; CALL seven(); SELECT @@character_set_database, @@log_bin", `Über a\nb SANDITON 7 latin1 1`)
	if said, code := deploy("postgres", "rds-mariadb"); code == 0 || !strings.Contains(said, `write "type: rds-postgres" in the manifest`) {
		t.Errorf("with the old manifest: exit code %d\n%s", code, said)
	}

	if said, code := a.Slipway("resources", "move", "stock", "--to", "rack", "--yes", "-a", "books"); code == 0 || !strings.Contains(said, "slipway resources delete resource-stock -a books") {
		t.Errorf("over the old data: exit code %d\n%s", code, said)
	}
	a.Must("resources", "delete", "resource-stock", "--yes", "-a", "books")
	move("stock", "rack", "mariadb", "3")
	stock("INSERT INTO books VALUES ('Emma'); SELECT * FROM titles; CALL seven(); SELECT @@character_set_database", `Über a\nb SANDITON EMMA 7 latin1`)
	contains(t, "the host", a.Must("exec", "store", "-a", "books", "--", "sh", "-c", "echo $STOCK_HOST"), "resource-stock")
	if said, code := deploy("rds-postgres", "mariadb"); code != 0 {
		t.Errorf("with the new manifest: exit code %d\n%s", code, said)
	}
	orders("SELECT count(*) FROM orders", "1001")
}
