package wal

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// begun returns an archive with a base backup of a server that has the table t with row 1.
func begun(t *testing.T) (*kept, *server, *following) {
	t.Parallel()
	a, db := newArchive(t), initialised(t)
	db.sql("CREATE TABLE t (n int);" + insert(1))
	f := a.follow(db)
	a.base(f)
	return a, db, f
}

func TestRestoreToATime(t *testing.T) {
	need.Time(t)
	a, db, f := begun(t)
	db.sql(bulk + insert(2) + "CREATE DATABASE other; BEGIN;" + insert(3) + "PREPARE TRANSACTION 'p'; COMMIT PREPARED 'p';")
	before := moment()
	db.sql("DROP DATABASE other;" + insert(4) + "SELECT pg_switch_wal();" + insert(5))
	idle := moment()
	a.check(f.catchUp(t.Context()))

	s := a.restored(a.at(before))
	s.answers("SELECT string_agg(n::text, ' ' ORDER BY n) FROM t", "1 2 3")
	s.answers(`\c other`+"\nSELECT count(*) > 0 FROM pg_class", "t")
	s.must(`echo 'local all all md5' >"$PGDATA/pg_hba.conf"; owner pg_ctl reload
		while psql -Xw -U app postgres -c 'SELECT 1'; do sleep 0.1; done
		PGPASSWORD=$POSTGRES_PASSWORD psql -Xw -U app postgres -c 'SELECT 1'`)
	a.has(a.at(idle), "1 2 3 4 5")

	// A server that shuts down has sent all its WAL, and does not wait for the archive to do more.
	db.sql(insert(6))
	db.stop("fast")
	a.fails(f.wait(), "shuts down")
	again := a.follow(db.start())
	if again.history != f.history {
		t.Error("a restart has begun another history")
	}
	a.has(a.latest(), "1 2 3 4 5 6")
}

func TestDamageIsNeverAShorterRestore(t *testing.T) {
	need.Time(t)
	a, db, f := begun(t)
	var marks []horizon
	for n := 2; n <= 4; n++ {
		db.sql(insert(n))
		moment()
		// Unlike catchUp, this writes WAL. So a piece with WAL has this time, even if the row was stored before.
		h, err := f.mark(t.Context(), strconv.Itoa(n))
		a.check(err)
		marks = append(marks, h)
		moment()
	}
	a.fails(f.cut(), "connection")
	c := a.catalog()
	parts := c.reaches()[0].run.parts
	third := parts[slices.IndexFunc(parts, func(p part) bool { return p.from >= marks[0].at })]
	found := a.at(marks[2].through)

	a.faults.damaged.Store(third.Name, true)
	a.fails(a.load(t.Context(), found, target{database: newServer(t)}), third.Name)
	err := a.load(t.Context(), a.latest(), target{database: newServer(t)})
	a.fails(err, third.Name)
	_, advice, _ := strings.Cut(fmt.Sprint(err), "the last time before it that can be restored is ")
	advised, err := time.Parse("2006-01-02 15:04:05.999 MST", advice)
	a.check(err)
	a.has(a.at(advised), "1 2")

	a.check(a.vault.Remove(t.Context(), third.Name))
	a.fails(a.load(t.Context(), found, target{database: newServer(t)}), "has gone from the vault")
	if p := a.latest(); !strings.Contains(p.Short, "is missing") {
		t.Errorf("the latest point is %+v", p)
	}

	a.faults.damaged.Store(c[0].bases[0].files[0].Name, true)
	got, err := a.prove(t.Context(), a.catalog().reaches()[0], c[0].bases[0].end, target{database: newServer(t)})
	if a.fails(err, ".data"); got != damaged {
		t.Errorf("a damaged base backup is %q", got)
	}
}

