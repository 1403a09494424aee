package databases

import (
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"slipway/e2e/need"
)

// TestTheFormsOfANewerPgDump: what pg_dump 18 writes for Postgres 15 loads there, and a mistake is still an error.
func TestTheFormsOfANewerPgDump(t *testing.T) {
	need.Time(t)
	t.Parallel()
	s := start(t, "postgres")
	const preamble = "SET statement_timeout = 0;\nSET transaction_timeout = 0;\nSET a_later_feature = off;\n" +
		"SELECT pg_catalog.set_config('search_path', '', false);\n"
	dumpOf := func(sql string) string {
		return "-- PostgreSQL database dump\n\\restrict key\n" + sql + "\n-- PostgreSQL database dump complete\n\\unrestrict key\n"
	}
	dump := dumpOf(preamble + "CREATE TABLE public.a (n int, \"m, m\" int);\n" +
		"CREATE TABLE public.b (\n    own int,\n    NOT NULL n,\n    NOT NULL \"m, m\"\n)\nINHERITS (public.a);\n" + preamble +
		"SELECT * FROM pg_catalog.pg_restore_relation_stats(\n\t'relname', 'a'\n);")
	// An older psql does not have \restrict in its help, and fails on it.
	const olderPsql = `psql() { case "$*" in --help*) ;; *'-f -') sed 's/^\\restrict/\\unknown/' | command psql "$@" ;; ` +
		`*) command psql "$@" ;; esac; }` + "\n"
	for _, script := range []string{s.tools.Import, s.tools.ReplacingImport(), olderPsql + s.tools.Import} {
		s.must(script, dump)
		s.answers("SELECT attrelid::regclass, attname FROM pg_attribute WHERE attnotnull AND attnum > 0 "+
			"AND attrelid IN ('a'::regclass, 'b'::regclass) ORDER BY attnum; DROP TABLE b, a", "b|n\nb|m, m")
	}
	s.fails(olderPsql+s.tools.Import, dumpOf("\\echo hello"), "line 3", "forbids")
	s.must(s.tools.Import, "-- without the header\nSET transaction_timeout = 0;\nCREATE TABLE orders (id integer);\n")
	for _, wrong := range []string{
		"SET foreign_key_checks = 0;", "SET transaction_timeout = '5s';", dumpOf(preamble + "SET serach_path = a;"),
		dumpOf(preamble + "TABLE public.orders;\nSET transaction_timeout = 0;"),
	} {
		s.fails(s.tools.Import, wrong, "unrecognized configuration parameter")
	}
	archive := []byte(s.must("pg_dump -U app -Fc app", ""))
	archive[6] = 99 // the minor version of the format
	for _, script := range []string{s.tools.CheckImport, s.tools.Import, s.tools.ReplacingImport()} {
		s.fails(script, string(archive), "too new for pg_restore (PostgreSQL) 15", "as plain SQL", "nothing was imported")
	}
	s.answers("SELECT count(*) FROM orders", "0")
}

// TestDumpsOfPgDump18: a generated database is the same after pg_dump 18 and an import as after pg_dump 15 and psql.
func TestDumpsOfPgDump18(t *testing.T) {
	need.Long(t)
	t.Parallel()
	pgDump := filepath.Join(need.Conda(t, "postgresql=18"), "bin", "pg_dump")
	own := ownTools["postgres"]
	for i, flags := range []string{"", "--create --clean", "--statistics", "--rows-per-insert=1000", "--quote-all-identifiers", "-Fc"} {
		g := &schema{rand: rand.New(rand.NewPCG(uint64(i), 0)), roles: []string{"app"}}
		for _, feature := range features {
			g.feature(feature)
		}
		g.add("CREATE TABLE parent (a int, b int); CREATE TABLE heir2 () INHERITS (parent); ALTER TABLE heir2 ALTER b SET NOT NULL; ANALYZE;")
		s := start(t, "postgres")
		s.sql(g.String())
		newer, err := exec.Command("nsenter", append([]string{"--target", s.pid, "--net", pgDump, "-h", "127.0.0.1", "-U", "app", "app"},
			strings.Fields(flags)...)...).Output()
		if err != nil {
			t.Fatal(err)
		}
		if flags == "-Fc" {
			s.fails(s.tools.CheckImport, string(newer), "unsupported version", "as plain SQL")
			continue
		}
		byClient, imported := start(t, "postgres"), start(t, "postgres")
		byClient.sql(s.must("pg_dump -U app app", ""))
		want := strings.Split(byClient.must(own.show, ""), "\n")
		for _, script := range []string{s.tools.Import, s.tools.ReplacingImport()} {
			imported.must(script, string(newer))
			if diff := firstDifference(want, strings.Split(imported.must(own.show, ""), "\n")); diff != "" {
				t.Errorf("pg_dump %s: %s", flags, diff)
			}
		}
		for _, each := range []*server{s, byClient, imported} {
			each.stop()
		}
	}
}
