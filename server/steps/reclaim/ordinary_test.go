package reclaim

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/internal/space"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// The ways in which the rack can do harm on an ordinary day.
const (
	lostBackup       = "a backup was lost"
	uselessTrim      = "a restore window shrank, and that ended no shortage"
	unannouncedTrim  = "a restore window shrank without an hour's warning"
	uselessPrune     = "releases were deleted, and that ended no shortage"
	needlessAlert    = "someone was alerted although the disk had room"
	needlessShortage = "the disk stayed nearly full although old history could have ended that"
)

const step = 5 * time.Minute

// day is a rack with a few apps, and files that fill the disk of one of its servers.
type day struct {
	*statetest.Rack
	random *rand.Rand

	size     api.Bytes
	servers  int
	bucket   bool
	apps     []api.AppName
	releases Stock
	// history has the size of each stretch of an app's archive, oldest first. The last one grows, and must stay.
	history map[api.AppName][]api.Bytes
	growth  api.Bytes
	// The files grow from usual to peak between start and full, and are removed at end.
	usual, peak      api.Bytes
	start, full, end time.Duration

	window space.Window
	// shown is since when the status has warned about each app's restore window.
	shown    map[api.AppName]time.Time
	warnings Warnings

	harm       map[string]bool
	alerted    bool
	nearlyFull bool
	trimmed    bool
}

// between returns a size whose order of magnitude is uniformly distributed.
func (d *day) between(least, most api.Bytes) api.Bytes {
	return api.Bytes(float64(least) * math.Pow(float64(most)/float64(least), d.random.Float64()))
}

func newDay(t *testing.T, seed uint64) *day {
	d := &day{
		Rack: statetest.NewWith(t, statetest.Options{Actor: "rack"}), random: rand.New(rand.NewPCG(seed, 0)),
		history: map[api.AppName][]api.Bytes{}, shown: map[api.AppName]time.Time{}, harm: map[string]bool{},
	}
	d.size = d.between(5*api.GiB, 100*api.GiB)
	d.servers = 1 + 2*d.random.IntN(2)
	d.bucket = d.random.IntN(4) == 0
	d.growth = d.between(api.KiB, d.size/20_000)
	for i := range 1 + d.random.IntN(3) {
		d.addApp(api.AppName(fmt.Sprint("app", i)))
	}
	d.usual = max(0, d.size/2-d.stored())
	d.peak = d.size - d.stored() - d.disk(0).At(space.Threshold(d.random.IntN(25)))
	d.start = time.Duration(d.random.IntN(120)) * step
	d.full = d.start + []time.Duration{step, time.Hour, 8 * time.Hour}[d.random.IntN(3)]
	d.end = d.full + []time.Duration{step, 30 * time.Minute, 3 * time.Hour, 24 * time.Hour}[d.random.IntN(4)]
	return d
}

func (d *day) addApp(app api.AppName) {
	d.apps = append(d.apps, app)
	d.Must(state.CreateApp{App: api.App{Name: app}})
	dump := d.between(3*api.KiB, d.size/50)
	for i := range 2 + d.random.IntN(5) {
		id := api.BackupID(fmt.Sprint("K", app, i))
		b := api.Backup{ID: id, App: app, Resource: "db", Status: api.BackupRunning, Created: d.Now}
		b.Author = []string{"rack", "alice"}[d.random.IntN(2)]
		d.Must(state.PutBackup{Backup: b})
		b.Status, b.Digest, b.Size = api.BackupProved, string(id), dump
		if d.bucket && d.random.IntN(5) > 0 {
			b.Elsewhere = "bucket"
		}
		d.Must(state.PutBackup{Backup: b})
		d.Now = d.Now.Add(24 * time.Hour)
	}
	stretch := d.between(5*api.MiB, d.size/30)
	d.history[app] = slices.Repeat([]api.Bytes{stretch}, 1+d.random.IntN(5))
	layer := d.between(api.MiB, d.size/150)
	for i := range 2 + d.random.IntN(6) {
		id := api.BuildID(fmt.Sprint("B", app, i))
		d.releases = append(d.releases, Item{
			Kind: api.DiskImages, App: app, Files: []File{{string(id), layer}}, Spare: i >= 2,
			Command: state.Reclaim{App: app, Build: id},
		})
	}
}

func (d *day) stock() Stock {
	stock := slices.Clone(d.releases)
	v := d.View()
	for a := range v.Apps() {
		spare := v.Spare(a, d.Now)
		for _, b := range v.Backups(a.Name, "") {
			if cmd := (state.Reclaim{App: a.Name, Backup: b.ID}); !b.OnlyInBucket() {
				files := []File{{b.Digest, b.Size}}
				stock = append(stock, Item{api.DiskBackups, a.Name, b.Created, files, cmd, spare[cmd]})
			}
		}
	}
	return stock
}

func (d *day) uses() []api.DiskUse {
	uses := d.stock().Uses()
	for _, app := range d.apps {
		use := api.DiskUse{Kind: api.DiskHistory, App: app, OnlyCopy: !d.bucket}
		for _, size := range d.history[app] {
			use.Reclaimable = use.Size
			use.Size += size
		}
		uses = append(uses, use)
	}
	return uses
}

