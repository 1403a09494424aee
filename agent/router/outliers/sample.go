package outliers

import (
	"slices"
	"time"
)

// sample has the results of a copy since one of its failures. They are compared with its siblings' results of the same
// period, so that successes from before an outage do not make the first copy to notice it look bad.
type sample struct {
	began           time.Time
	own             tally
	served, offered tally    // the detector's counts when the sample began
	stickyClients   []string // those that have had a failure
	// yields holds only while the detector's count of successes stays at successesAtFailure.
	yields             bool
	successesAtFailure int64
}

const (
	// A sample is judged once it is minAge old, so that a hiccup ejects nothing.
	minAge = time.Second
	// It ends when it has both fullAge and fullSize, when its error rate is harmless, or when its last failure is stale.
	fullAge      = 3 * time.Second
	fullSize     = 100
	harmlessRate = minExcess / 2
	staleAfter   = 5 * time.Minute

	stickyClientsMax = 32

	// A copy is an outlier if its results are less likely than chanceAlone. If a sibling has failed within noisyFor,
	// the limit is chanceNoisy: such a service is sampled all day, so even rare coincidences will happen.
	chanceAlone = 1e-4
	chanceNoisy = 1e-9
	noisyFor    = time.Minute
)

// sampleFor returns the sample that a result belongs to. Only a failure starts one, so it may be nil for a success.
func (d *Detector) sampleFor(r Result) *sample {
	if s := d.samples[r.Process]; s != nil {
		// A copy that looks bad keeps its sample, because slow siblings may not have answered yet.
		full := s.own.requests >= fullSize && r.Ended.Sub(s.began) >= fullAge && !muchWorse(s.own, d.siblings(s))
		stale := r.Ended.Sub(d.members[r.Process].lastFailure) >= staleAfter
		if !full && !stale && s.own.rate() >= harmlessRate {
			return s
		}
		delete(d.samples, r.Process)
	}
	if r.Failed {
		d.samples[r.Process] = &sample{began: r.Ended, served: d.served, offered: d.offered}
	}
	return d.samples[r.Process]
}

// repeats notes a failure of a sticky client, and reports whether that client has had one before. Its requests never
// reach a sibling, so nothing shows whether the client or the copy is at fault.
func (s *sample) repeats(client string) bool {
	if slices.Contains(s.stickyClients, client) {
		return true
	}
	if client != "" && len(s.stickyClients) < stickyClientsMax {
		s.stickyClients = append(s.stickyClients, client)
	}
	return false
}

// siblings returns the results of the other copies since a sample began.
func (d *Detector) siblings(s *sample) tally { return d.served.minus(s.served).minus(s.own) }

// isOutlier judges a sample after a failure.
func (d *Detector) isOutlier(s *sample, r Result) bool {
	siblings := d.siblings(s)
	if r.Ended.Sub(s.began) < minAge || !muchWorse(s.own, siblings) {
		return false
	}
	if last := d.successes[r.Pattern]; last.process == r.Process || last.began.Before(s.began) {
		return false // this route may fail everywhere
	}
	p := chance(s.own, siblings)
	return p < chanceNoisy || p < chanceAlone && d.failsAlone(r)
}

func (d *Detector) failsAlone(r Result) bool {
	for id, m := range d.members {
		if id != r.Process && m.ejection == nil && r.Ended.Sub(m.lastFailure) < noisyFor {
			return false
		}
	}
	return true
}
