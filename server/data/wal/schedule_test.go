package wal

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

func (l *listing) situation() situation {
	return situation{history: l.history, now: hour(l.now), nextTurn: daily, days: 7, flavour: "15", room: api.TiB}
}

func TestWhatElseCallsForABaseBackup(t *testing.T) {
	l := archived().base(proved).wal(2, segment)
	for i := range l.files {
		l.files[i].Size = 2 * api.MiB
	}
	l.files[len(l.files)-1].Size = 16 * api.MiB
	usual := hour(2).Add(baseAgeMax)
	for name, c := range map[string]struct {
		change func(*situation)
		want   time.Time
	}{
		"another image":       {func(in *situation) { in.flavour = "15_alpine" }, time.Time{}},
		"an unknown image":    {func(in *situation) { in.flavour = "" }, usual},
		"a failed attempt":    {func(in *situation) { in.failed = true }, hour(26)},
		"a filling disk":      {func(in *situation) { in.room = 30 * api.MiB }, time.Time{}},
		"no room for another": {func(in *situation) { in.room = 10 * api.MiB }, usual},
		"a database whose clock is behind": {
			func(in *situation) { in.made, in.now = hour(9000), hour(9001) }, hour(9000).Add(baseAgeMax),
		},
	} {
		in := l.situation()
		c.change(&in)
		if got := l.catalog().baseDue(in); !got.Equal(c.want) {
			t.Errorf("%s: it is due at %s", name, got)
		}
	}
}

// TestAnOldBaseBackupIsProvedAgainWithItsLog, and replaced if either is damaged.
func TestAnOldBaseBackupIsProvedAgainWithItsLog(t *testing.T) {
	need.Time(t)
	l, db := newLeader(t, 0), initialised(t)
	db.sql("CREATE TABLE t (n int);" + insert(1))
	l.keep(db)
	db.sql(insert(2))
	l.after(2 * day)
	l.chores = &chores{keeper: l.chores.keeper} // a new leader does not repeat the proof
	l.after(2 * time.Hour)
	if bases := l.catalog()[0].bases; len(bases) != 1 || l.proofs != 2 {
		t.Fatalf("%d base backups have had %d proofs", len(bases), l.proofs)
	}
	parts := l.catalog().reaches()[0].run.parts
	l.faults.damaged.Store(parts[len(parts)-1].Name, true)
	db.sql("SELECT pg_switch_wal();" + insert(3))
	l.after(2 * day)
	bases := l.catalog()[0].bases
	if len(bases) != 2 || bases[0].verdict != proved || l.View().LastEvent("archive.gap", "db") == nil {
		t.Fatalf("after damage to the log, there are %d base backups, and the first is %q", len(bases), bases[0].verdict)
	}
	l.after(time.Hour)
	l.faults.damaged.Store(bases[1].files[0].Name, true)
	l.after(2 * day)
	if l.View().LastEvent("archive.damaged", "db") == nil {
		t.Error("a damaged base backup is still called proved")
	}
	l.has(l.latest(), "1 2 3")
}

// TestAFirstProofReplaysAllOfTheLog: a base backup that does not lead to the latest moment is not called proved.
func TestAFirstProofReplaysAllOfTheLog(t *testing.T) {
	need.Time(t)
	l, db := newLeader(t, 0), initialised(t)
	db.sql("CREATE TABLE t (n int);" + insert(1))
	f := l.follow(db)
	t.Cleanup(func() { t.Log("the stream has ended:", f.cut()) })
	l.chores.stream = f.stream
	l.after(0)
	db.sql(insert(2))
	l.check(f.catchUp(t.Context()))
	parts := l.catalog().reaches()[0].run.parts
	l.faults.damaged.Store(parts[len(parts)-1].Name, true)
	db.sql("SELECT pg_switch_wal();" + insert(3))
	l.after(time.Hour)
	if bases := l.catalog()[0].bases; len(bases) != 2 || bases[0].verdict != untried {
		t.Fatalf("there are %d base backups, and the first is %q", len(bases), bases[0].verdict)
	}
	l.has(l.latest(), "1 2 3")
}
