package databases

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/need"
)

var only = flag.Int("seed", 0, "generate the schema or file of this one seed instead of the usual ones")

// TestSchemas: a backup is proved if and only if a restore gives a server with an equal dump. pg_dumpall is the judge,
// and the generator knows beforehand which schemas cannot be restored.
func TestSchemas(t *testing.T) {
	need.Time(t)
	t.Parallel()
	first, last := 1, need.Size(4, 200)
	if *only != 0 {
		first, last = *only, *only
	}
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			g := generate(seed)
			s := start(t, "postgres")
			s.sql(g.String())
			dump := s.backupWhile(g.busy)
			want := s.dumpAll()
			s.stop()

			b := start(t, "postgres").prove(dump)
			restored := start(t, "postgres")
			difference := ""
			if err := restored.restore(dump); err != nil {
				difference = err.Error()
			} else if difference = firstDifference(want, restored.dumpAll()); g.busy {
				restored.answers("SELECT (SELECT sum(n) FROM busy.account) = (SELECT count(*) FROM busy.entry)", "t")
			}
			t.Logf("%s, %d tables with %d rows; flaw: %q", b.Status, b.Tables, b.Rows, g.flaw)
			status := map[bool]api.BackupStatus{true: api.BackupProved, false: api.BackupDamaged}[difference == ""]
			if b.Status != status || (difference == "") != (g.flaw == "") || !strings.Contains(b.Message, g.flaw) {
				t.Errorf("the backup is %s (%s); the flaw is %q; the restore differs by %q; repeat with -args -seed %d",
					b.Status, b.Message, g.flaw, difference, seed)
			}
		})
	}
}

// backupWhile makes a backup, while the tables of the schema busy change if there is one.
func (s *server) backupWhile(busy bool) string {
	s.t.Helper()
	if !busy {
		return s.backup()
	}
	s.must(clients["postgres"]+" -c 'CALL busy.work()' >/dev/null 2>&1 &", "")
	entries := func(beyond string) (now string) {
		await.For(s.t, "more entries", time.Minute, func() (string, bool) {
			now = s.sql("SELECT count(*) FROM busy.entry")
			return now, now != beyond
		})
		return now
	}
	before := entries("0")
	dump := s.backup()
	entries(before)
	s.sql("SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE query = 'CALL busy.work()'")
	return dump
}

var (
	// reworded is what a server words differently after it has parsed an expression again.
	reworded = strings.NewReplacer("(", "", ")", "", "::text[]", "", "::text", "")
	// incidental are the lines that say nothing about the data: among them the salted password of the resource.
	incidental = regexp.MustCompile(`^(--|$|\\(un)?restrict |ALTER ROLE app WITH )`)
)

// dumpAll returns the lines of pg_dumpall, with the rows of each table in order, and without those of the schema busy.
func (s *server) dumpAll() (all []string) {
	s.t.Helper()
	rows := -1 // where those of the present table begin
	busy := false
	for line := range strings.SplitSeq(s.must("pg_dumpall -U app", ""), "\n") {
		switch {
		case rows >= 0 && line == `\.`:
			slices.Sort(all[rows:])
			rows = -1
		case rows >= 0 && !busy:
			all = append(all, line)
		case rows < 0 && !incidental.MatchString(line):
			all = append(all, reworded.Replace(line))
			if strings.HasPrefix(line, "COPY ") {
				rows, busy = len(all), strings.HasPrefix(line, "COPY busy.")
			}
		}
	}
	return all
}

func firstDifference(want, got []string) string {
	want, got = append(want, "the end"), append(got, "the end")
	for i := range min(len(want), len(got)) {
		if want[i] != got[i] {
			return fmt.Sprintf("%.200s instead of %.200s", got[i], want[i])
		}
	}
	return ""
}
