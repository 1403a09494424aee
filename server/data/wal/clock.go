package wal

import (
	"slices"
	"time"

	"slipway/raftstore/state"
)

// checkClock ends a history whose times are ahead of its database's clock. Within a history, times never go back:
// restores, the order of base backups and their expiry all rely on that. The next history begins with a base backup.
func checkClock(through, databaseNow time.Time) error {
	if state.FromFuture(through, databaseNow) {
		return brokenError{"the database's clock was set back"}
	}
	return nil
}

// latestPast returns the latest of some times that is not in the future; zero for none.
func latestPast(now time.Time, times ...time.Time) (latest time.Time) {
	for _, at := range times {
		if !state.FromFuture(at, now) {
			latest = later(latest, at)
		}
	}
	return latest
}

// cutoffOf returns the time before which the files of the history at an index expire. One with times from the future
// expires as a whole, once a later history reaches back to the cutoff.
func (c catalog) cutoffOf(i int, cutoff, now time.Time) time.Time {
	through := c[i : i+1].through()
	if state.FromFuture(through, now) &&
		slices.ContainsFunc(c[i+1:].reaches(), func(r reach) bool { return r.base.ended.Before(cutoff) }) {
		return later(through, c[i].begun).Add(time.Second)
	}
	return cutoff
}
