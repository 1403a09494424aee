package databases

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"slipway/e2e/bench"
	"slipway/e2e/need"
)

// longInsert returns a file with one INSERT of about that size on one line, and its number of rows. The rows have all the
// signs that change how SQL is read.
func longInsert(kind string, size int) (file string, rows int) {
	escaped := map[string]string{"postgres": `E'a\\b\'c'`, "mariadb": `'a\\b\'c'`}[kind]
	var b strings.Builder
	b.WriteString("CREATE TABLE u (id int, name text, hash text, note text);\nINSERT INTO u VALUES ")
	for b.Len() < size {
		if rows++; rows%100 == 0 {
			b.WriteString("/* it's; */")
		}
		fmt.Fprintf(&b, `(%d,'O''Neil; -- "%[1]d"','$2a$10$abcdefghijklmnopqrstuv%[1]d',%s),`, rows, escaped)
	}
	return strings.TrimSuffix(b.String(), ",") + ";\n", rows
}

// TestOneLongInsert: all rows of a line of many pieces arrive, with each awk. TestBenchLongInsert measures the time.
func TestOneLongInsert(t *testing.T) {
	need.Time(t)
	t.Parallel()
	for _, kind := range []string{"postgres", "mariadb"} {
		s := start(t, kind)
		file, rows := longInsert(kind, 300_000)
		for _, awk := range awks {
			s.must(s.withAwk(awk)+s.tools.AddingImport("undo"), file)
			s.answers(`SELECT count(*) FROM u WHERE name = concat('O''Neil; -- "', id, '"') AND length(note) = 5 `+
				`AND hash = concat('$2a$10$abcdefghijklmnopqrstuv', id); DROP TABLE u`, fmt.Sprint(rows))
		}
	}
}

// TestBenchLongInsert measures the import of one INSERT beside the database's own client.
func TestBenchLongInsert(t *testing.T) {
	report := bench.To(t, "SLIPWAY_BENCH_INSERT")
	for _, kind := range []string{"postgres", "mariadb"} {
		s, own := start(t, kind), ownTools[kind]
		if kind == "mariadb" {
			s.must(s.tools.Console, "SET GLOBAL max_allowed_packet = 1 << 30")
		}
		for _, megabytes := range []float64{0.5, 2, 8, 32} {
			file, _ := longInsert(kind, int(megabytes*1e6))
			seconds := func(script string) float64 {
				s.must(own.empty, "")
				began := time.Now()
				s.must(script, file)
				return time.Since(began).Seconds()
			}
			plain := seconds(own.load)
			for _, awk := range awks {
				report.Add(fmt.Sprintf("long_insert_%s_%s_%gmb", kind, awk, megabytes),
					seconds(s.withAwk(awk)+s.tools.AddingImport("undo")), "s", "the database's client", plain,
					"the script of an import that adds, for one INSERT on one line")
			}
		}
	}
}
