package wal

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"slipway/api"
	"slipway/server/blobs/vault"
)

var epoch = time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC)

func hour(n int) time.Time { return epoch.Add(time.Duration(n) * time.Hour) }

const segment = 16 << 20

// listing makes up the files of an archive.
type listing struct {
	files   []vault.File
	history string
	at      lsn
	now     int // in hours
	local   bool
	lowered int // the days of base backups, if not 7
}

func (l *listing) add(name string) {
	l.files = append(l.files, vault.File{Name: "f/" + l.history + "/" + name, Size: 1, InBucket: !l.local})
}

func (l *listing) begin() *listing {
	l.now++
	l.history, l.at = fmt.Sprintf(historyName, hour(l.now).UnixMilli(), "7"), segment
	return l
}

// wal adds a piece for each of some hours.
func (l *listing) wal(hours int, size lsn) *listing {
	for range hours {
		l.now++
		p := piece{timeline: 1, start: l.at, end: l.at + size, through: hour(l.now)}
		l.add(p.name())
		l.at = p.end
	}
	return l
}

// base adds a base backup, which takes an hour.
func (l *listing) base(v verdict) *listing {
	b := base{id: api.BackupID(fmt.Sprint("K", l.now+1)), timeline: 1, start: l.at - l.at%segment, size: 1,
		segment: segment, days: cmp.Or(l.lowered, 7), flavour: "15"}
	l.wal(1, segment)
	b.end, b.ended = l.at, hour(l.now)
	l.add(b.name(baseData))
	if l.add(b.name(b.info())); v != untried {
		l.add(b.name(string(v)))
	}
	return l
}

// days adds days that begin with a base backup.
func (l *listing) days(n int, v verdict) *listing {
	for range n {
		l.base(v).wal(23, segment/4)
	}
	return l
}

func (l *listing) lower(days int) *listing {
	l.lowered = days
	return l
}

// hole leaves out the piece of an hour.
func (l *listing) hole() *listing {
	l.now, l.at = l.now+1, l.at+100
	return l
}

func (l *listing) sorted() []vault.File {
	slices.SortFunc(l.files, func(a, b vault.File) int { return cmp.Compare(a.Name, b.Name) })
	return slices.Clone(l.files)
}

func (l *listing) catalog() catalog { return parseCatalog("f", l.sorted()) }

func (l *listing) prune(days int, now time.Time) *listing {
	gone := l.catalog().expired(days, now)
	l.files = slices.DeleteFunc(l.files, func(f vault.File) bool { return slices.Contains(gone, f) })
	return l
}

func hours(windows []api.Window) string {
	var all []string
	for _, w := range windows {
		all = append(all, fmt.Sprint(w.From.Sub(epoch).Hours(), "-", w.To.Sub(epoch).Hours()))
	}
	return strings.Join(all, " ")
}

func archived() *listing { return new(listing).begin() }

func TestALostBaseBackupIsNotInTheSummary(t *testing.T) {
	files := archived().days(1, proved).sorted()
	for i := range files {
		files[i].Lost = strings.HasSuffix(files[i].Name, "."+baseData)
	}
	if a := (archive{folder: "f"}).summary(files, nil, epoch); a.Base != nil || len(a.Windows) > 0 || !a.Shortened.IsZero() {
		t.Errorf("%+v", a)
	}
}

func TestWindows(t *testing.T) {
	bucketAway := archived().days(1, proved)
	bucketAway.local = true
	for name, c := range map[string]struct {
		*listing
		rack, bucket string
	}{
		"no base backup":        {archived().wal(5, 1), "", ""},
		"two days":              {archived().days(2, proved), "2-49", "2-49"},
		"a missing piece":       {archived().days(1, proved).hole().wal(9, segment).days(1, untried), "2-25 36-59", "2-25 36-59"},
		"a damaged base backup": {archived().days(1, damaged).days(1, flawed), "26-49", "26-49"},
		"two histories":         {archived().days(1, proved).begin().days(1, proved), "2-25 27-50", "2-25 27-50"},
		"a bucket that is away": {bucketAway.days(1, proved), "2-49", "2-25"},
	} {
		if a := summarise("f", c.sorted()); hours(a.Windows) != c.rack || hours(a.InBucket) != c.bucket {
			t.Errorf("%s: the rack has %q, and the bucket %q", name, hours(a.Windows), hours(a.InBucket))
		}
	}
}