// TestFailovers: the history goes on, whether the archive has more of the old timeline than the standby, or less.
func TestFailovers(t *testing.T) {
	need.Time(t)
	a, first, f := begun(t)
	second := first.standby()
	first.sql(insert(2))
	second.await("SELECT count(*) FROM t", "2")
	early := moment()
	second.sql("SELECT pg_promote()")
	first.sql(insert(-1) + bulk) // nobody was told that this is committed
	lost, err := f.mark(t.Context(), "lost")
	a.check(err)
	first.stop("immediate")
	if f.wait() == nil {
		t.Error("the stream of a server that was killed has no error")
	}

	second.sql(insert(3))
	next := a.follow(second)
	third := second.standby()
	a.check(next.catchUp(t.Context()))
	a.fails(next.cut(), "connection")
	second.sql(insert(4))
	third.await("SELECT count(*) FROM t", "4")
	second.stop("immediate")
	third.sql("SELECT pg_promote();" + insert(5))
	last := a.follow(third)
	a.check(last.catchUp(t.Context()))
	if c := a.catalog(); len(c) != 1 || len(c.windows()) != 1 || c[0].path.last() != 3 {
		t.Fatalf("there are %d histories, with the windows %v", len(c), c.windows())
	}
	a.has(a.latest(), "1 2 3 4 5")
	if need.Size(false, true) {
		a.has(a.at(early), "1 2")
		p, err := a.catalog().marked(api.Mark{Position: api.Position{History: f.history, Timeline: 1, LSN: uint64(lost.at)}})
		a.check(err)
		a.has(p, "1 2")
		a.base(last)
		third.sql(insert(6))
		a.check(last.catchUp(t.Context()))
		a.has(a.latest(), "1 2 3 4 5 6")
	}
}

// TestHistoriesNeverMix: even if the state does not say that the data were replaced.
func TestHistoriesNeverMix(t *testing.T) {
	need.Long(t)
	a, db, f := begun(t)
	fork := moment()
	db.sql(insert(2))
	old := moment()
	a.check(f.catchUp(t.Context()))
	a.fails(f.cut(), "connection")

	one, twin := a.restored(a.at(fork)), a.restored(a.at(fork))
	one.sql(insert(3))
	restored := a.follow(one)
	a.base(restored)
	between := moment()
	a.check(restored.catchUp(t.Context()))
	a.fails(restored.cut(), "connection")

	// It has the same identifier and timeline, first with less WAL, and then with other WAL.
	_, err := a.try(twin, origin{})
	a.fails(err, "less WAL")
	twin.sql("SELECT pg_create_physical_replication_slot('keep', true);" + insert(4) + bulk + bulk)
	_, err = a.try(twin, origin{})
	a.fails(err, "other WAL")
	_, err = a.try(db, origin{})
	a.fails(err, "another timeline")

	reverted, err := a.try(db, origin{replaced: time.Now()})
	a.check(err)
	a.base(reverted)
	if c := a.catalog(); len(c) != 3 || len(c.windows()) != 3 {
		t.Fatalf("there are %d histories, with the windows %v", len(c), c.windows())
	}
	a.has(a.at(old), "1 2")
	a.has(a.at(between), "1 3")
	a.has(a.latest(), "1 2")
}

