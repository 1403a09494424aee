package databases

import (
	"strings"
	"testing"

	"slipway/api"
	"slipway/e2e/need"
)

// measurements has FLOAT values with more than six digits, in tables where correcting them could change something else.
const measurements = "CREATE TABLE `pläce``s` (id int PRIMARY KEY, `l a t` float, lon float, price float(9,2), " +
	"twice float AS (lon * 2), seen timestamp DEFAULT '2020-01-02 03:04:05' ON UPDATE current_timestamp);\n" +
	"INSERT INTO `pläce``s` (id, `l a t`, lon, price) VALUES (1, 51.507351, NULL, 12345.67), (2, 0.5, 16777215, 1), " +
	"(3, 3.402823466e38, 1.2345678e-30, NULL);\n" + `
CREATE TABLE readings (value float, note text, raw blob, spot point, id uuid, flags bit(3), taken timestamp NULL);
INSERT INTO readings SELECT 1000 + seq / 7, 'é😀', 0x00ff, point(1, 2), uuid(), 5, now() FROM seq_1_to_2500;
CREATE TABLE unused (value float);
CREATE VIEW recent AS SELECT value FROM readings;
CREATE TABLE audit (n int);
CREATE TRIGGER audited AFTER UPDATE ON readings FOR EACH ROW INSERT INTO audit VALUES (1);
`

// TestMariaDBKeepsExactFloats: mariadb-dump alone rounds them to six digits.
func TestMariaDBKeepsExactFloats(t *testing.T) {
	need.Time(t)
	t.Parallel()
	const values = "SELECT `l a t` + 0e0, lon + 0e0, price + 0e0, seen FROM `pläce``s`; SELECT count(*) FROM audit; " +
		"SELECT sum(crc32(concat(id, value + 0e0))), hex(max(note)) FROM readings; " +
		"SELECT trigger_name FROM information_schema.triggers"
	s := start(t, "mariadb")
	s.must(s.tools.Console, measurements)
	want := s.must(s.tools.Console, values)
	if !strings.Contains(want, "16777215") || !strings.Contains(want, "C3A9F09F9880") {
		t.Fatalf("the console has stored\n%s", want)
	}
	same := func(after string, other *server) {
		t.Helper()
		if got := other.must(other.tools.Console, values); got != want {
			t.Errorf("after %s:\n%s\nwant:\n%s", after, got, want)
		}
	}
	start(t, "mariadb").judges(s.backup(), api.BackupProved, "")
	other := start(t, "mariadb")
	same("a restore", other.mustRestore(s.backup()))
	other.must(other.tools.ReplacingImport(), s.must(s.tools.Export, ""))
	same("an export", other)
	other.fails(other.tools.Import, "nonsense;", "the previous data has been put back")
	same("a failed import", other)

	s.must(s.tools.Console, "CREATE DATABASE more; CREATE TABLE more.a (f float); INSERT INTO more.a VALUES (1234567.75)")
	same("a restore of two databases", other.mustRestore(s.backup()))
	if got := other.must(other.tools.Console, "SELECT f + 0e0 FROM more.a"); !strings.Contains(got, "1234567.75") {
		t.Errorf("the second database has %s", got)
	}
}