func TestTimesThatCannotBeRestored(t *testing.T) {
	c := archived().days(2, proved).begin().days(1, proved).catalog()
	for at, want := range map[int]string{
		1:  "2026-05-01 01:00:00 UTC is before its window, which begins at 2026-05-01 02:00:00 UTC",
		2:  "K2",
		25: "K2",
		26: "K26",
		50: "in a gap; the nearest times that can be restored are 2026-05-03 01:00:00 UTC and 2026-05-03 03:00:00 UTC",
		74: "K51",
		75: "is after its window, which ends at 2026-05-04 02:00:00 UTC",
	} {
		p, err := c.at(hour(at))
		if got := fmt.Sprint(p.Base, " ", err); !strings.Contains(got, want) || (err == nil) != (want[0] == 'K') {
			t.Errorf("hour %d: %s, want %s", at, got, want)
		}
	}
}

func TestTheLatestPointSaysWhatItLacks(t *testing.T) {
	for name, c := range map[string]struct {
		*listing
		known int
		short string
	}{
		"all is there":            {archived().days(1, proved), 25, ""},
		"the state is older":      {archived().days(1, proved), 3, ""},
		"the last piece is gone":  {archived().days(1, proved), 26, "is missing"},
		"a piece is missing":      {archived().days(1, proved).hole().wal(1, 1), 0, "is missing"},
		"a history has no backup": {archived().days(1, proved).begin().wal(1, 1), 0, "no base backup"},
	} {
		p, err := c.catalog().latest(hour(c.known), epoch)
		if err != nil || !p.At.Equal(hour(25)) || !strings.Contains(p.Short, c.short) || (p.Short == "") != (c.short == "") {
			t.Errorf("%s: %+v, %v", name, p, err)
		}
		advice := `slipway backups restore db --at "2026-05-02 01:00:00 UTC" --to copy -a shop`
		if err := p.Refusal("shop", "db", "copy"); c.short != "" && !strings.HasSuffix(fmt.Sprint(err), advice) {
			t.Errorf("%s: the refusal is %v", name, err)
		}
	}
}

// TestReplacedDataAreNotTheLatest: a node may be lost right after a restore, before any WAL of the new data has come.
func TestReplacedDataAreNotTheLatest(t *testing.T) {
	l := archived().days(1, proved)
	if p, err := l.catalog().latest(epoch, hour(25)); err != nil || !strings.Contains(p.Short, "was replaced at") {
		t.Errorf("%+v, %v", p, err)
	}
	if p, err := l.begin().base(untried).catalog().latest(epoch, hour(25)); err != nil || p.Short != "" {
		t.Errorf("with a base backup of the new data: %+v, %v", p, err)
	}
}

func TestRetention(t *testing.T) {
	bucketAway := archived().days(2, proved)
	bucketAway.local = true
	for name, c := range map[string]struct {
		*listing
		days, now int
		want      string
	}{
		"seven of ten days":           {archived().days(10, proved), 7, 241, "50-241"},
		"more days than before":       {archived().days(10, proved), 9, 241, "2-241"},
		"a state with fewer days":     {archived().days(10, proved), 1, 241, "50-241"},
		"just lowered":                {archived().days(10, proved).lower(1).base(proved), 1, 242, "74-242"},
		"lowered two days ago":        {archived().days(10, proved).lower(1).days(2, proved), 1, 289, "98-289"},
		"lowered four days ago":       {archived().days(10, proved).lower(1).days(4, proved), 1, 337, "290-337"},
		"lowered, and turned off":     {archived().days(10, proved).lower(1).base(proved), 0, 290, "122-242"},
		"down for a year":             {archived().days(10, proved), 7, 9000, "50-241"},
		"nothing proved since":        {archived().days(1, proved).days(9, untried), 7, 241, "2-2 50-241"},
		"no base backup since":        {archived().days(1, proved).wal(500, 1), 7, 525, "2-525"},
		"a history that has ended":    {archived().days(2, proved).begin().days(6, proved), 7, 194, "26-49 51-194"},
		"one that has expired":        {archived().days(2, proved).begin().days(8, proved), 7, 242, "51-242"},
		"a bucket that is away":       {bucketAway.days(8, proved), 7, 241, "26-241"},
		"turned off some days ago":    {archived().days(3, proved), 0, 200, "26-73"},
		"turned off a long while ago": {archived().days(3, proved), 0, 300, ""},
	} {
		if got := hours(c.prune(c.days, hour(c.now)).catalog().windows()); got != c.want || got == "" && len(c.files) > 0 {
			t.Errorf("%s: %d files with %q are left, want %q", name, len(c.files), got, c.want)
		}
	}
}

