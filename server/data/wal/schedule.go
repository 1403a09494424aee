package wal

import (
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

const (
	// baseAgeMax limits how long deleted rows outlive the window, and how long the database's own files go unchecked.
	baseAgeMax = 30 * day
	// replayRest is the least time between two proofs of one base backup, whatever the schedule.
	replayRest = 12 * time.Hour
	// gainMin is the least disk space that is worth an extra base backup.
	gainMin = 16 * api.MiB
)

// situation is what the schedule of base backups and proofs depends on, beside the catalog.
type situation struct {
	history string
	// now and made, when this leader last made a base backup, are by the leader's clock.
	now, made time.Time
	nextTurn  func(after time.Time) time.Time
	// days and flavour are those that a new base backup would have. flavour is "" if it is not known.
	days    int
	flavour string
	failed  bool      // the last attempt at a base backup
	room    api.Bytes // in the vault
	// migrating means that a deployment runs its hooks, whose next statements a dump would block.
	migrating bool
	// suspect is that of chores.
	suspect api.BackupID
}

// ended returns when the newest base backup ended. The database has dated it, and its clock may be wrong. Zero means
// unknown, and makes everything due.
func (in situation) ended(b *base) time.Time { return latestPast(in.now, b.ended, in.made) }

// logDue is how much log after a base backup calls for a new one at the next turn, and logMax how much does so at once.
func (b *base) logDue() lsn { return lsn(max(b.size/2, 64*api.MiB)) }
func (b *base) logMax() lsn { return lsn(max(4*b.size, 2*api.GiB)) }

// baseDue returns when a history needs its next base backup; zero for at once.
func (c catalog) baseDue(in situation) time.Time {
	last, found := c.lastReach(in.history)
	if !found {
		return time.Time{}
	}
	b, newest := last.base, last.history.bases[len(last.history.bases)-1]
	ended := in.ended(b)
	switch {
	case ended.IsZero(), last.run.end-b.end > b.logMax():
		return time.Time{}
	case newest == b && last.divergence() != nil && !in.migrating:
		return time.Time{}
	case b.id == in.suspect && last.history.endsUnproved(): // a new one has not helped
		return in.ended(newest).Add(againAfter)
	case newest != b: // it is damaged
		return in.ended(newest).Add(againAfter)
	case b.id == in.suspect, in.flavour != "" && in.flavour != b.flavour,
		in.crowdedBy(last) && last.worthReplacing(in.room):
		return time.Time{}
	case in.failed, b.days != in.days, b.verdict == flawed, b.verdict == untried && b.isDump():
		return in.nextTurn(ended) // only a new one ends the trouble, or records the days
	}
	since := ended.Add(baseAgeMax - day)
	if i := slices.IndexFunc(last.run.parts, func(p part) bool { return p.to >= b.end+b.logDue() }); i >= 0 {
		filled := ended.Add(max(0, last.run.parts[i].through.Sub(b.ended)))
		if state.FromFuture(filled, in.now) {
			filled = ended
		}
		since = steps.Sooner(since, filled)
	}
	return in.nextTurn(since)
}

// endsUnproved reports whether neither of the last two base backups has been proved.
func (h *history) endsUnproved() bool {
	n := len(h.bases)
	return n >= 2 && h.bases[n-1].verdict != proved && h.bases[n-2].verdict != proved
}

// proofDue returns when the newest base backup of a history is to be proved, for the first time or again.
func (c catalog) proofDue(in situation) time.Time {
	last, found := c.lastReach(in.history)
	if !found || last.base.verdict == flawed || last.base.id == in.suspect {
		return in.now.Add(day) // its successor comes first
	}
	ended := in.ended(last.base)
	if last.base.verdict == proved {
		return in.nextTurn(later(ended, latestPast(in.now, last.base.replayed...)).Add(replayRest))
	}
	all := c.reaches()
	if in.crowdedBy(all[max(0, newestProved(all))]) {
		return time.Time{} // Trim waits for it
	}
	return ended.Add(proofDelay)
}

// crowdedBy reports whether the disk needs the space of the log after a base backup, or soon will. If the rack waited
// until the disk was full, there would be no room for the base backup that lets this log go.
func (in situation) crowdedBy(r reach) bool { return r.logSize() > in.room/2 }

// logSize returns the disk space of the log after the base backup.
func (r reach) logSize() (size api.Bytes) {
	for _, p := range r.run.parts {
		if p.from >= r.base.end {
			size += p.Size
		}
	}
	return size
}

// worthReplacing reports whether there is room for a new base backup, and whether enough space is won if it takes the
// place of a proved one and its log.
func (r reach) worthReplacing(room api.Bytes) bool {
	cost := sizeOf(r.base.files)
	return r.base.verdict == proved && r.logSize() >= max(cost, gainMin) && cost <= room/2
}
