package outliers

import (
	"maps"
	"slices"
	"time"

	"slipway/api"
)

// ejection is the state of a copy that keeps its sessions, but otherwise gets only probes: single requests of visitors
// that show whether it works again.
type ejection struct {
	process          api.ProcessID
	began, nextProbe time.Time
	passed           int   // probes
	sessions         votes // the results of the sessions that are still on the copy
	useful           bool  // the copy served most of its requests
	// baseline is Detector.counts at the last probe. If the service's error rate since then exceeds tolerated, the
	// ejection does not help.
	baseline  tally
	tolerated float64
}

const (
	firstProbe   = 15 * time.Second
	probeEvery   = 30 * time.Second
	probesToPass = 3

	// A copy with an error rate below usefulRate still adds capacity. It returns for neededFor if the service's error
	// rate rises by worseBy without it, with at least worseFailures failures.
	usefulRate    = 0.5
	neededFor     = 2 * time.Minute
	worseBy       = 0.05
	worseFailures = 20
)

func (d *Detector) ejectionsMax() int { return len(d.members) / 2 }

func (d *Detector) mayEject(m *member, s *sample, now time.Time) bool {
	needed := now.Before(m.neededUntil) && s.own.rate() < usefulRate
	return !needed && len(d.ejections) < d.ejectionsMax()
}

func (d *Detector) eject(s *sample, r Result) []Change {
	e := &ejection{process: r.Process, began: r.Ended, nextProbe: r.Ended.Add(firstProbe), tolerated: outageRate}
	if s.own.rate() < usefulRate {
		e.useful = true
		e.tolerated = d.offered.minus(s.offered).rate() + worseBy
	}
	e.baseline = d.counts(e)
	d.members[r.Process].ejection = e
	d.ejections = append(d.ejections, e)
	maps.DeleteFunc(d.samples, func(of subject, _ *sample) bool { return of.process == r.Process })
	return []Change{{Process: r.Process, Ejected: true}}
}

// counts returns the counts by which an ejection is judged. Shed requests matter only if the copy could serve them.
func (d *Detector) counts(e *ejection) tally {
	if e.useful {
		return d.offered
	}
	return d.served
}

func (d *Detector) restore(e *ejection) Change {
	d.members[e.process].ejection = nil
	d.ejections = slices.DeleteFunc(d.ejections, func(other *ejection) bool { return other == e })
	return Change{Process: e.process}
}

// restoreNeeded restores a copy if the service does worse without it, as when the other copies are overloaded.
func (d *Detector) restoreNeeded(now time.Time) []Change {
	for _, e := range d.ejections {
		if since := d.counts(e).minus(e.baseline); since.failures >= worseFailures && since.rate() > e.tolerated {
			d.members[e.process].neededUntil = now.Add(neededFor)
			return []Change{d.restore(e)}
		}
	}
	return nil
}

// takeProbe reports whether a probe is due. It schedules the next one already, because this one may never end.
func (d *Detector) takeProbe(e *ejection, now time.Time) bool {
	if now.Before(e.nextProbe) {
		return false
	}
	e.nextProbe = now.Add(probeEvery)
	e.baseline = d.counts(e)
	return true
}

// recordProbe takes a result of an ejected copy. A failure does not reset the passed probes, or a route that fails
// everywhere could keep a recovered copy out.
func (d *Detector) recordProbe(e *ejection, r Result) []Change {
	if r.Session && r.Began.After(e.began) {
		e.sessions.cast(r)
	}
	if r.Failed || r.Began.Sub(e.began) < firstProbe {
		return nil
	}
	e.passed++
	e.nextProbe = r.Ended
	if e.passed < probesToPass {
		return nil
	}
	return []Change{d.restore(e)}
}
