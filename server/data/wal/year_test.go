package wal

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/internal/space"
	"slipway/server/blobs/vault"
)

// year drives the decisions about one archive on a small disk. It keeps the catalog itself, because the names of files
// allow no pieces that are large enough for a quick year.
type year struct {
	*testing.T
	all         catalog
	in          situation
	at          lsn
	data, other api.Bytes
	files       int
	// steady is since when the clock is right and the history unbroken.
	steady       time.Time
	bases, trims int
}

func (y *year) file(content api.Bytes) vault.File {
	y.files++
	return vault.File{Name: fmt.Sprint(y.files), Size: content * 3 / 10}
}

func (y *year) size() (size api.Bytes) {
	for _, h := range y.all {
		size += sizeOf(h.files())
	}
	return size
}

// disk has the data, its dumps, the archive and other files.
func (y *year) disk() space.Disk {
	return space.Disk{Size: 40e9, Free: 40e9 - y.data*24/10 - y.other - y.size()}
}

func (y *year) remove(files []vault.File) {
	for _, h := range y.all {
		h.pieces = slices.DeleteFunc(h.pieces, func(p piece) bool { return slices.Contains(files, p.File) })
		h.bases = slices.DeleteFunc(h.bases, func(b *base) bool { return slices.Contains(files, b.files[0]) })
	}
	y.all = slices.DeleteFunc(y.all, func(h *history) bool { return len(h.files()) == 0 })
}

func (y *year) write(log api.Bytes) {
	if n := len(y.all); n == 0 || checkClock(y.all[n-1:].through(), y.in.now) != nil {
		y.in.history = y.all.nextHistory(origin{now: y.in.now}, "7")
		y.all = append(y.all, parseCatalog("f", []vault.File{{Name: "f/" + y.in.history}})...)
		y.steady = y.in.now.Add(day)
	}
	h := y.all[len(y.all)-1]
	h.pieces = append(h.pieces, piece{y.file(log), 1, y.at, y.at + lsn(log), y.in.now})
	y.at += lsn(log)
	if y.disk().Room() == 0 {
		y.Fatalf("%s: the archive of %s has filled the disk", y.in.now, y.size())
	}
}

func (y *year) chores() {
	y.remove(y.all.expired(y.in.days, y.in.now))
	y.in.room = y.disk().Room()
	y.prove()
	if !y.all.baseDue(y.in).After(y.in.now) && y.file(y.data).Size <= y.in.room/2 {
		y.bases++
		h := y.all[len(y.all)-1]
		h.bases = append(h.bases, &base{id: api.BackupID(fmt.Sprint(y.bases)), timeline: 1, start: y.at + 1, end: y.at + 8,
			ended: y.in.now, size: y.data, days: y.in.days, files: []vault.File{y.file(y.data)}})
		y.write(8)
		y.in.made = y.in.now
		y.prove()
	}
}

func (y *year) prove() {
	if last, found := y.all.lastReach(y.in.history); found && !y.all.proofDue(y.in).After(y.in.now) {
		last.base.verdict, last.base.replayed = proved, append(last.base.replayed, y.in.now)
	}
}

func (y *year) trim() {
	spare := y.all.spare(claims{now: y.in.now})
	use := api.DiskUse{Kind: api.DiskHistory, Size: y.size(), OnlyCopy: true}
	use.Reclaimable = sizeOf(oldest(spare, api.TiB))
	for _, cut := range space.Losses(y.disk(), []api.DiskUse{use}) {
		y.remove(oldest(spare, cut.Bytes))
		y.trims++
		y.steady = later(y.steady, y.in.now)
	}
}

// checkRestore looks for the files of a time without the code that states the windows.
func (y *year) checkRestore(at time.Time) {
	p, err := y.all.at(at)
	if err != nil {
		y.Fatalf("%s: %v", y.in.now, err)
	}
	h := y.all.history(p.Position.History)
	b := h.bases[slices.IndexFunc(h.bases, func(b *base) bool { return b.id == p.Base })]
	end, through := b.start, time.Time{}
	for _, piece := range h.pieces {
		if piece.start <= end && end < piece.end {
			end, through = piece.end, piece.through
		}
	}
	if b.ended.After(at) || end < b.end || through.Before(at) {
		y.Fatalf("%s: %s is in a window, but lacks files", y.in.now, at)
	}
}

func (y *year) check() {
	now := y.in.now
	for _, w := range y.all.windows() {
		y.checkRestore(w.From)
		y.checkRestore(w.From.Add(w.To.Sub(w.From) / 2))
		y.checkRestore(w.To)
	}
	y.checkRestore(now)
	if promised := later(now.Add(-7*day), y.steady); promised.Before(now) {
		y.checkRestore(promised)
	}
	all := y.all.reaches()
	last, i := all[len(all)-1], newestProved(all)
	switch {
	case i < 0, now.Sub(latestPast(now, all[i].base.replayed...)) > 2*day:
		y.Fatalf("%s: there was no proof for two days", now)
	case last.run.end-last.base.end > last.base.logMax(), now.Sub(last.base.ended) > baseAgeMax:
		y.Fatalf("%s: a base backup is overdue", now)
	case y.disk().Free < y.disk().At(space.NearlyFull):
		y.Fatalf("%s: the archive of %s leaves only %s", now, y.size(), y.disk().Free)
	}
}

// TestAYearOnASmallDisk: with growing data, bursts of writes, downtime and wrong clocks.
func TestAYearOnASmallDisk(t *testing.T) {
	for seed := range uint64(need.Size(2, 50)) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			nightly := func(after time.Time) time.Time { return after.Truncate(day).Add(day) }
			y := &year{T: t, data: 100 * api.MiB, other: 20 * api.GiB, in: situation{days: 7, nextTurn: nightly}}
			y.live(rand.New(rand.NewPCG(seed, 0)))
			if y.trims == 0 || y.bases > 300 {
				t.Errorf("the year had %d trims and %d base backups", y.trims, y.bases)
			}
		})
	}
}

func (y *year) live(random *rand.Rand) {
	for today := epoch; today.Before(epoch.AddDate(1, 0, 0)); today = today.Add(day) {
		log, wrong := api.Bytes(1+random.IntN(20))*api.MiB, time.Duration(0)
		switch random.IntN(50) {
		case 0:
			today = today.AddDate(0, 0, random.IntN(20))
		case 1:
			wrong = time.Duration(random.IntN(800)-400) * day
		case 2, 3, 4, 5:
			log = 4 * api.GiB
		}
		y.data += 8 * api.MiB
		for h := range time.Duration(6) {
			y.in.now = today.Add(wrong + h*4*time.Hour)
			y.write(log)
			for range 2 {
				y.chores()
				y.trim()
			}
		}
		y.check()
	}
}
