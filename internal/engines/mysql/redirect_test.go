package mysql

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// redirected returns a dump as it is loaded into the database app, or why it is refused.
func redirected(t *testing.T, dump string) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "dump"), []byte(dump), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "sh", "-c", script("pieces.sh")+`export LC_ALL=C EDITS=edits APP=app
		FOUND=$(tr '\0' ' ' <dump | pieces | KNOWN=root@localhost awk "$0") || exit
		pieces <dump | DEFINER=DEFINER=me FOUND=$FOUND awk "$1"`, surveyProgram(), redirectProgram())
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if code := cmd.ProcessState.ExitCode(); code != 0 && code != 65 {
		t.Fatalf("%v: %s", err, out)
	}
	return strings.TrimSuffix(string(out), "\n")
}

// redirections have a dump and what becomes of it; "" if it stays as it is.
var redirections = map[string][2]string{
	"a desktop client": {"-- Exported\nCREATE DATABASE IF NOT EXISTS `shop`;\nUSE `shop`;", "-- Exported\nDO 0;\nUSE app;"},
	"mariadb-dump": {
		"/*M!999999\\- enable the sandbox mode */\n/*!40000 DROP DATABASE IF EXISTS `a b`*/;\n" +
			"CREATE DATABASE /*!32312 IF NOT EXISTS*/ `a b` /*!40100 DEFAULT CHARACTER SET latin1 */;\nUSE `a b`;",
		"/*M!999999\\- enable the sandbox mode */\nDO 0;\nDO 0;\nUSE app;"},
	"one line":          {"drop schema shop; create schema shop;use shop ; do 1;", "DO 0; DO 0;use app ; do 1;"},
	"several lines":     {"CREATE OR REPLACE\r\nDATABASE Shop\r\n;\r\nUSE\r\n shop;", "DO 0\n\n;\r\nUSE\r\n app;"},
	"no semicolon":      {"use my-shop\nCREATE TABLE `my-shop`.a (n int);", "use app\nCREATE TABLE app.a (n int);"},
	"client commands":   {"\\u shop\nconnect shop\nUSE 'shop';", "\\u app\nconnect app\nUSE app;"},
	"another delimiter": {"DELIMITER $$\nUSE shop$$\nDELIMITER ;\nUSE shop;", "DELIMITER $$\nUSE app$$\nDELIMITER ;\nUSE app;"},
	"only qualifiers":   {`CREATE SCHEMA "shop"; CREATE TABLE "shop"."a" (n int);`, `DO 0; CREATE TABLE app."a" (n int);`},
	"a view": {"USE shop; ALTER DATABASE shop COLLATE c; CREATE VIEW v AS SELECT shop.f(1) FROM b, shop.a;",
		"USE app; ALTER DATABASE app COLLATE c; CREATE VIEW v AS SELECT app.f(1) FROM b, app.a;"},
	"a table with the name": {
		"USE shop; SELECT shop.id, shop.shop.id FROM (shop.shop JOIN shop.a ON shop.id = a.id) WHERE shop.id;",
		"USE app; SELECT shop.id, app.shop.id FROM (app.shop JOIN app.a ON shop.id = a.id) WHERE shop.id;"},
	"rows": {
		"USE shop;\nINSERT INTO shop.a VALUES ('shop.a\\'\x00\nUSE other;\n'),(1.5);\nINSERT INTO shop.a VALUES (shop.f());",
		"USE app;\nINSERT INTO app.a VALUES ('shop.a\\'\x00\nUSE other;\n'),(1.5);\nINSERT INTO app.a VALUES (app.f());"},
	"no escapes": {"SET sql_mode = 'NO_BACKSLASH_ESCAPES'; DO '\\'; USE shop;", "SET sql_mode = 'NO_BACKSLASH_ESCAPES'; DO '\\'; USE app;"},
	"a grant":    {"USE shop; GRANT ALL ON shop.* TO a;", "USE app; GRANT ALL ON app.* TO a;"},

	"a long line": {"USE shop; DO " + strings.Repeat("shop.f('shop.a'), ", 300) + "1;",
		"USE app; DO " + strings.Repeat("app.f('shop.a'), ", 300) + "1;"},
	"definers": {"CREATE DEFINER=`a`@`%` VIEW v AS SELECT '\nCREATE DEFINER=`a`@`%`'; CREATE DEFINER=root@localhost VIEW w;",
		"CREATE DEFINER=me VIEW v AS SELECT '\nCREATE DEFINER=`a`@`%`'; CREATE DEFINER=root@localhost VIEW w;"},
	"a comment before DELIMITER": {"DO 1; /* a\nb */\nDELIMITER //\nDO 2", "DO 1;\n\nDELIMITER //\nDO 2\n//\nDELIMITER ;"},
	"settings": {"/*!1 SET @a = ', sql_log_bin=0', SESSION sql_log_bin = OFF */; SET @@GLOBAL.GTID_PURGED='a,\nb';",
		"/*!1 SET @a = ', sql_log_bin=0', @slipway_unused = 0 */; SET @slipway_unused = 0\n;"},

	"no database":        {"CREATE TABLE a (n int); SELECT 1 FROM a\nUSE INDEX (i);"},
	"only in comments":   {"/*\nUSE shop;\n*/ -- USE shop;\n# it's\nDO \"\nUSE shop;\n\";"},
	"two databases":      {"USE shop; CREATE TABLE a (n int); USE queue;"},
	"two created":        {"CREATE DATABASE shop; CREATE DATABASE queue; USE shop;"},
	"two spellings":      {"CREATE DATABASE shop; CREATE DATABASE Shop; USE shop;"},
	"the app's and more": {"INSERT INTO a VALUES (1); CREATE DATABASE queue; USE queue;"},
	"a second qualifier": {"USE shop; CREATE TABLE queue.a (n int);"},
	"the same rows":      {"USE shop;\nINSERT INTO a VALUES (1);\nINSERT INTO a VALUES (2); USE queue;"},
	"an empty database":  {"CREATE DATABASE queue;"},
	"none is selected":   {"INSERT INTO queue.jobs VALUES (1);"},
}

