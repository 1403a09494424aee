package troubles

import (
	"slices"
	"time"
)

const (
	// A route is judged by its last judgedMin. If that has fewer than judgedRequests, it is extended up to FailingWindow.
	judgedMin      = 2 * time.Minute
	judgedRequests = 100
	// FailingWindow is how long a failure counts at most.
	FailingWindow = 10 * time.Minute
	// FailuresMin is the fewest failures that are a trouble. They must also be failingShare of the requests, and be
	// spread over failingSpan, so that one short burst is no trouble.
	FailuresMin  = 5
	failingShare = 0.05
	failingSpan  = 25 * time.Second
)

// requestCount counts requests, and the errors that the app and the router answered them with. unanswered counts
// those whose clients gave up.
type requestCount struct{ total, byApp, byRouter, unanswered float64 }

func (c *requestCount) add(more requestCount) {
	c.total += more.total
	c.byApp += more.byApp
	c.byRouter += more.byRouter
	c.unanswered += more.unanswered
}

func (c requestCount) failed() float64 { return c.byApp + c.byRouter + c.unanswered }

func (c requestCount) share() float64 { return c.failed() / max(c.total, 1) }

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

// failing returns the samples since the route began to fail, or nil if it is not failing now.
func (l timeline) failing(now time.Time) timeline {
	judged := l.judged(now)
	judged = judged.sinceOnset(judged.sum().share())
	sum := judged.sum()
	if sum.failed() < FailuresMin || sum.share() < failingShare {
		return nil
	}
	last := len(judged) - 1
	for judged[last].share() < sum.share()/4 { // stray errors do not prolong a burst
		last--
	}
	// It has recovered if enough requests have followed that several would have failed at the earlier rate.
	expected := judged[last+1:].sum().total * judged[:last+1].sum().share()
	recovered := expected >= FailuresMin && now.Sub(judged[last].at) >= failingSpan
	if recovered || judged[last].at.Sub(judged[0].at) < failingSpan {
		return nil
	}
	return l.sinceRecovery(sum.share()).sinceOnset(sum.share())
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
