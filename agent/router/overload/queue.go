package overload

import (
	"container/list"
	"time"
)

const (
	// shedWait is the least time for which a request is held while the limiter sheds. fixedWait is the time under a
	// limit from the manifest.
	shedWait  = 300 * time.Millisecond
	fixedWait = 2 * time.Second
	// heldMax bounds the memory: a held request needs about 20 KB, and its body up to 64 KB.
	heldMax = 5000
)

// queue has the tickets that are held, the oldest first.
type queue struct {
	list.List
	used  time.Duration // when it last had a ticket
	moved time.Duration // when a limited request was last sent
}

func (q *queue) hold(t *Ticket, now time.Duration) {
	q.used = now
	t.state = held
	t.place = q.PushBack(t)
}

func (q *queue) oldest() *Ticket { return q.Front().Value.(*Ticket) }
func (q *queue) newest() *Ticket { return q.Back().Value.(*Ticket) }

// serveQueue sends the requests for which there is room, and refuses those that have waited too long.
func (l *limiter) serveQueue(now time.Duration) {
	q := &l.queue
	q.used = now
	for q.Len() > 0 && (!l.full() || l.episode != nil && now-q.moved > l.episode.probeEvery()) {
		t := l.next(now)
		q.Remove(t.place)
		l.send(t, now)
		t.decided()
	}
	for q.Len() > heldMax || q.Len() > 0 && now-q.oldest().arrived >= l.waitMax() {
		t := q.oldest()
		q.Remove(t.place)
		t.state = refused
		t.decided()
	}
}

func (l *limiter) waitMax() time.Duration {
	switch {
	case l.fixed > 0:
		return fixedWait
	case l.episode != nil && l.episode.shedding():
		return max(shedWait, min(l.episode.latency, l.episode.target)/2)
	}
	return l.holdMax
}

// next returns the ticket to send. The requests that were held while the app was draining keep their order if they can
// still be answered in time, because the overload may be over. Otherwise not all will be served, and the newest client
// has the most patience left.
func (l *limiter) next(now time.Duration) *Ticket {
	e := l.episode
	if e == nil {
		return l.queue.oldest()
	}
	for place := l.queue.Front(); place != nil; place = place.Next() {
		t := place.Value.(*Ticket)
		if t.arrived >= e.drained {
			break
		}
		if now-t.arrived+2*e.latency < e.patience*9/10 {
			return t
		}
	}
	return l.queue.newest()
}
