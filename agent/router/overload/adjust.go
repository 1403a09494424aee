package overload

import (
	"math"
	"math/bits"
	"time"
)

const (
	// The limit grows while the queueing delay in the app is below half of its target, and shrinks above twice the
	// target. In between it stays, so that routers with slightly different views do not fight. The target is a third of
	// the time that the app works on a request, and at least targetMin.
	targetMin = 250 * time.Millisecond
	limitMin  = 2
	// A round measures one limit. It needs roundAnswers answers, and lasts at least roundMin.
	roundAnswers = 8
	roundMin     = time.Second
	// trialAnswers is how many slow answers end a trial.
	trialAnswers = 3
	// slowerHalfLife is how fast the limiter forgets that an app has become slower, so that it tests that again.
	slowerHalfLife = 20 * time.Second
	// An episode ends when it has held no request for calmAfter, or when no round has been completed for blindMax.
	calmAfter = 15 * time.Second
	blindMax  = 2 * time.Minute
)

// episode is a time in which the limiter has a limit of its own. It is a trial until it is confirmed.
type episode struct {
	limit     int
	confirmed bool
	shedding  bool
	impatient bool   // clients have given up
	before    period // what has caused the suspicion
	// chances is how often the trial may fail and go on, so that the other routers have time to begin theirs.
	chances int
	// broad means that most routes were slow, so the limit also applies to those of which nothing is known.
	broad  bool
	target time.Duration
	// slower is the part of the delay that is no queue, because a lower limit has not shortened it.
	slower time.Duration
	round  round
	// uncut is the last round before the limit was lowered, until the next one shows whether that has helped.
	uncut *round
}

// round sums up the answers for witnesses that were sent under the current limit.
type round struct {
	began     time.Duration
	limit     int
	answers   int
	total     time.Duration
	delay     time.Duration // the lowest queueing delay
	abandoned bool          // some latencies are only the patience of clients
}

func (r round) mean() time.Duration { return r.total / time.Duration(max(1, r.answers)) }

func (l *limiter) beginEpisode(now time.Duration) {
	p := l.detector.last()
	e := &episode{before: p, target: targetMin}
	e.shedding = l.detector.surged()
	if e.shedding || p.floor > l.holdMax/3 {
		e.chances = 2
	}
	e.limit = max(limitMin, int(math.Ceil(float64(p.ended-p.abandoned)/p.length.Seconds()*p.floor.Seconds()/4)))
	witnesses, others := 0, 0
	for _, k := range l.kinds {
		k.witness = k.queued(p.floor)
		if k.witness {
			witnesses++
		} else if k.unaffected() {
			others++
		}
	}
	e.broad = witnesses >= 3 && witnesses > others
	for _, k := range l.kinds {
		l.setLimited(k, k.witness || e.broad && !k.long && !k.unaffected())
	}
	l.episode = e
	l.queue.used, l.queue.moved = now, now
	l.setLimit(e.limit, now)
}

func (k *kind) unaffected() bool { return k.period.prompt && (!k.doubtful || k.best < noise) }

func (l *limiter) endEpisode(now time.Duration) {
	l.episode = nil
	d := l.detector
	l.detector = detector{began: now, due: now + periodMin, usual: d.usual, known: d.known, served: d.served}
	for _, k := range l.kinds {
		k.witness = false
		k.period = kindPeriod{}
		l.setLimited(k, l.fixed > 0)
	}
}

// setLimit begins a round for which only the requests count that are sent from now on.
func (l *limiter) setLimit(limit int, now time.Duration) {
	l.rounds++
	l.episode.limit = max(limit, limitMin)
	l.episode.round = round{began: now}
}

// measure records the latency of a request during an episode.
func (l *limiter) measure(t *Ticket, o Outcome, latency time.Duration) {
	e, k := l.episode, t.kind
	delay := latency - k.best
	if !k.witness {
		waited := delay > noise || k.doubtful && latency > noise
		l.setLimited(k, waited && !k.long && (e.confirmed || e.broad))
		return
	}
	if o == Answered {
		e.slower = min(e.slower, delay)
	} else if t.round != 0 {
		// Some servers, such as Node, let new connections wait much longer than the quickest answers show.
		e.limit = max(limitMin, e.limit-1)
	}
	if delay-e.slower >= e.target/2 {
		e.shedding = e.shedding || e.confirmed
	} else if l.queue.Len() > 0 && o == Answered {
		e.limit++ // so it doubles in the time of one request
	}
	if t.round != l.rounds || o == Abandoned && !e.confirmed {
		return
	}
	r := &e.round
	if r.answers == 0 || delay < r.delay {
		r.delay = delay
	}
	r.answers++
	r.abandoned = r.abandoned || o == Abandoned
	r.total += latency
}

// adjust ends the round if it is complete, and draws its conclusions.
func (l *limiter) adjust(now time.Duration) {
	e := l.episode
	r := e.round
	if l.queue.Len() == 0 && now-l.queue.used > calmAfter || now-r.began > blindMax {
		l.endEpisode(now)
		return
	}
	if !e.confirmed && l.trialFails(now) {
		l.failTrial(now)
		return
	}
	if r.answers < roundAnswers || now-r.began < roundMin {
		return
	}
	e.confirmed = true
	e.slower = time.Duration(float64(e.slower) * math.Exp2(-float64(now-r.began)/float64(slowerHalfLife)))
	e.target = max(targetMin, (r.mean()-r.delay)/3)
	e.round = round{began: now}
	r.limit = e.limit
	l.follow(r, now)
}

// trialFails reports whether requests under the limit are no faster, or a queue would have been worked off long ago.
func (l *limiter) trialFails(now time.Duration) bool {
	e := l.episode
	if e.round.answers >= trialAnswers && e.round.mean() > e.before.total/time.Duration(e.before.ended)*7/10 {
		return true
	}
	most := max(l.holdMax/3, time.Duration(2.5*float64(e.before.backlog)/e.before.rate()*float64(time.Second)))
	return l.queue.Len() > 0 && now-l.queue.oldest().arrived > most
}

// failTrial lifts the limit, because the requests under it were answered no sooner.
func (l *limiter) failTrial(now time.Duration) {
	e := l.episode
	if e.chances > 0 {
		e.chances--
		l.setLimit(e.limit, now)
		return
	}
	l.endEpisode(now)
	latency := max(e.round.mean(), e.before.floor)
	l.detector.retryAt = time.Second << bits.Len64(uint64(latency*5/4/time.Second))
}

// follow lowers the limit if the queueing delay is too long. If fewer requests then take just as long, the delay was
// not a queue: the app itself has become slower.
func (l *limiter) follow(r round, now time.Duration) {
	e := l.episode
	uncut := e.uncut
	e.uncut = nil
	switch queued := r.delay - e.slower; {
	case uncut != nil && !r.abandoned && r.delay > uncut.delay*9/10 && r.delay < uncut.delay*5/4:
		e.slower = min(r.delay, uncut.delay)
		l.setLimit(uncut.limit, now)
	case queued > 2*e.target+e.slower/2:
		e.uncut = &r
		share := 1 - float64(queued-e.target)/float64(r.mean())
		l.setLimit(int(float64(e.limit)*max(share, 0.5)), now)
	}
}
