package wal

import (
	"flag"
	"fmt"
	"io"
	"strconv"
	"testing"

	"filippo.io/age"

	"slipway/api"
	"slipway/e2e/bench"
	"slipway/internal/engines"
	"slipway/server/data/backups"
)

var weekMB = flag.Int("week-mb", 1000, "the size of the database of TestBenchWeek")

// orders returns statements that add so many orders to a table with two indexes.
func orders(n int) string {
	return fmt.Sprintf(`CREATE TABLE IF NOT EXISTS orders (id bigserial PRIMARY KEY, customer int, placed timestamptz,
		status text, total numeric(10, 2), email text, address text, payment text);
	CREATE INDEX IF NOT EXISTS by_customer ON orders (customer);
	INSERT INTO orders (customer, placed, status, total, email, address, payment)
	SELECT c, timestamptz '2026-01-01' + i * interval '7 s', (ARRAY['new', 'paid', 'shipped', 'returned'])[1 + c %% 4],
		random() * 500, 'customer' || c || '@example.com', c %% 900 || ' Market Street, Springfield', md5(random()::text)
	FROM (SELECT i, (random() * 100000)::int AS c FROM generate_series(1, %d) i) s;`, n)
}

func (s *server) size() float64 {
	size, err := strconv.ParseFloat(s.sql("SELECT pg_database_size(current_database())"), 64)
	if err != nil {
		s.t.Fatal(err)
	}
	return size
}

// dump returns the size of the file of a nightly dump.
func (l *leader) dump(db *server) api.Bytes {
	//lint:ignore SA1019 released versions read only backups with X25519 keys
	key, err := age.GenerateX25519Identity()
	l.check(err)
	file := &meter{w: io.Discard, limit: api.TiB}
	l.check(backups.Write(file, key.Recipient(),
		func(w io.Writer) error { return db.shell(l.t.Context(), engines.Of("postgres").Tools().Backup, nil, w) },
		func() (map[string]int64, error) { return map[string]int64{}, nil }))
	return file.n
}

// TestBenchWeek measures the disk space of a week of backups of an idle Postgres. Only the leader's clock is driven, so
// nothing expires. The rows go to the file in SLIPWAY_BENCH_WEEK.
func TestBenchWeek(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_WEEK")
	l, db := newLeader(t, 0), initialised(t)
	db.sql("ALTER SYSTEM SET max_wal_size = '1GB'; SELECT pg_reload_conf();")
	for db.size() < float64(*weekMB)*1e6 {
		db.sql(orders(50_000))
	}
	db.sql("VACUUM (FREEZE, ANALYZE)")
	l.keep(db)
	var dumps api.Bytes
	for range api.BackupsDefault {
		l.after(day)
		dumps += l.dump(db)
	}
	add := func(name, when string) {
		archive := l.uses()[0].Size
		rows.Add(name, float64(archive+dumps)/1e9, "GB", "the database", db.size()/1e9,
			fmt.Sprintf("%s: an archive of %s after %d proofs, and %s of dumps; limit 2 times", when, archive, l.proofs, dumps))
	}
	add("backups_of_a_week", "idle")
	l.after(baseAgeMax)
	add("backups_of_the_worst_week", "after the monthly base backup")
}
