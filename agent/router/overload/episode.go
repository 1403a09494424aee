package overload

import "time"

const (
	limitMin = 2
	// targetMin is the lowest latency target. Targets are this times a power of two, so that routers agree on them.
	targetMin = 500 * time.Millisecond
	// A round needs as many answers as its limit, and at least roundMin.
	roundMin = 8
	// The limit is lowered up to cutsMax times in a row, which gives the other routers time to lower theirs.
	cutsMax = 3
	// Requests are refused once a lower limit has shortened the latency helpedMin times.
	helpedMin = 2
	// If others still give up after this many times their patience, limiting one client was not enough.
	alonePatiences = 6
	// An episode ends when it has held no request for calmAfter.
	calmAfter = time.Minute
	// pauseMax is the longest pause after episodes that did not help.
	pauseMax = 10 * time.Minute
)

// phase is the stage of an episode; see the package comment.
type phase uint8

const (
	draining phase = iota
	measuring
	regulating
)

// episode is a time in which the limiter has a limit of its own.
type episode struct {
	phase          phase
	began, drained time.Duration
	// quickRate is how many requests a second were still answered quickly before the episode, and served how many
	// have been answered since.
	quickRate float64
	served    int
	// recovered counts the requests from before the episode that were answered after a long wait.
	recovered int
	// client is the only one whose requests are limited, or "" for all.
	client string
	// patience is how long clients wait, latency how long the last round's requests took, and target the latency from
	// which the limit is lowered.
	patience, latency, target time.Duration
	limit                     int
	round                     round
	// cuts is how often in a row the limit has been lowered, so far in vain. The other two are from before that.
	cuts, uncutLimit int
	uncutLatency     time.Duration
	// helped is how often a lower limit has shortened the latency.
	helped int
}

// round sums up the answers to the requests that were sent under one limit.
type round struct {
	began   time.Duration
	limit   int
	answers int
	total   time.Duration
	last    time.Duration // when the latest answer came
	// served also counts the answers to older requests.
	served int
}

func (r round) mean() time.Duration { return r.total / time.Duration(r.answers) }

// latency returns how long requests take. Answers alone would hide the requests that are stuck, such as new connections
// to a busy Node server. Little's law reveals those, but is too imprecise over one round to show small changes.
func (r round) latency(open int, now time.Duration) time.Duration {
	if little := time.Duration(open+1) * (now - r.began) / time.Duration(r.served); little > r.mean()*3/2 {
		return little
	}
	return r.mean()
}

// complete reports whether a round has enough answers, or has waited much longer than they took.
func (r round) complete(now time.Duration) bool {
	return r.answers >= max(r.limit, roundMin) || r.answers > 0 && now-r.began > 4*r.mean()+tick
}

func (e *episode) shedding() bool { return e.helped >= helpedMin }

// harmful reports whether far fewer requests are answered than without a limit, as when some hang and others do not.
func (e *episode) harmful(now time.Duration) bool {
	return now-e.began > 2*time.Second && float64(2*e.served+sampleMin) < e.quickRate*(now-e.began).Seconds()
}

// findsFirstLimit reports whether new requests pass freely until one is answered. Their number is then a limit that
// lets all traffic through if the app stays that fast. If that has jammed the app before, the limit begins low instead.
func (e *episode) findsFirstLimit() bool { return e.phase == measuring && e.target == 0 }

// probeEvery is how long requests that hang can keep all others from the app.
func (e *episode) probeEvery() time.Duration { return e.patience / 10 }

// limit begins an episode for some routes, or adds them to the current one. If one client is behind the failures, only
// its requests are limited.
func (l *limiter) limit(failing []*kind, harm outcomes, now time.Duration) {
	for _, k := range failing {
		k.limited = true
	}
	client := l.window.dominant()
	if l.episode == nil {
		l.episode = &episode{began: now, client: client, patience: harm.waited / time.Duration(harm.gaveUp),
			quickRate: float64(harm.quick) / (now - l.window.began).Seconds()}
		l.queue.used = now
		l.setLimit(limitMin, now)
	} else if e := l.episode; client != e.client && now-e.began > alonePatiences*e.patience {
		e.client = ""
	}
}

func (l *limiter) endEpisode() {
	l.episode = nil
	for _, k := range l.kinds {
		k.limited = false
	}
}

