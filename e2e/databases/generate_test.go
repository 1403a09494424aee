package databases

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// schema is the SQL that fills a server.
type schema struct {
	strings.Builder
	rand  *rand.Rand
	roles []string
	names int
	busy  bool   // it has the procedure busy.work, which changes tables until it is ended
	flaw  string // why it cannot be restored, in the words of the proof; "" if it can
}

// generate returns the schema of a seed. Each third changes during its backup, each fourth has a flaw, and each
// fiftieth has thousands of tables.
func generate(seed int) *schema {
	g := &schema{rand: rand.New(rand.NewPCG(uint64(seed), 0)), roles: []string{"app"}}
	for range 1 + g.rand.IntN(3) {
		g.role()
	}
	g.database()
	if g.busy = seed%3 == 0; g.busy {
		g.add(busy)
	}
	if seed%50 == 0 {
		g.add(`SELECT format('CREATE SCHEMA t%s', s) FROM generate_series(1, 60) s \gexec`)
		g.add(`SELECT format('CREATE TABLE t%s.m%s (id bigserial PRIMARY KEY, name text UNIQUE)', s, m)
			FROM generate_series(1, 60) s, generate_series(1, 40) m \gexec`)
	}
	if g.rand.IntN(5) == 0 {
		name := g.name("db")
		g.add("CREATE DATABASE " + name + " TEMPLATE template0 OWNER " + g.pick(g.roles...) +
			g.pick("", " LOCALE 'C'", " CONNECTION LIMIT 9", " LOCALE_PROVIDER icu ICU_LOCALE 'de'") + ";\n\\connect " + name)
		g.database()
	}
	if seed%4 == 0 {
		f := flaws[seed/4%len(flaws)]
		g.add("SET search_path = public;\n" + f.sql)
		g.flaw = f.words
	}
	return g
}

func (g *schema) add(sql string) { g.WriteString(sql + "\n") }

func (g *schema) pick(from ...string) string { return from[g.rand.IntN(len(from))] }

// name returns a new name, quoted.
func (g *schema) name(start string) string {
	g.names++
	return fmt.Sprintf(`"%s%s%d"`, start, g.pick("", "", "", "_", " ", "Ü", `""`, "'", "; Type: ", "|", ".", "--"), g.names)
}

func (g *schema) role() {
	name := g.name("role")
	g.add("CREATE ROLE " + name + g.pick("", " LOGIN PASSWORD 'x'", " NOINHERIT CREATEDB", " LOGIN VALID UNTIL '2040-01-01'", " BYPASSRLS") + ";")
	g.add(g.pick("", "GRANT pg_monitor TO "+name+";", "ALTER ROLE "+name+" SET search_path = a, \"b c\";", "COMMENT ON ROLE "+name+" IS 'a role';"))
	if len(g.roles) > 1 {
		g.add("GRANT " + g.pick(g.roles[1:]...) + " TO " + name + g.pick(";", " WITH ADMIN OPTION;"))
	}
	g.roles = append(g.roles, name)
}

// database fills the database that psql is connected to.
func (g *schema) database() {
	g.add("SET synchronous_commit = off; SET client_min_messages = error;")
	for range 2 + g.rand.IntN(7) {
		g.feature(features...)
	}
	for range g.rand.IntN(3) {
		g.add(`ALTER DATABASE :"DBNAME" SET ` + g.pick("timezone = 'Asia/Tokyo'", "bytea_output = escape", "datestyle = 'German, DMY'",
			`search_path = "$user", "x y"`, "search_path = ''", "extra_float_digits = -3", `my.note = 'it''s a\b'`, "intervalstyle = sql_standard") + ";")
	}
	g.add(g.pick("", `REVOKE CONNECT ON DATABASE :"DBNAME" FROM PUBLIC;`, `GRANT CREATE ON DATABASE :"DBNAME" TO `+g.pick(g.roles...)+";",
		`COMMENT ON DATABASE :"DBNAME" IS E'two\nlines';`, `ALTER ROLE `+g.pick(g.roles...)+` IN DATABASE :"DBNAME" SET work_mem = '5MB';`))
}

// feature adds one of some features.
func (g *schema) feature(from ...string) {
	space := g.name("s")
	g.add("CREATE SCHEMA " + space + "; GRANT ALL ON SCHEMA " + space + " TO PUBLIC; SET search_path = " + space + ", public;")
	g.add(strings.NewReplacer("TABLE_", g.name("t"), "COLUMN_", g.name("c"), "ROLE_", g.pick(g.roles...), "OTHER_", g.pick(g.roles...),
		"ROWS_", fmt.Sprint(g.rand.IntN(3)*g.rand.IntN(300))).Replace(g.pick(from...)))
}

