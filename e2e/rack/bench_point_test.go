package rack

import (
	"flag"
	"fmt"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/bench"
	"slipway/e2e/s3"
)

var restoredMB = flag.Int("restored-mb", 1024, "the size of the database of TestBenchPoint and TestBenchClone")

// TestBenchPoint measures the archive of a Postgres database. The rows go to the file in SLIPWAY_BENCH_POINT.
func TestBenchPoint(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_POINT")
	a := start(t).archived("point", strings.Replace(migrated, "mem: 128", "mem: 1024", 1))
	a.commitsToBucket(rows)

	a.fill(*restoredMB)
	a.Must("resources", "backup", "database", "--base", "-a", a.app)
	point := api.FormatMoment(time.Now())
	var ours, plain []time.Duration
	for range 3 {
		plain = append(plain, a.baseBackup())
		windows := len(a.archive().Windows)
		began := time.Now()
		a.restore("--at", point)
		ours = append(ours, time.Since(began))
		a.awaitWindows(windows + 1) // its base backup would slow the next round
	}
	if got := a.sql("database", "SELECT count(*) / 1024 FROM lines"); got != fmt.Sprint(*restoredMB) {
		t.Errorf("%s MB were restored", got)
	}
	rows.Add("restore_to_a_point", bench.Median(ours).Seconds(), "s", "pg_basebackup", bench.Median(plain).Seconds(),
		fmt.Sprintf("%d MB, by CLI until the database accepts connections on them; median of 3; limit 2 times", *restoredMB))
}

// commitsToBucket measures how long it takes until the bucket could restore a commit. It looks at the bucket itself,
// because a question to the rack would hurry the WAL.
func (a withArchive) commitsToBucket(rows *bench.Report) {
	bucket := s3.New("backups", "ann", "secret")
	server := httptest.NewServer(bucket)
	defer server.Close()
	a.In("secret").Must("rack", "bucket", "set", "backups", "--access-key", "ann", "--endpoint", server.URL)
	a.sql("database", "CREATE TABLE orders (n int)")
	a.Await("the archive in the bucket", 2*time.Minute, func() (string, bool) { return "", len(a.archive().InBucket) > 0 })
	var took []time.Duration
	for range 10 {
		committed := a.sql("database", "INSERT INTO orders VALUES (1); SELECT pg_current_wal_flush_lsn() - '0/0'")
		began := time.Now()
		a.Await("the commit in the bucket", time.Minute, func() (string, bool) {
			return "", slices.ContainsFunc(bucket.Names(), func(name string) bool { return hasWAL(name, committed) })
		})
		took = append(took, time.Since(began))
	}
	rows.Add("commit_to_bucket", slices.Max(took).Seconds(), "s", "the limit", 10,
		"a commit of Postgres until a bucket on the same machine has its WAL; the longest of 10")
	a.Must("rack", "bucket", "remove")
}

var walPiece = regexp.MustCompile(`/wal/[0-9A-F]{8}-([0-9A-F]{16})-([0-9A-F]{16})-`)

// hasWAL reports whether an object of the bucket has the WAL that ends at a position.
func hasWAL(name, position string) bool {
	at, err := strconv.ParseUint(position, 10, 64)
	m, hex := walPiece.FindStringSubmatch(name), fmt.Sprintf("%016X", at)
	return err == nil && m != nil && m[1] < hex && hex <= m[2]
}