func TestADumpOfOneDatabaseIsRedirected(t *testing.T) {
	for name, c := range redirections {
		if got, want := redirected(t, c[0]), cmp.Or(c[1], c[0]); got != want {
			t.Errorf("%s: got\n%q, want\n%q", name, got, want)
		}
	}
}

func TestADumpThatCannotBeRedirectedIsRefused(t *testing.T) {
	for dump, want := range map[string]string{
		"use mysql\n": "the accounts",
		"USE shop;\nPREPARE s FROM 'DELETE FROM `shop`.a';":                                 "line 2 names it in a string",
		"USE shop;\nDELIMITER //\nCREATE PROCEDURE p() BEGIN DO 1; DROP SCHEMA shop; END//": "line 3 creates or drops it",
	} {
		if got := redirected(t, dump); !strings.Contains(got, want) || !strings.HasSuffix(got, "nothing was imported") {
			t.Errorf("%q: got %q, want %q", dump, got, want)
		}
	}
}

// FuzzRedirect checks that the scripts end, and keep the number of each line.
func FuzzRedirect(f *testing.F) {
	for _, c := range redirections {
		f.Add(c[0])
	}
	f.Fuzz(func(t *testing.T, dump string) {
		got := redirected(t, dump+"\n")
		added := strings.Count(got, "\n") - strings.Count(dump, "\n")
		ended := added == 2 && strings.HasSuffix(got, "\nDELIMITER ;")
		if !strings.HasSuffix(got, "nothing was imported") && added != 0 && !ended {
			t.Errorf("%q has become %q", dump, got)
		}
	})
}
