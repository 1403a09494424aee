package autoscale

import "time"

// relief is what is known of the effect that more copies have on the memory of each. If an app needs more than its
// target without any load, no number of copies reaches it.
type relief struct {
	at    time.Time // when memory last asked for more copies; zero if it does not
	last  sample    // what there was then
	first sample    // what there was before the copies that had no effect
	vain  int       // how often in a row more copies had none
	over  bool      // it has given up, and asks for the copies of first
}

// sample is how much memory each of some copies had.
type sample struct {
	copies int
	each   float64
}

// limit returns how many copies memory may ask for, if the load of all would need so many.
func (r *relief) limit(now time.Time, copies, need int, f Metric) int {
	is := sample{copies, f.Total / float64(f.Holders)}
	settled := !f.Partial && f.Holders == copies
	switch {
	case settled && is.each <= tolerance*f.Target && (!r.over || copies <= r.first.copies):
		*r = relief{}
		return need
	case r.over && (!settled || is.each <= 1.25*r.first.each):
		if settled && copies <= r.first.copies && is.each < 0.9*r.first.each { // a load has gone
			r.first = sample{1, is.each}
		}
		return min(need, r.first.copies)
	case r.over || r.at.IsZero():
		*r = (relief{})
		if need <= copies {
			return need
		}
	case !settled || now.Sub(r.at) < settle:
		return min(need, copies)
	case copies > r.last.copies && is.relieves(r.last):
		r.vain = 0
	case copies > r.last.copies || r.vain > 0: // or else it is at its maximum, and has tried nothing
		if r.vain++; r.vain == 1 {
			r.first = r.last
		}
	}
	if r.over = r.vain >= vainMax; r.over {
		return min(need, r.first.copies)
	}
	r.at, r.last = now, is
	return need
}

// relieves reports whether more copies have taken at least a fifth of what they would take of a load that they share.
func (s sample) relieves(before sample) bool {
	shared := before.each * float64(before.copies) / float64(s.copies)
	return before.each-s.each >= (before.each-shared)/5
}
