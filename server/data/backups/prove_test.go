package backups

import (
	"errors"
	"hash/maphash"
	"io"
	"strings"
	"testing"

	"slipway/api"
	"slipway/internal/engines"
	"slipway/internal/engines/engine"
	"slipway/server/data/helper"
)

// Package e2e/databases has the proof with real servers. Here are the results that those do not give on demand.

const postgresSample = `-- Slipway dump 00ff of a PostgreSQL server
-- 00ff roles
ALTER ROLE reader WITH LOGIN PASSWORD 'secret';
-- 00ff database app
-- 00ff contents 
-- Name: f(); Type: FUNCTION; Schema: public; Owner: app
CREATE FUNCTION public.f() RETURNS int RETURN 1;
-- Data for Name: t; Type: TABLE DATA; Schema: public; Owner: app
COPY public.t (a, "b, c") FROM stdin;
1	x
2	y
\.
-- Name: i; Type: INDEX; Schema: public; Owner: app
CREATE INDEX i ON public.t (a) WHERE ((a > 0));
-- Name: TABLE t; Type: ACL; Schema: public; Owner: app
GRANT SELECT ON TABLE public.t TO reader;
-- 00ff properties
ALTER DATABASE :"DBNAME" SET timezone TO 'Asia/Tokyo';
-- 00ff end: database dump complete
`

const mysqlSample = "-- MySQL dump\nCREATE TABLE `t` (\n  `a` int,\n  KEY `i` (`a`),\n  CONSTRAINT `c` CHECK (`a` > 0)\n);\n" +
	"INSERT INTO `t` VALUES (1,'),(\\';'),(2,'y');\nDELIMITER ;;\nCREATE DEFINER=`app`@`%` PROCEDURE `p`()\nINSERT INTO `t` VALUES (3,'z') ;;\n" +
	"DELIMITER ;\n/*!50001 VIEW `v` AS select 1 */;\n-- Dump completed\n"

// proved returns the result for a backup whose load ends with an error, and whose second dump is again.
func proved(kind, dump string, load error, again string) api.Backup {
	b := api.Backup{Type: kind}
	Prove(&b, func(use func(io.Reader) error) error { return use(strings.NewReader(dump)) },
		Target{Shell: func(script string, _ io.Reader, out io.Writer) error {
			if load != nil || out == nil {
				return load
			}
			if script == engines.Of(kind).Tools().Count {
				again, _, _ = strings.Cut(again, "dump|")
			}
			_, err := io.WriteString(out, again)
			return err
		}})
	return b
}

// TestProofFindsDifferences: whatever a loaded backup lacks makes it damaged, but not another order or wording.
func TestProofFindsDifferences(t *testing.T) {
	long := strings.Repeat("x", 2*lineMax)
	for _, c := range []struct{ kind, old, now, says string }{
		{"postgres", "(a, \"b, c\") FROM stdin;\n1\tx\n2\ty", "(\"b, c\", a) FROM stdin;\ny\t2\nx\t1", ""},
		{"postgres", "((a > 0))", "(a > 0)", ""},
		{"postgres", "2\ty\n", "", "table public.t of database app had 2 rows, and has 1"},
		{"postgres", "1\tx\n2\ty", "1\ty\n2\tx", "has other values"},
		{"postgres", "2\ty", "2\ty" + long, "has other values"},
		{"postgres", "Name: i;", "Name: j;", "index public.i (owned by app) of database app is missing"},
		{"postgres", "FUNCTION; Schema: public; Owner: app", "FUNCTION; Schema: public; Owner: other", "function public.f()"},
		{"postgres", "GRANT SELECT", "GRANT ALL", "acl public.TABLE t"},
		{"postgres", "'secret'", "'other'", "ALTER ROLE reader … is different"},
		{"postgres", "Asia/Tokyo", "UTC", "of database app is different"},
		{"mysql", "(1,'),(\\';'),(2,'y')", "\n(2,'y'),\n(1,'),(\\';')", ""},
		{"mysql", ",(2,'y')", "", "table t had 2 rows, and has 1"},
		{"mysql", "'y'", "'y" + long + "'", "has other values"},
		{"mysql", "KEY `i`", "KEY `j`", "key t.i is missing"},
		{"mysql", "CONSTRAINT `c`", "", "constraint t.c is missing"},
		{"mysql", "PROCEDURE `p`", "PROCEDURE `q`", "procedure p is missing"},
		{"mysql", "VIEW `v`", "VIEW `w`", "view v is missing"},
	} {
		dump := map[string]string{"postgres": postgresSample, "mysql": mysqlSample}[c.kind]
		b := proved(c.kind, dump, nil, strings.Replace(dump, c.old, c.now, 1))
		if c.says == "" && (b.Status != api.BackupProved || b.Tables != 1 || b.Rows != 2) ||
			c.says != "" && (b.Status != api.BackupDamaged || !strings.Contains(b.Message, c.says)) || strings.Contains(b.Message, "secret") {
			t.Errorf("%.40q instead of %q: %s, %d rows: %s", c.now, c.old, b.Status, b.Rows, b.Message)
		}
	}
}

// TestOnlyWhatWasComparedIsProved: and only a backup that is at fault is damaged.
func TestOnlyWhatWasComparedIsProved(t *testing.T) {
	for _, c := range []struct {
		kind, dump string
		load       error
		again      string
		status     api.BackupStatus
		says       string
	}{
		{"postgres", postgresSample, &helper.ExitError{Code: engine.ExitRefused, Stderr: "no such role"}, postgresSample, api.BackupDamaged, "no such role"},
		{"postgres", postgresSample, &helper.ExitError{Code: 137}, postgresSample, api.BackupUntried, "code 137"},
		{"postgres", postgresSample, errors.New("the node is gone"), postgresSample, api.BackupUntried, "the node is gone"},
		{"postgres", postgresSample, nil, "", api.BackupUntried, "nothing was compared"},
		{"postgres", "", nil, "", api.BackupDamaged, "its end is missing"},
		{"redis", "REDIS", nil, "db0|2\ndump|", api.BackupUntried, "nothing was compared"},
		{"redis", "REDIS", nil, "db0|2\ndump|3", api.BackupDamaged, "it has 3 keys, and 2"},
	} {
		if b := proved(c.kind, c.dump, c.load, c.again); b.Status != c.status || !strings.Contains(b.Message, c.says) {
			t.Errorf("%s (%s), want %s (%s)", b.Status, b.Message, c.status, c.says)
		}
	}
}

// FuzzScan: any text can be read, and lacks nothing that it has.
func FuzzScan(f *testing.F) {
	f.Add(postgresSample)
	f.Add(mysqlSample)
	f.Fuzz(func(t *testing.T, dump string) {
		seed := maphash.MakeSeed()
		for _, kind := range []string{"postgres", "mysql"} {
			a, errA := scan(strings.NewReader(dump), dialectOf(kind), seed)
			b, errB := scan(strings.NewReader(dump), dialectOf(kind), seed)
			if errA != nil || errB != nil || a.lacks(b) != "" {
				t.Errorf("%s: %v, %v, %s", kind, errA, errB, a.lacks(b))
			}
		}
	})
}