// TestAFullVault: the server keeps the WAL up to its limit, and what is beyond that becomes a gap.
func TestAFullVault(t *testing.T) {
	need.Long(t)
	a, db, f := begun(t)
	if held := db.sql("SELECT pg_size_bytes(current_setting('max_slot_wal_keep_size')) / 1048576"); f.held < 128*api.MiB ||
		held != strconv.Itoa(int(f.held/api.MiB)) {
		t.Errorf("the limit is %s MiB, and is said to be %s", held, f.held)
	}
	db.sql("ALTER SYSTEM SET max_slot_wal_keep_size = '8MB'; SELECT pg_reload_conf();")
	a.faults.full.Store(true)
	db.sql(insert(2) + bulk + "CHECKPOINT; CHECKPOINT;")
	a.fails(f.wait(), "free space there")
	_, err := a.try(db, origin{})
	a.fails(err, "free space there")
	a.faults.full.Store(false)
	f = a.follow(db)
	kept := moment()
	a.check(f.catchUp(t.Context()))
	a.fails(f.cut(), "connection")

	db.sql(insert(3) + strings.Repeat(bulk, 4) + "CHECKPOINT; CHECKPOINT;")
	gap := moment()
	_, err = a.try(db, origin{})
	if _, broken := errors.AsType[brokenError](err); !broken {
		t.Fatalf("the stream has ended with %v", err)
	}
	f, err = a.try(db, origin{anew: true})
	a.check(err)
	if due := a.catalog().baseDue(situation{history: f.history}); !due.IsZero() {
		t.Errorf("the next base backup is due at %s", due)
	}
	a.base(f)
	_, err = a.catalog().at(gap)
	a.fails(err, "is in a gap")
	a.has(a.at(kept), "1 2")
	a.has(a.latest(), "1 2 3")

	a.check(release(t.Context(), db))
	db.answers("SELECT count(*) FROM pg_replication_slots", "0")
}

// TestACrashInARecord: Postgres does not take back the part of a record that it has sent.
func TestACrashInARecord(t *testing.T) {
	need.Long(t)
	a, db, f := begun(t)
	a.fails(f.cut(), "connection")
	last := db.sql("SELECT pg_logical_emit_message(true, 'x', repeat('long ', 500000)) IS NULL \\g /dev/null\n" +
		"SELECT pg_walfile_name(pg_current_wal_flush_lsn())")
	db.stop("immediate")
	db.must(`rm "$PGDATA/pg_wal/` + last + `"`)
	db.start().sql(insert(2))
	a.check(a.follow(db).catchUp(t.Context()))
	a.has(a.latest(), "1 2")
}

func TestProofs(t *testing.T) {
	need.Long(t)
	a, db, f := begun(t)
	judge := func(want verdict, words ...string) {
		t.Helper()
		all := a.catalog().reaches()
		got, err := a.prove(t.Context(), all[len(all)-1], all[len(all)-1].base.end, target{database: newServer(t)})
		if a.fails(err, words...); got != want {
			t.Errorf("the base backup is %q (%v), want %q", got, err, want)
		}
	}
	judge(proved)

	wrong := a.catalog().reaches()[0]
	wrong.base.flavour = "9_other"
	got, err := a.prove(t.Context(), wrong, wrong.base.end, target{database: newServer(t)})
	if a.fails(err, "is from Postgres 9 other", "--to"); got != untried {
		t.Errorf("in another image, a base backup is %q", got)
	}
	a.fails(a.load(t.Context(), a.latest(), target{database: db}), "a database runs")

	db.sql(insert(2))
	second := a.base(f)
	c := a.catalog()
	a.faults.damaged.Store(c.newestBase().files[0].Name, true)
	if p := a.latest(); p.Base != second.id {
		t.Errorf("the latest point begins with %s", p.Base)
	}
	a.has(a.latest(), "1 2") // from the first one

	if _, err := os.Stat(filepath.Join(*programs, "pg_amcheck")); err == nil {
		db.sql(`CREATE TABLE u (n int); INSERT INTO u VALUES (1), (2), (3); CREATE FUNCTION cmp(a int, b int) RETURNS int
			LANGUAGE sql AS 'SELECT a - b'; CREATE OPERATOR CLASS odd FOR TYPE int USING btree AS OPERATOR 1 <,
			OPERATOR 3 =, OPERATOR 5 >, FUNCTION 1 cmp(int, int); CREATE INDEX ON u (n odd);
			CREATE OR REPLACE FUNCTION cmp(a int, b int) RETURNS int LANGUAGE sql AS 'SELECT b - a'`)
		a.base(f)
		judge(flawed, "u_n_idx")
	}
}

