package rack

import (
	"fmt"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"slipway/e2e/bench"
	"slipway/e2e/s3"
)

// TestBenchPoint measures how long it takes until a bucket could restore a commit. It looks at the bucket itself,
// because a question to the rack would hurry the WAL. The rows go to the file in SLIPWAY_BENCH_POINT.
func TestBenchPoint(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_POINT")
	a := start(t).archived("point", migrated)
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
}

var walPiece = regexp.MustCompile(`/wal/[0-9A-F]{8}-([0-9A-F]{16})-([0-9A-F]{16})-`)

// hasWAL reports whether an object of the bucket has the WAL that ends at a position.
func hasWAL(name, position string) bool {
	at, err := strconv.ParseUint(position, 10, 64)
	m, hex := walPiece.FindStringSubmatch(name), fmt.Sprintf("%016X", at)
	return err == nil && m != nil && m[1] < hex && hex <= m[2]
}