func (d *day) stored() (size api.Bytes) {
	for _, u := range d.uses() {
		size += u.Size
	}
	return size
}

// disk returns the disk that the files fill, at a time of the day.
func (d *day) disk(at time.Duration) space.Disk {
	files := d.usual
	if at >= d.start && at < d.end {
		files += api.Bytes(float64(d.peak-d.usual) * min(1, float64(at-d.start)/float64(d.full-d.start)))
	}
	return space.Disk{Size: d.size, Free: d.size - d.stored() - files}
}

// live runs the day, with or without the rack deleting data to free space.
func (d *day) live(on bool) {
	for at := time.Duration(0); at < 24*time.Hour; at += step {
		d.Now = d.Now.Add(step)
		disk := d.window.Observe(d.disk(at), d.Now)
		d.nearlyFull = d.nearlyFull || disk.Free < disk.At(space.NearlyFull)
		if on {
			d.relieve(disk, at)
		}
		if disk.Room() > 0 {
			h := d.history[d.apps[0]]
			h[len(h)-1] += d.growth
		}
	}
	disk := d.disk(24*time.Hour - step)
	var spare api.Bytes
	for _, u := range d.uses() {
		if u.Kind == api.DiskHistory {
			spare += u.Reclaimable
		}
	}
	if on && disk.Free < disk.At(space.NearlyFull)-24*d.growth && disk.Free+spare > disk.At(space.Releases) {
		d.harm[needlessShortage] = true
	}
}

// decide returns what the leader deletes now, and the apps that it warns about.
func (d *day) decide(disk space.Disk) (cuts []space.Cut, warned []api.AppName) {
	disks := append(slices.Repeat([]space.Disk{d.disk(-step)}, d.servers-1), disk)
	cuts, d.warnings = Decide(disks, d.uses(), d.warnings.While(disks), d.Now)
	return cuts, slices.Collect(maps.Keys(d.warnings))
}

func (d *day) relieve(before space.Disk, at time.Duration) {
	cuts, warned := d.decide(before)
	maps.DeleteFunc(d.shown, func(app api.AppName, _ time.Time) bool { return !slices.Contains(warned, app) })
	for _, app := range warned {
		d.alerted = true
		if d.shown[app].IsZero() {
			d.shown[app] = d.Now
		}
	}
	stock := d.stock()
	for _, cut := range cuts {
		if cut.Kind == api.DiskHistory {
			d.trim(cut)
		}
		for _, cmd := range stock.Choose(cut) {
			d.releases = slices.DeleteFunc(d.releases, func(i Item) bool { return i.Command == cmd })
			if cmd.Backup != "" {
				d.Must(cmd)
			}
		}
	}
	d.judge(cuts, before, d.disk(at))
}

func (d *day) trim(cut space.Cut) {
	for cut.Bytes > 0 {
		cut.Bytes -= d.history[cut.App][0]
		d.history[cut.App] = d.history[cut.App][1:]
	}
	if d.bucket { // the window stays as it is
		return
	}
	d.alerted = true
	d.trimmed = true
	if since := d.shown[cut.App]; since.IsZero() || d.Now.Sub(since) < time.Hour {
		d.harm[unannouncedTrim] = true
	}
}

// judge checks that some cuts have ended a shortage.
func (d *day) judge(cuts []space.Cut, before, after space.Disk) {
	ended := func(levels ...space.Threshold) bool {
		return slices.ContainsFunc(levels, func(t space.Threshold) bool {
			return before.Free < before.At(t) && after.Free >= after.At(t)
		})
	}
	endedHarm := ended(space.NearlyFull, space.Reserve, space.Images)
	for _, cut := range cuts {
		if cut.Kind == api.DiskHistory && !d.bucket && !endedHarm {
			d.harm[uselessTrim] = true
		}
		if cut.Kind == api.DiskImages && !endedHarm && !ended(space.Releases) {
			d.harm[uselessPrune] = true
		}
	}
}

func (d *day) backups() int { return len(slices.Collect(d.View().AllBackups())) }

// TestOrdinaryDaysLoseNothingToAFillingDisk runs each day twice: once as the rack would, and once without deleting
// anything to free space.
func TestOrdinaryDaysLoseNothingToAFillingDisk(t *testing.T) {
	days := need.Size(20, 1000)
	seeds := map[string][]uint64{}
	trimmed := 0
	for seed := range uint64(days) {
		on, off := newDay(t, seed), newDay(t, seed)
		on.live(true)
		off.live(false)
		on.harm[lostBackup] = on.backups() < off.backups()
		on.harm[needlessAlert] = on.alerted && !off.nearlyFull
		for harm, done := range on.harm {
			if done {
				seeds[harm] = append(seeds[harm], seed)
			}
		}
		if on.trimmed {
			trimmed++
		}
	}
	t.Logf("a restore window shrank on %d of %d days", trimmed, days)
	for harm, found := range seeds {
		t.Errorf("on %d of %d days, %s; the first has seed %d", len(found), days, harm, found[0])
	}
}
