package wal

import (
	"slices"
	"time"

	"slipway/api"
	"slipway/server/blobs/vault"
)

// claims says what must stay in an archive, however full the disk is.
type claims struct {
	// bases are those from which restores, clones and rehearsals are about to read.
	bases map[api.BackupID]bool
	// replaced is that of api.Archive. Data that a restore has replaced is promised for a day.
	replaced, now time.Time
}

// newestProved returns the index of the last reach whose base backup is proved; -1 for none.
func newestProved(all []reach) int {
	for i, r := range slices.Backward(all) {
		if r.base.verdict == proved {
			return i
		}
	}
	return -1
}

// firstClaimed returns the index of the oldest reach that is claimed; len(all) for none.
func (cl claims) firstClaimed(all []reach) int {
	recent := func(t time.Time) bool { return cl.now.Sub(t).Abs() < api.KeptGeneration }
	for i, r := range all {
		endedToday := i+1 < len(all) && all[i+1].history != r.history && recent(all[i+1].history.begun)
		if cl.bases[r.base.id] || endedToday && recent(cl.replaced) {
			return i
		}
	}
	return len(all)
}

// stretch is the part of an archive from one base backup to the next. It can only go as a whole.
type stretch struct {
	until time.Time // where the window begins without it
	files []vault.File
}

// spare returns the stretches that the servers may give up, in the order in which they must go. They end at the newest
// proved base backup, or at the first one that is claimed.
func (c catalog) spare(cl claims) (spare []stretch) {
	all := c.reaches()
	var until time.Time
	var from reach
	for _, r := range all[:min(newestProved(all), cl.firstClaimed(all))+1] {
		// The times never go back, so that sorting by them keeps this order even after a wrong clock.
		until = later(until, latestPast(cl.now, r.base.ended))
		if files := c.between(from, r); len(files) > 0 {
			spare = append(spare, stretch{until, files})
		}
		from = r
	}
	return spare
}

// between returns the data and the log on the servers from one base backup up to a later one. from may be zero.
func (c catalog) between(from, to reach) (files []vault.File) {
	for _, h := range c[max(0, slices.Index(c, from.history)) : slices.Index(c, to.history)+1] {
		bases := h.bases[max(0, slices.Index(h.bases, from.base)):]
		if h == to.history {
			bases = bases[:slices.Index(bases, to.base)]
		}
		for _, b := range bases {
			files = append(files, b.files[0])
		}
		for _, p := range h.pieces {
			if (h != from.history || p.end >= from.base.start) && (h != to.history || p.end < to.base.start) {
				files = append(files, p.File)
			}
		}
	}
	return slices.DeleteFunc(files, func(f vault.File) bool { return f.Evicted })
}

// oldest returns the files of the oldest stretches that together free some space, or of all if they take less.
func oldest(spare []stretch, wanted api.Bytes) (files []vault.File) {
	byAge := func(a, b stretch) int { return a.until.Compare(b.until) }
	for _, s := range slices.SortedStableFunc(slices.Values(spare), byAge) {
		if wanted <= 0 {
			break
		}
		files = append(files, s.files...)
		wanted -= sizeOf(s.files)
	}
	return files
}
