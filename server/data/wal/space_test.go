package wal

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/internal/space"
	"slipway/raftstore/state"
	"slipway/server/blobs/vault"
)

// evict does what the vault does.
func (l *listing) evict(files []vault.File) {
	chosen := map[string]bool{}
	for _, f := range files {
		chosen[f.Name] = true
	}
	for i := range l.files {
		if f := &l.files[i]; chosen[f.Name] {
			f.Size, f.Evicted, f.Gone = 0, true, !f.InBucket
		}
	}
}

func TestWhatTrimmingLeaves(t *testing.T) {
	local := func() *listing { return (&listing{local: true}).begin() }
	restored := func() *listing { return local().days(3, proved).begin().base(proved) }
	for name, c := range map[string]struct {
		*listing
		claims claims
		want   string
	}{
		"the newest proved":     {local().days(3, proved).days(1, untried).days(1, flawed), claims{}, "50-121"},
		"nothing is proved":     {local().days(3, untried), claims{}, "2-73"},
		"replaced today":        {restored(), claims{replaced: hour(74), now: hour(97)}, "50-73 75-75"},
		"replaced twice":        {restored().begin().base(proved), claims{replaced: hour(76), now: hour(80)}, "50-73 75-75 77-77"},
		"replaced a day ago":    {restored(), claims{replaced: hour(74), now: hour(98)}, "75-75"},
		"the bucket has it all": {archived().days(3, proved), claims{}, "2-73"},
	} {
		before := summarise("f", c.sorted())
		c.evict(oldest(c.catalog().spare(c.claims), api.TiB))
		after := archive{folder: "f"}.summary(c.sorted(), nil, epoch)
		if hours(after.Windows) != c.want || hours(after.InBucket) != hours(before.InBucket) ||
			after.Shortened.IsZero() != (c.want == hours(before.Windows)) {
			t.Errorf("%s: %q is left: %+v", name, hours(after.Windows), after)
		}
	}
}

func TestTrimLeavesWhatIsBeingRestored(t *testing.T) {
	l, files := newLeader(t, 0), archived()
	for range 6 {
		files.base(proved).now += 23
	}
	l.fill(files)
	leaves := func(bytes api.Bytes, want string) {
		t.Helper()
		before, freed := l.uses()[0], l.trim(bytes)
		after := l.uses()[0]
		if got := hours(l.catalog().windows()); got != want || after.Size != before.Size-freed ||
			after.Reclaimable != before.Reclaimable-freed {
			t.Fatalf("%q is left, want %q; %+v less %d became %+v", got, want, before, freed, after)
		}
	}
	if use := l.uses()[0]; !use.OnlyCopy {
		t.Errorf("without a bucket, %+v could be deleted without a warning", use)
	}
	done := l.chores.reading(l.record().ID)
	leaves(api.TiB, "2-122")
	done()
	leaves(1, "26-122")
	_, err := l.chores.Find(t.Context(), l.record(), api.When{At: hour(60)})
	l.check(err)
	leaves(api.TiB, "50-122")
	l.Now = l.Now.Add(time.Hour)
	leaves(api.TiB, "98-122") // the restore in the state
}

func TestSweepNow(t *testing.T) {
	left := func(l *leader) []api.DiskUse {
		l.check(l.chores.SweepNow(t.Context()))
		return l.uses()
	}
	off, on := newLeader(t, -1), newLeader(t, 0)
	off.fill(archived().base(proved))
	on.fill(archived().base(proved).base(proved))
	if len(left(off)) != 0 || len(left(on)) != 1 {
		t.Errorf("turned off: %v, turned on: %v", off.uses(), on.uses())
	}
	off.fill((&listing{now: 96}).begin().base(proved))
	if len(left(off)) == 0 {
		t.Error("an archive was removed during its restore")
	}
	on.Must(state.DeleteApp{App: "shop"}, state.Reap{Apps: []api.AppName{"shop"}})
	if uses := left(on); len(uses) != 1 || uses[0].Kind != api.DiskDeleted || on.trim(api.TiB) > 0 {
		t.Errorf("the archive of a deleted app is not kept: %v", uses)
	}
	for d := range on.View().DeletedApps() {
		on.Must(state.PurgeApp{ID: d.ID})
	}
	if uses := left(on); len(uses) > 0 {
		t.Errorf("a purged app has left %v", uses)
	}
}

// TestARewrittenTableDoesNotFillTheDisk: the archive has one base backup, and much more log than data.
func TestARewrittenTableDoesNotFillTheDisk(t *testing.T) {
	need.Long(t)
	l, db := newLeader(t, 0), initialised(t)
	db.sql("CREATE TABLE t (n int);" + insert(1) + orders(50_000))
	l.keep(db)
	early := moment()
	db.sql(strings.Repeat("VACUUM FULL orders;", 30) + insert(2))
	l.check(l.chores.live().catchUp(t.Context()))
	full := l.uses()[0].Size
	disk := space.Disk{Size: 1400 * api.MiB, Free: 130 * api.MiB}
	l.faults.taken.Store(int64(api.TiB - disk.Room()))
	l.after(time.Minute) // a new base backup makes the log spare
	for _, cut := range space.Losses(disk, l.uses()) {
		l.trim(cut.Bytes)
	}
	l.after(time.Minute)
	said := l.record().Archive
	t.Logf("%s became %s", full, said.Size)
	if said.Size > full/4 || said.Shortened.IsZero() || said.Base.Status != api.BackupProved {
		t.Errorf("%s became %+v", full, said)
	}
	if l.View().LastEvent("archive.shortened", "db") == nil {
		t.Error("no event says that the window has shrunk")
	}
	_, err := l.catalog().at(early)
	l.fails(err, "before its window")
	db.sql(insert(3))
	l.after(time.Minute)
	l.has(l.at(said.Earliest()), "1 2")
	l.has(l.latest(), "1 2 3")
}
