package canary

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"slipway/api"
)

const (
	// sure is how many standard errors a difference must have. The rack looks every few seconds, so the usual 1.6 would
	// find one in many good releases.
	sure = 3
	// errorsMin is how many requests must fail, so that a hiccup at the start does not count.
	errorsMin = 5
	// errorsDefault is used if the rule of a release makes no sense.
	errorsDefault = 2
	// clientErrorsDefault is higher, because a single client can cause many of them.
	clientErrorsDefault = 10
	// timesMin is how many requests of each release are needed to compare how long they take.
	timesMin = 50
	// slowest is the part of the requests whose time does not count.
	slowest = 0.1
	// latencyMin is a difference that nobody notices.
	latencyMin = 10 * time.Millisecond
	// power is the square of the sum of two quantiles, for an error of 5 % and a power of 80 %.
	power = (1.645 + 0.842) * (1.645 + 0.842)
)

// margin returns how many more requests may fail, from 0 to 1.
func margin(r api.Canary) float64 {
	if r.Errors > 0 && r.Errors <= 100 { // false for NaN
		return r.Errors / 100
	}
	return errorsDefault / 100.0
}

// clientMargin is margin for the statuses from 400 to 499.
func clientMargin(r api.Canary) float64 {
	if r.ClientErrors > 0 && r.ClientErrors <= 100 {
		return r.ClientErrors / 100
	}
	return max(clientErrorsDefault/100.0, margin(r))
}

// share is a number of requests out of all.
type share struct{ some, all uint64 }

// shareOf adds up parts of some requests.
func shareOf(all uint64, parts ...uint64) share {
	s := share{all: all}
	for _, n := range parts {
		s.some += min(n, all-s.some)
	}
	return s
}

// rate returns the share as a number from 0 to 1.
func (s share) rate() float64 {
	if s.all == 0 {
		return 0
	}
	return float64(s.some) / float64(s.all)
}

// exceeds reports whether a share is larger than another by more than a margin, and not by chance.
func (s share) exceeds(other share, margin float64) bool {
	return s.some >= errorsMin && other.all > 0 && s.rate()-other.rate() > margin &&
		differs(s.rate(), s.all, other.rate(), other.all)
}

// measure is one way to count the requests that go wrong. Each includes those before it, so a release that answers 404
// where the old one failed is not worse.
type measure struct {
	// kinds is how many of errors, abandoned requests and client errors count.
	kinds  int
	margin float64
	did    string
}

func measures(r api.Canary) []measure {
	return []measure{
		{1, margin(r), "failed"},
		{2, margin(r), "failed or were abandoned by their client"},
		{3, clientMargin(r), "got a 4xx or 5xx status, or no response"},
	}
}

// of returns the share of some requests that went wrong.
func (m measure) of(t api.CanaryTally) share {
	return shareOf(t.Requests, []uint64{t.Errors, t.Abandoned, t.ClientErrors}[:m.kinds]...)
}

// ofOthers is like of, but leaves out the client with the most failures. A client stays with its release, so a single
// one that keeps sending bad requests would make that release look worse, whichever it is.
func (m measure) ofOthers(t api.CanaryTally) share {
	var worst share
	for _, c := range t.Clients {
		s := m.of(api.CanaryTally{
			Requests: c.Requests, Errors: c.Errors, Abandoned: c.Abandoned, ClientErrors: c.ClientErrors,
		})
		if s.some > worst.some || s.some == worst.some && s.some > 0 && s.all > worst.all {
			worst = s
		}
	}
	all := m.of(t)
	return shareOf(all.all-min(worst.all, all.all), all.some-min(worst.some, all.some))
}

// failures returns why more requests go wrong with the new release than with the old one; "" if they do not, or if that
// is so only because of one client.
func failures(r api.Canary, fresh, old api.CanaryTally) string {
	for _, m := range measures(r) {
		bad, usual := m.of(fresh), m.of(old)
		if bad.exceeds(usual, m.margin) && m.ofOthers(fresh).exceeds(usual, m.margin) {
			return fmt.Sprintf(
				"%.1f%% of requests to the new release %s (%d of %d), compared with %.1f%% for the old release (%d of %d)",
				100*bad.rate(), m.did, bad.some, bad.all, 100*usual.rate(), usual.some, usual.all)
		}
	}
	return ""
}

