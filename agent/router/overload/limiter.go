package overload

import (
	"container/list"
	"time"
)

// Ticket follows one request from its arrival until its response begins. Set Pattern and Client, and do not copy it.
type Ticket struct {
	// Pattern is the request's route, and Client the address that it came from.
	Pattern, Client string

	kind          *kind
	state         ticketState
	limited       bool
	arrived, sent time.Duration
	// round is the number of the round for which its latency counts.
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

const (
	// kindsMax bounds the memory of a limiter. Further routes share one kind.
	kindsMax = 512
	// forgetAfter is how long a kind without requests is kept.
	forgetAfter = time.Hour
)

// limiter decides which requests for one service are sent, held or refused. All times are counted from any fixed start.
type limiter struct {
	// fixed is the limit from the manifest, or 0. holdMax is the timeout of the service.
	fixed   int
	holdMax time.Duration

	kinds   map[string]*kind
	open    int // limited requests that the app has
	window  window
	episode *episode // nil while the limiter has no limit of its own
	rounds  int
	queue   queue
	// After an episode that did not help, the next one waits until retryAt. pause is the length of that wait.
	retryAt, pause time.Duration
}

func newLimiter() *limiter { return &limiter{kinds: map[string]*kind{}} }

// configure sets what the manifest says.
func (l *limiter) configure(fixed int, holdMax, now time.Duration) {
	l.fixed = fixed
	l.holdMax = holdMax
	if fixed > 0 {
		l.endEpisode()
	}
	l.advance(now)
}

// arrive sends or holds a new request.
func (l *limiter) arrive(t *Ticket, now time.Duration) {
	l.advance(now)
	t.kind = l.kindOf(t.Pattern)
	t.kind.used = now
	t.arrived = now
	e := l.episode
	t.limited = l.fixed > 0 || t.kind.limited && (e.client == "" || e.client == t.Client)
	if !t.limited || !l.full() || e != nil && e.findsFirstLimit() {
		l.send(t, now)
		return
	}
	if e != nil && e.phase == regulating && l.queue.used < e.round.began {
		l.setLimit(e.limit, now) // time below the limit says nothing about it
	}
	l.queue.hold(t, now)
}

func (l *limiter) kindOf(pattern string) *kind {
	if k := l.kinds[pattern]; k != nil {
		return k
	}
	if len(l.kinds) >= kindsMax && pattern != "" {
		return l.kindOf("")
	}
	k := &kind{}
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
	t.state = sent
	t.sent = now
	t.round = l.rounds
	if t.limited {
		l.open++
		l.queue.moved = now
	}
}

// end records that the response to a request has begun, or that none will. abandoned means that the client or the
// router has stopped waiting.
func (l *limiter) end(t *Ticket, abandoned bool, now time.Duration) {
	switch t.state {
	case held:
		l.queue.Remove(t.place)
	case sent:
		l.observe(t, abandoned, now)
	}
	t.state = unused
	l.advance(now)
}

func (l *limiter) observe(t *Ticket, abandoned bool, now time.Duration) {
	latency := max(now-t.sent, time.Microsecond)
	if t.limited {
		l.open--
	} else if now >= l.retryAt && t.kind.record(latency, abandoned) {
		l.window.noteGiveUp(t.Client)
	}
	if l.episode != nil && t.kind.limited && !abandoned {
		l.noteAnswer(t, latency)
	}
}

// advance takes the decisions that are due. While requests are held, it must be called often.
func (l *limiter) advance(now time.Duration) {
	if l.fixed == 0 && now >= l.window.due {
		l.judge(now)
	}
	if l.episode != nil {
		l.adjust(now)
	}
	if l.queue.Len() > 0 {
		l.serveQueue(now)
	}
}
