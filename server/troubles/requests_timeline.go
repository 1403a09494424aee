package troubles

import (
	"math"
	"slices"
	"time"
)

const (
	// A route is judged by its last judgedMin. If that has fewer than judgedRequests, it is extended up to FailingWindow.
	judgedMin      = 2 * time.Minute
	judgedRequests = 100
	// FailingWindow is how long a failure counts at most.
	FailingWindow = 10 * time.Minute
	// FailuresMin is the fewest failures that are a trouble. They must also be failingShare of the requests. At most
	// two thirds of them may fall within failingSpan, so that one short burst is no trouble.
	FailuresMin  = 5
	failingShare = 0.05
	failingSpan  = 25 * time.Second
	// A count is not put down to chance if its surprise is at least significant. That is odds of 20,000 to 1.
	significant = 10
)

// requestCount counts requests, and the errors that the app and the router answered them with. unanswered counts
// those whose clients gave up, and ok those with a status below 400.
type requestCount struct{ total, ok, byApp, byRouter, unanswered float64 }

func (c *requestCount) add(more requestCount) {
	c.total += more.total
	c.ok += more.ok
	c.byApp += more.byApp
	c.byRouter += more.byRouter
	c.unanswered += more.unanswered
}

func (c requestCount) failed() float64 { return c.byApp + c.byRouter + c.unanswered }

func (c requestCount) share() float64 { return c.failed() / max(c.total, 1) }

// surprise says how badly an error rate between 0 and 1 explains a count. It is the logarithm of the likelihood ratio.
func (c requestCount) surprise(rate float64) float64 {
	term := func(n, share float64) float64 {
		if n == 0 {
			return 0
		}
		return n * math.Log(n/(c.total*share))
	}
	return term(c.failed(), rate) + term(c.total-c.failed(), 1-rate)
}

// worseThan reports whether a route used to work, and its error rate has more than doubled beyond doubt. A few requests
// say little about the earlier rate, so they count as if there had been one failure in 40 more.
func (c requestCount) worseThan(before requestCount) bool {
	doubled := 2 * (before.failed() + 1) / (before.total + 40)
	return before.ok > 0 && c.share() > max(doubled, 2*before.share()) && c.surprise(doubled) >= significant
}

// betterThan reports whether the error rate was clearly below a rate.
func (c requestCount) betterThan(rate float64) bool {
	return c.share() < rate && c.surprise(min(rate, 0.99)) >= significant
}

// requestSample counts the requests that ended shortly before a time.
type requestSample struct {
	at time.Time
	requestCount
}

// timeline has the samples of a route, oldest first.
type timeline []requestSample

func (l timeline) sum() (c requestCount) {
	for _, s := range l {
		c.add(s.requestCount)
	}
	return c
}

// between returns the samples after from, up to and including to.
func (l timeline) between(from, to time.Time) timeline {
	return slices.DeleteFunc(slices.Clone(l), func(s requestSample) bool { return !s.at.After(from) || s.at.After(to) })
}

// before returns the samples before a time.
func (l timeline) before(at time.Time) timeline {
	n, _ := slices.BinarySearchFunc(l, at, func(s requestSample, at time.Time) int { return s.at.Compare(at) })
	return l[:n]
}

// excuseLeavers forgets the clients that gave up, unless the route used to answer and now leaves most of them waiting.
// Otherwise they are probably ending long polls.
func (l timeline) excuseLeavers(now time.Time) {
	recent, all := l.between(now.Add(-judgedMin), now).sum(), l.sum()
	if recent.unanswered >= max(FailuresMin, recent.total*2/3) && all.total-all.unanswered >= FailuresMin {
		return
	}
	for i := range l {
		l[i].unanswered = 0
	}
}

// sinceRecovery returns the samples after the last time in which a route that fails at some rate had clearly recovered.
func (l timeline) sinceRecovery(share float64) timeline {
	failed := len(l) // the first later sample with a failure
	sound := 0.0
	for i, s := range slices.Backward(l) {
		sound += s.total
		switch {
		case s.failed() > 0:
			failed = i
			sound = 0
		case failed < len(l) && sound*share >= 2*FailuresMin && l[failed-1].at.Sub(s.at) >= failingSpan:
			return l[failed:]
		}
	}
	return l
}

func (l timeline) sinceLastFailure() timeline {
	for i, s := range slices.Backward(l) {
		if s.failed() > 0 {
			return l[i+1:]
		}
	}
	return l
}

// usual returns the count that shows the route's usual error rate. That leaves out failures that were clearly over.
func (l timeline) usual() requestCount {
	if sound := l.sinceLastFailure().sum(); sound.betterThan(l.sum().share()) {
		return sound
	}
	return l.sum()
}

// judged returns the samples that say how the route is doing now.
func (l timeline) judged(now time.Time) timeline {
	total := 0.0
	for i, s := range slices.Backward(l) {
		if age := now.Sub(s.at); age > FailingWindow || age > judgedMin && total >= judgedRequests {
			return l[i+1:]
		}
		total += s.total
	}
	return l
}

// failing returns the samples since the route began to fail, and its recent count. It returns no samples if the route
// is not failing now.
func (l timeline) failing(now time.Time) (timeline, requestCount) {
	judged := l.judged(now)
	judged = judged.sinceOnset(judged.sum().share())
	sum := judged.sum()
	if sum.failed() < FailuresMin || sum.share() < failingShare {
		return nil, sum
	}
	last := len(judged) - 1
	for judged[last].share() < sum.share()/4 { // stray errors do not prolong a burst
		last--
	}
	// It has recovered if enough requests have followed that several would have failed at the earlier rate.
	expected := judged[last+1:].sum().total * judged[:last+1].sum().share()
	recovered := expected >= FailuresMin && now.Sub(judged[last].at) >= failingSpan
	if recovered || 3*judged.worstBurst() > 2*sum.failed() {
		return nil, sum
	}
	return l.sinceRecovery(sum.share()).sinceOnset(sum.share()), sum
}

// worstBurst returns the most failures in samples that are less than failingSpan apart.
func (l timeline) worstBurst() (most float64) {
	for i, s := range l {
		most = max(most, l[i:].before(s.at.Add(failingSpan)).sum().failed())
	}
	return most
}

// failingSince returns when the route began to fail. It returns the zero time if the route is not failing now, or if
// its error rate is usually low and has only had a bad few minutes.
func (l timeline) failingSince(now time.Time) time.Time {
	failing, recent := l.failing(now)
	if len(failing) == 0 || l.sum().share() < failingShare && !recent.worseThan(l.before(failing[0].at).usual()) {
		return time.Time{}
	}
	return failing[0].at
}

// sinceOnset returns the samples since the error rate rose to about share: the suffix in which the failures exceed half
// of that rate by the most. So neither an earlier stray error nor a lucky interval moves the onset.
func (l timeline) sinceOnset(share float64) timeline {
	onset := len(l)
	var excess, most float64
	for i, s := range slices.Backward(l) {
		if excess += s.failed() - s.total*share/2; excess > most {
			most = excess
			onset = i
		}
	}
	return l[onset:]
}