// TestRetentionKeepsEveryTimeOfItsDays: in the rack and in the bucket, whatever has happened.
func TestRetentionKeepsEveryTimeOfItsDays(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := archived()
		for range rapid.IntRange(1, 25).Draw(t, "steps") {
			switch rapid.IntRange(0, 9).Draw(t, "step") {
			case 0:
				l.begin()
			case 1:
				l.hole()
			case 2:
				l.local = !l.local
			case 3, 4, 5:
				l.base(rapid.SampledFrom([]verdict{untried, proved, flawed, damaged}).Draw(t, "verdict"))
			default:
				l.wal(rapid.IntRange(1, 60).Draw(t, "hours"), rapid.SampledFrom([]lsn{0, 8, segment}).Draw(t, "size"))
			}
		}
		before := summarise("f", l.sorted())
		after := summarise("f", l.prune(7, hour(l.now)).sorted())
		for n := max(0, l.now-7*24); n <= l.now; n++ {
			has := func(w api.Window) bool { return !hour(n).Before(w.From) && !hour(n).After(w.To) }
			if slices.ContainsFunc(before.Windows, has) != slices.ContainsFunc(after.Windows, has) ||
				slices.ContainsFunc(before.InBucket, has) != slices.ContainsFunc(after.InBucket, has) {
				t.Fatalf("hour %d: %q and %q became %q and %q", n, hours(before.Windows), hours(before.InBucket),
					hours(after.Windows), hours(after.InBucket))
			}
		}
		if !after.Latest().Equal(before.Latest()) {
			t.Fatalf("%q became %q", hours(before.Windows), hours(after.Windows))
		}
	})
}

func TestWhenABaseBackupIsDue(t *testing.T) {
	for name, c := range map[string]struct {
		*listing
		want time.Time
	}{
		"the first":             {archived().wal(1, 1), time.Time{}},
		"after little WAL":      {archived().base(proved).wal(100, 1), hour(2).Add(baseAgeMax)},
		"by the schedule":       {archived().base(proved).wal(50, 1).wal(9, segment), hour(56 + 24)},
		"after a flawed one":    {archived().base(flawed), hour(26)},
		"for other days":        {archived().lower(30).base(proved), hour(26)},
		"in a new history":      {archived().base(proved).begin().wal(1, 1), time.Time{}},
		"after a missing piece": {archived().base(proved).hole().wal(1, 1), time.Time{}},
		"after a damaged one":   {archived().base(proved).base(damaged), hour(4)},
		"after much WAL":        {archived().base(proved).wal(129, segment), time.Time{}},
	} {
		if got := c.catalog().baseDue(c.situation()); !got.Equal(c.want) {
			t.Errorf("%s: it is due at %s", name, got)
		}
	}
}

func FuzzNames(f *testing.F) {
	var names []string
	for _, file := range archived().base(proved).wal(2, 8).sorted() {
		names = append(names, file.Name)
	}
	f.Add(strings.Join(names, "\n") + "\nf/1-2/fork/00000002-0000000001000000\nf/x")
	f.Fuzz(func(t *testing.T, text string) {
		l := &listing{}
		for _, name := range strings.Split(text, "\n") {
			l.files = append(l.files, vault.File{Name: name})
		}
		for _, w := range l.prune(7, epoch).catalog().windows() {
			if _, err := l.catalog().at(w.To); err != nil {
				t.Errorf("the end of %s: %v", w, err)
			}
		}
	})
}

func FuzzTimelineHistory(f *testing.F) {
	f.Add("1\t0/3000060\tno recovery target specified\n\n# a comment\n3\t1/A0\tafter LSN 1/60\n")
	f.Fuzz(func(t *testing.T, text string) {
		p, _, err := parsePath(9, text)
		if err != nil || len(p) == 0 {
			return
		}
		_, text = p.file()
		if again, restored, err := parsePath(9, text); err != nil || restored != 0 || !slices.Equal(again, p) {
			t.Errorf("%v is read back as %v, %v", p, again, err)
		}
	})
}

// FuzzRecords: any bytes end in an error, and no record is found that they do not have.
func FuzzRecords(f *testing.F) {
	page := make([]byte, pageSize)
	page[2], page[longPageHeader] = pageLong, 40
	f.Add(page)
	f.Add([]byte{255, 20, 1, 2, 3, 4, 5, 6, 7, 8})
	f.Fuzz(func(t *testing.T, wal []byte) {
		commitTime(kindCommit, wal)
		commitTime(kindPrepare, wal)
		for in := newRecords(bytes.NewReader(wal), 0, segment); ; {
			rec, err := in.next()
			if err != nil {
				return
			}
			if rec.end <= rec.start || int(rec.end) > len(wal)+7 {
				t.Fatalf("%+v is in %d bytes", rec, len(wal))
			}
		}
	})
}
