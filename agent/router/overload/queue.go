package overload

import (
	"container/list"
	"time"
)

const (
	// shedWait is how long a request is held while the limiter sheds, and fixedWait under a limit from the manifest.
	shedWait  = 300 * time.Millisecond
	fixedWait = 2 * time.Second
	// heldMax bounds the memory: a held request needs about 20 KB, and its body up to 64 KB.
	heldMax = 5000
	// stallMax is how long requests that hang can keep all others from the app.
	stallMax = time.Second
)

// queue has the tickets that are held, the oldest first.
type queue struct {
	list.List
	used  time.Duration // when it last had a ticket
	moved time.Duration // when a limited request was last sent or ended
}

func (q *queue) hold(t *Ticket) {
	t.state = held
	t.place = q.PushBack(t)
}

func (q *queue) oldest() *Ticket { return q.Front().Value.(*Ticket) }
func (q *queue) newest() *Ticket { return q.Back().Value.(*Ticket) }

// serveQueue sends the requests for which there is room, and refuses those that have waited too long.
func (l *limiter) serveQueue(now time.Duration) {
	q := &l.queue
	q.used = now
	for q.Len() > 0 && (!l.full() || l.episode != nil && now-q.moved > max(stallMax, 4*l.episode.target)) {
		t := q.oldest()
		if l.episode != nil && (l.episode.impatient || l.episode.shedding) {
			t = q.newest() // not all will be served, and this client has the most patience left
		}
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
	case l.episode != nil && l.episode.shedding:
		return shedWait
	}
	return l.holdMax
}