func TestJoinedPiecesRestoreTheSame(t *testing.T) {
	need.Long(t)
	a, db, f := begun(t)
	var middle time.Time
	for n := 2; n < 2+joinMin; n++ {
		if db.sql(insert(n)); n == 3 {
			middle = moment()
		}
		a.check(f.catchUp(t.Context()))
	}
	a.fails(f.cut(), "connection")
	before := a.catalog()
	for _, list := range before[0].joinable() {
		a.check(a.join(t.Context(), f.history, list))
	}
	a.check(a.remove(t.Context(), a.catalog().expired(7, time.Now())))
	after := a.catalog()
	if len(after[0].pieces) > len(before[0].pieces)-joinMin+1 || !slices.Equal(after.windows(), before.windows()) {
		t.Errorf("%d pieces with %v became %d with %v", len(before[0].pieces), before.windows(), len(after[0].pieces),
			after.windows())
	}
	a.has(a.at(middle), "1 2 3")
	if a.follow(db).history != f.history {
		t.Error("the history was not continued")
	}
}

// TestTheArchiveGoesOnAfterARestore: whether two switches in the same segment lie before the target, or after it.
func TestTheArchiveGoesOnAfterARestore(t *testing.T) {
	need.Time(t)
	a, db, f := begun(t)
	db.sql("ALTER SYSTEM SET wal_keep_size = '1GB'; SELECT pg_reload_conf();")
	second := db.standby()
	third := second.standby()
	var moments []time.Time
	for i, next := range []*server{second, third, nil} {
		db.sql(insert(i + 2))
		moments = append(moments, moment())
		db.sql(insert(-1) + "DELETE FROM t WHERE n < 0")
		a.check(f.catchUp(t.Context()))
		a.fails(f.cut(), "connection")
		if next != nil {
			db.stop("fast")
			next.sql("SELECT pg_promote()")
			third.await("SELECT pg_ls_dir('pg_wal') INTERSECT SELECT '00000002.history'", "00000002.history")
			db, f = next, a.follow(next)
		}
	}
	if p := a.catalog()[0].path; len(p) != 2 || p[0].at>>20 != p[1].at>>20 {
		t.Fatalf("the switches are not in one segment: %v", p)
	}
	for i, rows := range []string{"1 2", "1 2 3", "1 2 3 4"} {
		restored, own := a.restored(a.at(moments[i])), newArchive(t)
		next := own.follow(restored)
		if p := next.server.path; !slices.IsSortedFunc(p, func(a, b fork) int { return cmp.Compare(a.at, b.at) }) {
			t.Errorf("the timelines go backwards: %v", p)
		}
		own.base(next)
		restored.sql(insert(9))
		own.check(next.catchUp(t.Context()))
		own.has(own.latest(), rows+" 9")
	}
}

func TestAClockThatWasSetBackEndsTheHistory(t *testing.T) {
	need.Time(t)
	a, db, f := begun(t)
	a.fails(f.cut(), "connection")
	end := a.catalog().reaches()[0].run.end
	a.check(a.putPiece(t.Context(), f.history, piece{timeline: 1, start: end, end: end, through: time.Now().Add(400 * day)}, nil))
	db.sql(insert(2))
	_, err := a.try(db, origin{})
	a.fails(err, "clock was set back")
	next, err := a.try(db, origin{anew: true})
	a.check(err)
	a.base(next)
	a.has(a.latest(), "1 2")
}

// TestFrequentQuestionsDoNotEndAnIdleStream: such as those of a script that polls the window.
func TestFrequentQuestionsDoNotEndAnIdleStream(t *testing.T) {
	need.Long(t)
	a, _, f := begun(t)
	for range 2 * silenceMax / pieceEvery {
		time.Sleep(pieceEvery) // Postgres times its keepalives by the real clock
		a.check(f.catchUp(t.Context()))
	}
}
