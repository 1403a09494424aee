package overload

import (
	"cmp"
	"math"
	"time"
)

const (
	// A client that leaves sooner than giveUpMin has changed its mind.
	giveUpMin = 900 * time.Millisecond
	// harmMin is how many clients must give up within one window. A window is judged every judgeEvery, and lasts until
	// it has that many, or for windowMax.
	harmMin               = 20
	judgeEvery, windowMax = time.Second, 15 * time.Second
	// Routes with fewer requests in a window than sampleMin are judged together.
	sampleMin = 5
	// usualOver is the time over which a route's usual wait is averaged.
	usualOver = 10 * time.Minute
	// justInTime is how many clients that give up are outweighed by one answer that barely came in time. Holding
	// requests would make such answers too late.
	justInTime = 8
)

// kind is what is known about the requests for one route.
type kind struct {
	used time.Duration
	// logSum and count give the geometric mean of the waits, in which older requests count for less and less.
	logSum, count float64
	// best is the latency of the fastest answer, and recent the average of the last few.
	best, recent time.Duration
	// patience is how long the last client waited that gave up.
	patience time.Duration
	window   outcomes
	// limited is set once the route has failed in the current episode.
	limited bool
}

// outcomes sums up the requests that have ended in a window.
type outcomes struct {
	ended, gaveUp, quick int
	served               int           // the other requests, weighted by how strongly they speak against a limit
	waited               time.Duration // by the clients that gave up
}

func (o *outcomes) add(more outcomes) {
	o.ended += more.ended
	o.gaveUp += more.gaveUp
	o.quick += more.quick
	o.served += more.served
	o.waited += more.waited
}

func (o outcomes) failing() bool { return o.gaveUp > o.served }

// learn adds a wait to the route's usual one.
func (k *kind) learn(wait time.Duration) {
	k.logSum += math.Log(float64(wait))
	k.count++
}

// unusual reports whether a client has waited too long for its leaving to be normal, as it is with long polls. On a
// route that has been overloaded from the start, long waits are the usual ones. But there, the answers have become
// slower until they were just too late.
func (k *kind) unusual(wait time.Duration) bool {
	overtaken := wait > 2*k.best && wait >= k.recent && k.recent > wait*4/5
	return overtaken || float64(wait) > 2*math.Exp(k.logSum/k.count)
}

// record notes how a request has ended, and reports whether its client has given up.
func (k *kind) record(wait time.Duration, abandoned bool) bool {
	k.learn(wait)
	k.window.ended++
	if !abandoned {
		k.best = min(cmp.Or(k.best, wait), wait)
		k.recent += (wait - k.recent) / 6
	}
	switch {
	case abandoned && wait >= giveUpMin && k.unusual(wait):
		k.patience = wait
		k.window.gaveUp++
		k.window.waited += wait
		return true
	case abandoned && wait >= giveUpMin, wait > k.patience/2 && wait <= k.patience:
		k.window.served += justInTime
	case !abandoned && wait <= max(k.patience/2, giveUpMin):
		k.window.quick++
		k.window.served++
	case abandoned, k.patience == 0:
		k.window.served++
	}
	return false
}

// window is the time in which evidence is collected.
type window struct {
	began, due time.Duration
	gaveUp     int
	// client is the only one that can have more than half of gaveUp, and lead is its advantage over all others together
	// (the majority vote of Boyer and Moore).
	client string
	lead   int
}

func (w *window) noteGiveUp(client string) {
	w.gaveUp++
	if w.lead == 0 {
		w.client = client
	}
	if w.client == client {
		w.lead++
	} else {
		w.lead--
	}
}

// dominant returns the client behind most of the requests that were given up, or "" if there is none.
func (w *window) dominant() string {
	if 2*w.lead < w.gaveUp {
		return ""
	}
	return w.client
}

// judge ends the window if it is complete. If enough clients have given up, it limits their routes.
func (l *limiter) judge(now time.Duration) {
	w := &l.window
	w.due = now + judgeEvery
	if w.gaveUp > 0 && w.gaveUp < harmMin && now-w.began < windowMax {
		return
	}
	failing, harm := l.failingKinds()
	if harm.gaveUp >= harmMin && now >= l.retryAt || harm.gaveUp >= sampleMin && l.episode != nil {
		l.limit(failing, harm, now)
	}
	decay := math.Exp(-float64(now-w.began) / float64(usualOver))
	for pattern, k := range l.kinds {
		k.window = outcomes{}
		k.logSum *= decay
		k.count *= decay
		if now-k.used > forgetAfter {
			delete(l.kinds, pattern)
		}
	}
	*w = window{began: now, due: w.due}
}

// failingKinds returns the routes whose clients have mostly given up in this window, and the sum of their outcomes.
func (l *limiter) failingKinds() (failing []*kind, harm outcomes) {
	var rare []*kind
	var together outcomes
	for _, k := range l.kinds {
		switch {
		case k.window.ended < sampleMin:
			together.add(k.window)
			if k.window.failing() {
				rare = append(rare, k)
			}
		case k.window.failing():
			failing = append(failing, k)
			harm.add(k.window)
		}
	}
	if together.failing() {
		failing = append(failing, rare...)
		harm.add(together)
	}
	return failing, harm
}