// features are what schemas are made of. Each gets a namespace of its own.
var features = []string{
	`CREATE TABLE TABLE_ (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, COLUMN_ text, f float8, at timestamptz, b bytea, j jsonb,
		i interval, m money, twice bigint GENERATED ALWAYS AS (id * 2) STORED);
	INSERT INTO TABLE_ (COLUMN_, f, at, b, j, i, m) SELECT (ARRAY[E'\\.', E'a\tb\n-- Name: x', '😀', NULL, ''])[n % 5 + 1], 1.0 / n,
		'2020-01-01'::timestamptz + n * interval '7 hours', sha256(n::text::bytea), jsonb_build_object('n', n), n * interval '-1 day 3 s', n
		FROM generate_series(1, ROWS_) n;
	UPDATE TABLE_ SET f = 'NaN' WHERE id % 3 = 0; CREATE INDEX ON TABLE_ USING gin (j); ALTER TABLE TABLE_ OWNER TO ROLE_;`,

	`CREATE TABLE TABLE_ (who name, COLUMN_ int); INSERT INTO TABLE_ SELECT 'w', generate_series(1, ROWS_);
	ALTER TABLE TABLE_ ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
	CREATE POLICY own ON TABLE_ TO ROLE_ USING (who = current_user); GRANT SELECT (who), INSERT ON TABLE_ TO OTHER_;`,

	`SELECT lo_from_bytea(0, convert_to(repeat('x', ROWS_ * 100), 'utf8')) AS lo \gset
	GRANT SELECT ON LARGE OBJECT :lo TO ROLE_; ALTER LARGE OBJECT :lo OWNER TO OTHER_; COMMENT ON LARGE OBJECT :lo IS 'a file';`,

	`CREATE EXTENSION IF NOT EXISTS citext SCHEMA public; CREATE TABLE TABLE_ (COLUMN_ citext UNIQUE);
	INSERT INTO TABLE_ SELECT 'Mail' || generate_series(1, ROWS_);`,

	`CREATE EXTENSION IF NOT EXISTS pg_trgm SCHEMA public; CREATE EXTENSION IF NOT EXISTS pgcrypto SCHEMA public;
	CREATE TABLE TABLE_ (s text, d bytea DEFAULT digest('a', 'sha1')); INSERT INTO TABLE_ VALUES (repeat('long line ', ROWS_ * 100));
	CREATE INDEX ON TABLE_ USING gin (s gin_trgm_ops);`,

	`CREATE TABLE TABLE_ (id int PRIMARY KEY, COLUMN_ text) PARTITION BY HASH (id);
	CREATE TABLE p0 PARTITION OF TABLE_ FOR VALUES WITH (MODULUS 2, REMAINDER 0);
	CREATE TABLE p1 PARTITION OF TABLE_ FOR VALUES WITH (MODULUS 2, REMAINDER 1);
	CREATE TABLE child (id int REFERENCES TABLE_ DEFERRABLE);
	INSERT INTO TABLE_ SELECT generate_series(1, ROWS_); INSERT INTO child SELECT id FROM TABLE_;`,

	`CREATE TYPE mood AS ENUM ('ok', 'sad'); CREATE DOMAIN small AS int CHECK (VALUE BETWEEN 0 AND 999 AND VALUE <> 998);
	CREATE TABLE TABLE_ (m mood[], n small, COLUMN_ varchar CHECK (COLUMN_ IN ('a', 'b')), r int4range, EXCLUDE USING gist (r WITH &&));
	INSERT INTO TABLE_ SELECT '{ok,sad}', n, 'a', int4range(n, n + 1) FROM generate_series(1, ROWS_) n;
	ALTER TABLE TABLE_ ADD CHECK (n < 0) NOT VALID; CREATE INDEX ON TABLE_ (n) WHERE COLUMN_ IN ('a', 'b');`,

	`CREATE TABLE TABLE_ (n int); CREATE FUNCTION bump() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$BEGIN
/*
-- Data for Name: not; Type: TABLE DATA; Schema: this; Owner: one
COMMIT;
*/ NEW.n = NEW.n + 1; RETURN NEW; END$$;
	CREATE TRIGGER bump BEFORE INSERT ON TABLE_ FOR EACH ROW EXECUTE FUNCTION bump(); INSERT INTO TABLE_ SELECT generate_series(1, ROWS_);
	REVOKE ALL ON FUNCTION bump FROM PUBLIC; CREATE PROCEDURE clean() BEGIN ATOMIC DELETE FROM TABLE_; END; ALTER PROCEDURE clean OWNER TO ROLE_;`,

	`CREATE TABLE TABLE_ AS SELECT generate_series(1, ROWS_) n; CREATE VIEW v AS SELECT n FROM TABLE_ WHERE n BETWEEN 1 AND 9;
	CREATE MATERIALIZED VIEW m AS SELECT count(*) FROM v; CREATE UNIQUE INDEX ON m (count); GRANT SELECT ON v, m TO ROLE_ WITH GRANT OPTION;
	SET ROLE ROLE_; GRANT SELECT ON v TO OTHER_; RESET ROLE; COMMENT ON VIEW v IS E'it''s\n\\a view';`,

	`CREATE SEQUENCE TABLE_ INCREMENT 3 CYCLE; SELECT setval($$TABLE_$$, ROWS_ + 1); GRANT USAGE ON TABLE_ TO ROLE_;
	ALTER DEFAULT PRIVILEGES FOR ROLE ROLE_ GRANT SELECT ON TABLES TO OTHER_;
	CREATE UNLOGGED TABLE nothing (); INSERT INTO nothing SELECT FROM generate_series(1, ROWS_);`,

	`CREATE TABLE TABLE_ (a int, gone int, b int); CREATE TABLE heir (c text) INHERITS (TABLE_); ALTER TABLE TABLE_ DROP gone;
	INSERT INTO heir SELECT n, -n, 'c' FROM generate_series(1, ROWS_) n; CREATE STATISTICS st ON a, b FROM TABLE_;`,
}

