package outliers

import "math"

// tally counts requests or clients, and the failures among them.
type tally struct{ requests, failures int64 }

func (t *tally) count(failed bool) {
	t.requests++
	if failed {
		t.failures++
	}
}

func (t tally) minus(other tally) tally {
	return tally{t.requests - other.requests, t.failures - other.failures}
}

// rate returns the error rate, from 0 to 1.
func (t tally) rate() float64 { return float64(t.failures) / float64(max(t.requests, 1)) }

const (
	minFailures  = 5
	minExcess    = 0.1     // by which a copy's error rate must exceed its siblings'
	minOddsRatio = 5       // between a failure at the copy and a failure at its siblings
	outageRate   = 2.0 / 3 // siblings with this error rate are no alternative
)

// muchWorse reports whether a copy's error rate is so far above its siblings' that ejecting it is worthwhile.
func muchWorse(own, siblings tally) bool {
	bad, good := own.rate(), siblings.rate()
	return own.failures >= minFailures && good < outageRate && bad-good >= minExcess &&
		bad*(1-good) >= minOddsRatio*good*(1-bad)
}

// chance returns the probability of this split of the failures if all copies are alike (the hypergeometric
// distribution). Where muchWorse holds, splits that are even more uneven add little to it.
func chance(own, siblings tally) float64 {
	all := tally{own.requests + siblings.requests, own.failures + siblings.failures}
	return math.Exp(own.logCombinations() + siblings.logCombinations() - all.logCombinations())
}

// logCombinations returns the logarithm of the number of ways to place the failures among the requests.
func (t tally) logCombinations() float64 {
	return logFactorial(t.requests) - logFactorial(t.failures) - logFactorial(t.requests-t.failures)
}

func logFactorial(n int64) float64 {
	v, _ := math.Lgamma(float64(n + 1))
	return v
}
