package state

import (
	"time"

	"slipway/api"
)

// clockTolerance is how far the clocks of a rack may differ before a date counts as wrong.
const clockTolerance = 10 * time.Minute

// FromFuture reports whether something that has already happened is dated after now, so that one of the two clocks
// must be wrong. No schedule may wait for such a date. It compares wall clocks, without their monotonic readings.
func FromFuture(at, now time.Time) bool { return at.Round(0).After(now.Add(clockTolerance)) }

// markMisdated marks the backups of a resource that are dated after one that begins now. They would otherwise count as
// the newest, and push out each new backup. Their dates stay, because the present clock may be the wrong one. In that
// case, the first backup after its correction removes the marks.
func (c *change) markMisdated(newest *api.Backup) {
	for _, b := range c.Backups(newest.App, newest.Resource.Service()) {
		if misdated := FromFuture(b.Created, newest.Created); misdated != b.Misdated {
			marked := *b
			marked.Misdated = misdated
			c.saveBackup(marked)
		}
	}
}

// misdatedLast orders two backups by whether they are misdated.
func misdatedLast(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}
