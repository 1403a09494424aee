package overload

import (
	"container/list"
	"time"
)

// Outcome is how the wait for a response has ended.
type Outcome uint8

// The outcomes.
const (
	// Inconclusive outcomes, such as errors and redirects, may take a shortcut through the app.
	Inconclusive Outcome = iota
	Answered
	// Abandoned means that the client or the router has stopped waiting.
	Abandoned
)

// Ticket follows one request from its arrival until its response begins. Use the zero value, and do not copy it.
type Ticket struct {
	kind          *kind
	state         ticketState
	arrived, sent time.Duration
	// round is the number of the round for which its latency counts; 0 for none.
	round   int
	place   *list.Element
	decided func() // called when it is sent or refused after it was held
}

type ticketState uint8

const (
	unused ticketState = iota
	held
	sent
	refused
)

// kind is what is known about the requests for one route.
type kind struct {
	open int
	used time.Duration
	// best is the latency without a queue; 0 before the first answer. It is doubtful if the app was already busy then.
	best     time.Duration
	doubtful bool
	// long means that it may be a long poll: a request has taken much longer than any queue explains. quick counts the
	// quick answers in a row, and wasQuick means that they have once ruled that out.
	long, wasQuick bool
	quick          int
	// period is the current one, and wasTight describes the one before.
	period   kindPeriod
	wasTight bool
	// During an episode, the limit applies to limited kinds, and follows the latency of witnesses.
	limited, witness bool
}

const (
	// kindsMax bounds the memory of a limiter. Further routes share one kind.
	kindsMax = 512
	// forgetAfter is how long a kind without requests is kept.
	forgetAfter = time.Hour
	// noise is the difference in latency that means nothing.
	noise = 100 * time.Millisecond
	// longAfter is the latency from which a request may be a long poll.
	longAfter = 5 * time.Second
	// After quickMin answers in a row within quickWithin, a kind is no long poll.
	quickMin, quickWithin = 8, time.Second
	// A client that leaves sooner than giveUpMin has changed its mind. After giveUpMax, it may be ending a long poll.
	giveUpMin, giveUpMax = 900 * time.Millisecond, 20 * time.Second
)

// limiter decides which requests for one service are sent, held or refused. All times are counted from any fixed start.
type limiter struct {
	// fixed is the limit from the manifest, or 0. holdMax is the timeout of the service.
	fixed   int
	holdMax time.Duration

	kinds    map[string]*kind
	open     int // requests of limited kinds that the app has
	detector detector
	episode  *episode // nil while the limiter has no limit of its own
	rounds   int
	queue    queue
}

func newLimiter() *limiter { return &limiter{kinds: map[string]*kind{}} }

// configure sets what the manifest says.
func (l *limiter) configure(fixed int, holdMax, now time.Duration) {
	changed := (fixed > 0) != (l.fixed > 0)
	l.fixed = fixed
	l.holdMax = holdMax
	if changed {
		l.endEpisode(now)
	}
	l.advance(now)
}

// arrive sends or holds a new request.
func (l *limiter) arrive(t *Ticket, pattern string, now time.Duration) {
	l.advance(now)
	t.kind = l.kindOf(pattern)
	t.kind.used = now
	t.kind.period.arrivals++
	t.arrived = now
	if !t.kind.long {
		l.detector.arrivals++
	}
	if t.kind.limited && l.full() {
		l.queue.hold(t)
	} else {
		l.send(t, now)
	}
}

func (l *limiter) kindOf(pattern string) *kind {
	if k := l.kinds[pattern]; k != nil {
		return k
	}
	if len(l.kinds) >= kindsMax && pattern != "" {
		return l.kindOf("")
	}
	k := &kind{limited: l.fixed > 0 || l.episode != nil && l.episode.broad}
	l.kinds[pattern] = k
	return k
}

func (l *limiter) full() bool {
	if l.episode != nil {
		return l.open >= l.episode.limit
	}
	return l.fixed > 0 && l.open >= l.fixed
}

func (l *limiter) send(t *Ticket, now time.Duration) {
	if l.episode != nil && !l.full() {
		t.round = l.rounds
	}
	t.state = sent
	t.sent = now
	t.kind.open++
	if t.kind.limited {
		l.open++
		l.queue.moved = now
	}
}

// end records that the response to a request has begun, or that none will.
func (l *limiter) end(t *Ticket, o Outcome, now time.Duration) {
	if l.episode != nil && o == Abandoned && t.kind.limited && now-t.arrived >= giveUpMin {
		l.episode.impatient = true
	}
	switch t.state {
	case held:
		l.queue.Remove(t.place)
	case sent:
		t.kind.open--
		if t.kind.limited {
			l.open--
			l.queue.moved = now
		}
		if l.fixed == 0 {
			l.observe(t, o, max(now-t.sent, time.Microsecond))
		}
	}
	t.state = unused
	l.advance(now)
}

func (l *limiter) observe(t *Ticket, o Outcome, latency time.Duration) {
	k := t.kind
	k.classify(latency, l.detector.last().floor)
	if !k.long {
		l.detector.answers++
	}
	switch {
	case o == Answered && k.best == 0:
		k.best = latency
		k.doubtful = l.episode != nil || len(l.detector.streak) > 0
	case o == Answered:
		k.best = min(k.best, latency)
	case o == Inconclusive, k.best == 0, latency < giveUpMin, latency > giveUpMax && !k.wasQuick, !k.late(latency):
		return
	}
	if l.episode != nil {
		l.measure(t, o, latency)
	} else {
		k.period.add(latency, k.late(latency), o)
	}
}

// classify notes whether a kind behaves like a long poll. floor is the delay that all requests have now.
func (k *kind) classify(latency, floor time.Duration) {
	k.quick++
	if latency > quickWithin {
		k.quick = 0
	}
	if k.quick >= quickMin {
		k.long, k.wasQuick = false, true
	} else if latency > longAfter+4*floor {
		k.long = true
	}
}

func (k *kind) late(latency time.Duration) bool { return latency > k.best+k.best/2+noise }

func (l *limiter) setLimited(k *kind, limited bool) {
	switch {
	case limited && !k.limited:
		l.open += k.open
	case !limited && k.limited:
		l.open -= k.open
	}
	k.limited = limited
}

// advance takes the decisions that are due. While requests are held, it must be called often.
func (l *limiter) advance(now time.Duration) {
	switch {
	case l.episode != nil:
		l.adjust(now)
	case l.fixed == 0 && now >= l.detector.due:
		l.detect(now)
	}
	if l.queue.Len() > 0 {
		l.serveQueue(now)
	}
}