// unrefuted returns what is missing if one client makes the new release look worse, and the others have sent too few
// requests to show that it is not; "" otherwise.
func (s *Situation) unrefuted(need uint64) string {
	for _, m := range measures(s.Rule) {
		if others := m.ofOthers(s.New); m.of(s.New).exceeds(m.of(s.Old), m.margin) && others.all < need {
			return fmt.Sprintf("%d requests of one client to the new release %s; %d more of other clients are needed to "+
				"judge it", m.of(s.New).some-others.some, m.did, need-others.all)
		}
	}
	return ""
}

// differs reports whether a part of one set of requests is larger than that of another, and not by chance.
func differs(part float64, n uint64, other float64, m uint64) bool {
	x, y := float64(n), float64(m)
	both := (part*x + other*y) / (x + y)
	return part > other && part-other >= sure*math.Sqrt(both*(1-both)*(1/x+1/y))
}

// worse returns why the new release is worse than the old one, or "" if it is not or nobody can know. Times count only
// if times is set: the first requests of a copy are slow.
func worse(r api.Canary, fresh, old api.CanaryTally, times bool) string {
	if why := failures(r, fresh, old); why != "" {
		return why
	}
	if !times || r.Latency <= 0 || count(fresh) < timesMin || count(old) < timesMin {
		return ""
	}
	is, was := latency(fresh), latency(old)
	limit := max(was+was*time.Duration(r.Latency)/100, was+latencyMin)
	if slow := float64(above(fresh, limit)) / float64(count(fresh)); is > limit &&
		differs(slow, count(fresh), slowest, count(old)) {
		return fmt.Sprintf("the p90 latency is %s with the new release, and %s with the old one", is, was)
	}
	return ""
}

// missing returns what is missing to decide; "" if nothing is. If all clients have the new release, there are no
// requests to compare.
func (s *Situation) missing() string {
	if text := s.unanswered(); text != "" || s.At.Share >= 100 {
		return text
	}
	open := func(t api.CanaryTally) share { return shareOf(t.Requests+t.Open, t.Open) }
	if is, was := open(s.New), open(s.Old); is.exceeds(was, margin(s.Rule)) { // they may hang
		return fmt.Sprintf("%d of %d requests to the new release have not ended, and %d of %d to the old one", is.some,
			is.all, was.some, was.all)
	}
	need := needed(s.Rule, s.New, s.Old)
	text := s.unrefuted(need)
	if text == "" && s.New.Requests < need {
		text = fmt.Sprintf("too few requests to judge it: %d more are needed", need-s.New.Requests)
	}
	if s.Old.Requests < need {
		text = fmt.Sprintf("too few requests to compare it: the old release needs %d more", need-s.Old.Requests)
		if s.New.Requests < need {
			text += fmt.Sprintf(", the new one %d", need-s.New.Requests)
		}
	}
	return text
}

// needed returns how many requests it takes to notice that more fail than the rule allows.
func needed(r api.Canary, fresh, old api.CanaryTally) uint64 {
	if r.Requests > 0 {
		return uint64(r.Requests)
	}
	m, usual := margin(r), shareOf(old.Requests, old.Errors).rate()
	bad := min(usual+m, 1)
	spread := bad * (1 - bad)
	if old.Requests > 0 {
		spread += usual * (1 - usual) * min(1, float64(fresh.Requests)/float64(old.Requests))
	}
	return max(uint64(math.Ceil(power*spread/(m*m))), errorsMin)
}

func figures(t api.CanaryTally) api.CanaryFigures {
	return api.CanaryFigures{Requests: t.Requests, Errors: t.Errors, Latency: latency(t), Abandoned: t.Abandoned,
		ClientErrors: t.ClientErrors}
}

// count returns how many requests have a time.
func count(t api.CanaryTally) (n uint64) {
	for _, c := range t.Times {
		n += c
	}
	return n
}

// above returns how many requests took longer than a limit.
func above(t api.CanaryTally, limit time.Duration) (n uint64) {
	for most, c := range t.Times {
		if most > limit {
			n += c
		}
	}
	return n
}

// latency returns the p90 of the times. It has two digits, because the buckets of routers are 19 % apart.
func latency(t api.CanaryTally) time.Duration {
	left := uint64(math.Ceil(float64(count(t)) * (1 - slowest)))
	for _, most := range slices.Sorted(maps.Keys(t.Times)) {
		if t.Times[most] >= left {
			return most.Round(time.Duration(math.Pow10(len(strconv.FormatInt(int64(most), 10)) - 2)))
		}
		left -= t.Times[most]
	}
	return 0
}
