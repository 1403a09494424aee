package certificates

import (
	"time"

	"slipway/raftstore/state"
)

// delays are the waits after refusals in a row. CAs allow 5 an hour for a name; this is 3 in the first hour.
var delays = []time.Duration{time.Minute, 10 * time.Minute, 100 * time.Minute, 24 * time.Hour}

const (
	// limitedFor is how long a name waits after a CA refused it because of a limit, without saying for how long.
	limitedFor = time.Hour
	// unresolvedMax is the longest wait after a failure for which the CA has checked nothing.
	unresolvedMax = 10 * time.Minute
	// refusedMin and unresolvedMin are how short the waits get near the end of a certificate. With the first, the rack
	// stays below 5 refusals an hour.
	refusedMin    = 15 * time.Minute
	unresolvedMin = time.Minute
	// waitMin is the shortest wait, however short the life of a certificate is.
	waitMin = 5 * time.Second
)

// afterRefusal returns when to try again after a failure that the CA may count. limited means that it has
// refused because of a limit.
func afterRefusal(c *state.Certificate, limited bool, now time.Time) time.Time {
	wait := delays[min(c.Failures, len(delays)-1)]
	if limited {
		wait = max(wait, limitedFor)
	}
	return now.Add(inTime(c, wait, refusedMin, now))
}

// afterObstacle returns when to try again if the CA is away, or was not asked. before is how often that has
// happened in a row.
func afterObstacle(c *state.Certificate, before int, now time.Time) time.Time {
	return now.Add(inTime(c, min(time.Minute<<min(before, 10), unresolvedMax), unresolvedMin, now))
}

// inTime limits a wait to a quarter of the time until the certificate expires, so that attempts come closer as its end
// does. After the end, they move apart in the same way. The limit is not below least, or a thirtieth of a short life.
func inTime(c *state.Certificate, wait, least time.Duration, now time.Time) time.Duration {
	if c.Chain == "" {
		return wait
	}
	least = max(min(least, c.Until.Sub(c.From)/30), waitMin)
	return min(wait, max(c.Until.Sub(now).Abs()/4, least))
}
