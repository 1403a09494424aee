package outliers

import (
	"net/netip"
	"time"

	"slipway/api"
)

// subject says which requests a sample compares. Requests with a session are compared only with each other, because
// they cannot reach any other copy. The others often all go to one copy, for example if it holds fewer WebSockets.
type subject struct {
	process api.ProcessID
	session bool
}

// sample has the results of a copy since one of its failures. They are compared with its siblings' results of the same
// period, so that successes from before an outage do not make the first copy to notice it look bad. Requests that began
// earlier are left out, because the siblings' successes of that time have not been counted.
type sample struct {
	began         time.Time
	own, siblings votes
	results       int   // of the copy itself
	offered       tally // the detector's count when the sample began
	yields        bool
}

// votes counts each client once, by its latest result, so that sending more requests gives a client no more weight.
type votes struct {
	tally
	failed map[netip.Addr]bool
}

// votersMax bounds votes.failed. A client can be counted again after this many others.
const votersMax = 256

func (v *votes) cast(r Result) {
	if failed, voted := v.failed[r.Client]; voted {
		var earlier tally
		earlier.count(failed)
		v.tally = v.minus(earlier)
	} else if v.failed == nil || len(v.failed) >= votersMax {
		v.failed = map[netip.Addr]bool{}
	}
	v.failed[r.Client] = r.Failed
	v.count(r.Failed)
}

const (
	// A sample is judged once it is minAge old, so that a hiccup ejects nothing.
	minAge = time.Second
	// It ends when it has both fullAge and fullSize, when its error rate is harmless, or when its last failure is stale.
	fullAge      = 3 * time.Second
	fullSize     = 100
	harmlessRate = minExcess / 2
	staleAfter   = 5 * time.Minute

	// A copy is an outlier if its results are less likely than chanceAlone. If a sibling has failed within noisyFor,
	// the limit is chanceNoisy: such a service is sampled all day, so even rare coincidences will happen.
	chanceAlone = 1e-4
	chanceNoisy = 1e-9
	noisyFor    = time.Minute
)

// addToSamples adds a result to the samples of its copy and of the siblings. It returns the copy's sample, which may
// be nil for a success, because only a failure starts one.
func (d *Detector) addToSamples(r Result) *sample {
	own := subject{r.Process, r.Session}
	for of, s := range d.samples {
		stale := r.Ended.Sub(d.members[of.process].lastFailure) >= staleAfter
		if stale || of == own && s.complete(r.Ended) {
			delete(d.samples, of)
		} else if of != own && of.session == r.Session && !r.Began.Before(s.began) {
			s.siblings.cast(r)
		}
	}
	if r.Failed && d.samples[own] == nil {
		d.samples[own] = &sample{began: r.Ended, offered: d.offered}
	}
	s := d.samples[own]
	if s != nil && (s.results == 0 || !r.Began.Before(s.began)) {
		s.own.cast(r)
		s.results++
	}
	return s
}

// complete reports whether a sample has ended. A copy that looks bad keeps its sample, because slow siblings may not
// have answered yet.
func (s *sample) complete(now time.Time) bool {
	full := s.results >= fullSize && now.Sub(s.began) >= fullAge
	return full && !muchWorse(s.own.tally, s.siblings.tally) || s.own.rate() < harmlessRate
}

// isOutlier judges a sample after a failure.
func (d *Detector) isOutlier(s *sample, r Result) bool {
	if r.Ended.Sub(s.began) < minAge || !muchWorse(s.own.tally, s.siblings.tally) {
		return false
	}
	if last := d.successes[r.Pattern]; last.process == r.Process || last.began.Before(s.began) {
		return false // this route may fail everywhere
	}
	p := chance(s.own.tally, s.siblings.tally)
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