// busy has a queue that goes between no row and one, and two tables that agree after each transaction.
const busy = `CREATE SCHEMA busy; CREATE TABLE busy.queue (n int); CREATE TABLE busy.account AS SELECT 0 n; CREATE TABLE busy.entry (n int);
CREATE PROCEDURE busy.work() LANGUAGE plpgsql AS $$BEGIN
	FOR i IN 1..30000 LOOP
		IF i % 2 = 1 THEN INSERT INTO busy.queue VALUES (i); ELSE DELETE FROM busy.queue; END IF;
		UPDATE busy.account SET n = n + 1; INSERT INTO busy.entry VALUES (i);
		COMMIT; PERFORM pg_sleep(0.01);
	END LOOP;
END$$;`

// flaws are ways in which a database that runs cannot be restored. The last ones load without an error.
var flaws = []struct{ sql, words string }{
	{`CREATE FUNCTION ok(int) RETURNS bool RETURN true; CREATE TABLE flawed (n int CHECK (ok(n))); INSERT INTO flawed VALUES (1);
	CREATE OR REPLACE FUNCTION ok(int) RETURNS bool RETURN false;`, "violates check constraint"},
	{`CREATE FUNCTION k(n int) RETURNS int IMMUTABLE RETURN n; CREATE TABLE flawed AS SELECT generate_series(1, 2) n;
	CREATE UNIQUE INDEX ON flawed (k(n)); CREATE OR REPLACE FUNCTION k(n int) RETURNS int IMMUTABLE RETURN 0;`, "could not create unique index"},
	{`CREATE TABLE one (n int PRIMARY KEY); CREATE TABLE flawed (n int REFERENCES one);
	SET session_replication_role = replica; INSERT INTO flawed VALUES (1);`, "violates foreign key constraint"},
	{`CREATE TABLE one AS SELECT 1 n; CREATE FUNCTION total() RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM one';
	CREATE MATERIALIZED VIEW flawed AS SELECT total();`, `relation "one" does not exist`},
	{`CREATE TABLE flawed (n numeric); INSERT INTO flawed VALUES (1.26);
	UPDATE pg_attribute SET atttypmod = (5 << 16) + 1 + 4 WHERE attrelid = 'flawed'::regclass AND attname = 'n';`, "has other values"},
	{`CREATE SEQUENCE drawn; CREATE TABLE flawed (n int CHECK (nextval('drawn') > 0)); INSERT INTO flawed VALUES (1);
	CREATE MATERIALIZED VIEW lucky AS SELECT nextval('drawn');`, "sequence set public.drawn"},
	{`CREATE TABLE flawed (n int); CREATE FUNCTION wipe() RETURNS int BEGIN ATOMIC DELETE FROM flawed; SELECT 1; END;
	CREATE MATERIALIZED VIEW wiped AS SELECT wipe() FROM flawed; INSERT INTO flawed VALUES (1);`, "had 1 rows, and has 0"},
}