// setLimit begins a round, for which only the requests count that are sent from now on.
func (l *limiter) setLimit(limit int, now time.Duration) {
	l.rounds++
	l.episode.limit = max(limit, limitMin)
	l.episode.round = round{began: now, limit: l.episode.limit}
}

// noteAnswer records an answer for a route that is limited.
func (l *limiter) noteAnswer(t *Ticket, latency time.Duration) {
	e := l.episode
	e.served++
	if !t.limited {
		if t.sent < e.began && latency > e.patience/2 {
			e.recovered++
		}
		return
	}
	t.kind.learn(latency)
	e.round.served++
	if t.round == l.rounds {
		e.round.last = t.sent + latency
		e.round.answers++
		e.round.total += latency
	}
}

// adjust takes the next step of an episode, if one is due.
func (l *limiter) adjust(now time.Duration) {
	e := l.episode
	switch r := e.round; {
	case l.queue.Len() == 0 && now-l.queue.used > calmAfter:
		l.pause = 0
		l.endEpisode()
	case e.phase == draining && e.recovered >= sampleMin: // the app has caught up by itself
		l.endEpisode()
	case l.queue.Len() > 0 && e.harmful(now):
		l.backOff(now)
	case r.answers == 0:
		if e.phase != draining && now-r.began > e.patience {
			e.phase, e.cuts = draining, 0
			l.setLimit(limitMin, now)
		}
	case e.phase == draining && l.awaitsProbes(now):
	case e.phase == draining:
		e.phase = measuring
		l.setLimit(l.open+1, now)
	case e.phase == measuring:
		e.phase, e.drained, e.latency = regulating, now, r.mean()
		l.setLimit(l.open+limitMin, now)
		l.setTarget(r.mean()*5/4, now)
	case r.complete(now):
		l.regulate(r, now)
	}
}

// awaitsProbes reports whether the app is still working off the probes. Those of all routers wait together at the end
// of its backlog. A measurement behind them would include their time, and give each router another target. Probes that
// have waited in a queue are answered much closer together than they were sent, unlike those that are slow or hang.
func (l *limiter) awaitsProbes(now time.Duration) bool {
	e := l.episode
	return l.open > limitMin && now-e.round.last < e.probeEvery()/3
}

// regulate changes the limit after a round.
func (l *limiter) regulate(r round, now time.Duration) {
	e := l.episode
	latency := r.latency(l.open, now)
	e.latency = latency
	if e.cuts > 0 && latency < e.uncutLatency*3/4 {
		e.cuts = 0
		if latency < e.target {
			e.helped++
		}
	}
	switch {
	case l.queue.used < r.began: // the limit was not reached
		e.cuts = 0
		l.setLimit(e.limit, now)
	case latency > e.patience && r.mean() < e.target: // some requests hang, although others find no queue
		l.backOff(now)
	case e.cuts == cutsMax && latency < e.target: // other routers have taken the room, and the target still holds
		e.cuts = 0
		l.setLimit(e.uncutLimit, now)
	case e.cuts == cutsMax: // fewer requests are answered no sooner, so the app itself has become slower
		e.cuts = 0
		slower := max(2, r.mean()/e.target)
		l.setLimit(int(slower)*e.uncutLimit, now)
		l.setTarget(max(e.target+1, r.mean()), now)
	case latency >= e.target || e.cuts > 0:
		if e.cuts == 0 {
			e.uncutLimit, e.uncutLatency = e.limit, latency
		}
		e.cuts++
		l.setLimit(e.limit*2/3, now)
	case latency < e.target/4:
		l.setLimit(2*e.limit, now)
	default:
		l.setLimit(e.limit+1+e.limit/8, now)
	}
}

// setTarget sets a target of at least some latency. If clients do not wait much longer than that, no limit can help.
func (l *limiter) setTarget(least, now time.Duration) {
	e := l.episode
	e.target = targetMin
	for e.target < least {
		e.target *= 2
	}
	e.target = min(e.target, e.patience*2/3)
	if e.target < least {
		l.backOff(now)
	}
}

// backOff ends an episode that does not help, and doubles the pause before the next one.
func (l *limiter) backOff(now time.Duration) {
	l.pause = min(max(2*l.pause, 2*l.episode.patience), pauseMax)
	l.retryAt = now + l.pause
	l.endEpisode()
}
