package overload

import (
	"math"
	"time"
)

const (
	// A period lasts periodMin, or up to periodMax if a slow app needs that long for sampleMin late answers.
	periodMin, periodMax = 2 * time.Second, 20 * time.Second
	sampleMin            = 5
	// A queue must have grown for burstMax. The detector looks back at most streakMax periods.
	burstMax  = 12 * time.Second
	streakMax = 60
	// A burst may leave the app burstBacklogMax behind. From surgeBacklog on, a surge is shed during its trial.
	burstBacklogMax, surgeBacklog = 20 * time.Second, 8 * time.Second
	// failingMin is the number of periods in a row in which clients must give up, if the queue does not grow.
	failingMin = 2
	// usualOver is the time over which the usual rate of requests is averaged.
	usualOver = time.Minute
	// backlogMin is how long the app must need for its open requests before a limit is worth trying.
	backlogMin = 2 * time.Second
)

// lowest has the lowest latencies that were added, in order. Unused places are 0.
type lowest [sampleMin]time.Duration

func (all *lowest) add(latency time.Duration) {
	for i := 0; i < len(all) && latency != 0; i++ {
		if all[i] == 0 || latency < all[i] {
			all[i], latency = latency, all[i]
		}
	}
}

// tight reports whether the latencies are close together. A queue delays all requests alike, but long polls end at any
// age.
func (all *lowest) tight() bool { return all[sampleMin-1] != 0 && all[sampleMin-1] <= 2*all[0] }

// kindPeriod sums up the requests of one kind that have ended in the current period.
type kindPeriod struct {
	prompt          bool // one of them was not late, so the kind has no standing queue
	arrivals        int
	late, abandoned int
	total           time.Duration
	lowest          lowest
}

func (p *kindPeriod) add(latency time.Duration, late bool, o Outcome) {
	if !late {
		p.prompt = true
		return
	}
	p.late++
	p.total += latency
	p.lowest.add(latency)
	if o == Abandoned {
		p.abandoned++
	}
}

// delayed reports whether all requests of a kind were late in this period, and not because they are long polls.
func (k *kind) delayed() bool {
	p := &k.period
	return !p.prompt && p.late > 0 && (!k.long || k.wasTight && (p.late < sampleMin || p.lowest.tight()))
}

// queued reports whether the requests of a kind seem to have passed a queue with a given delay.
func (k *kind) queued(floor time.Duration) bool { return k.delayed() && k.period.lowest[0] <= 3*floor }

// period sums up the kinds that seem to have passed a queue.
type period struct {
	began, length    time.Duration
	floor, total     time.Duration // the lowest latency, and the sum of all
	demand           int           // new requests
	ended, abandoned int
	// These count all kinds but long polls: the new requests, and those that are open at its end.
	arrivals, backlog int
}

func (p period) rate() float64 { return float64(p.ended) / p.length.Seconds() }
func (p period) failing() bool { return p.abandoned >= max(sampleMin, p.demand/4) }

// behind reports whether the app needs at least some time for its open requests.
func (p period) behind(d time.Duration) bool { return float64(p.backlog) >= p.rate()*d.Seconds() }

// swamped reports whether requests keep arriving much faster than they end, on top of a backlog.
func (p period) swamped(backlog time.Duration) bool {
	growing := 2*p.demand >= 3*p.ended
	p.ended += int(3 * math.Sqrt(float64(p.ended))) // this period may have had few answers by chance
	return growing && p.behind(backlog)
}

// detector looks for a growing queue.
type detector struct {
	began, due        time.Duration // of the current period
	arrivals, answers int
	// usual is the average rate of requests while there is no queue, and known the time that it covers.
	usual float64
	known time.Duration
	// served is the recent peak of the rate of answers without a queue.
	served float64
	// retryAt is the latency at which a failed trial is repeated, or 0. A trial also fails if other routers keep the
	// queue full. This is a power of two seconds, so they all try again at the same time.
	retryAt time.Duration
	// streak has the periods in a row that look like a queue, from the one in which it was shortest.
	streak  []period
	failing int
}

func (d *detector) last() period {
	if len(d.streak) == 0 {
		return period{}
	}
	return d.streak[len(d.streak)-1]
}

// detect ends the period if it is complete, and begins an episode if the app seems overloaded.
func (l *limiter) detect(now time.Duration) {
	d := &l.detector
	d.due = now + periodMin
	quickest := l.quickestLate()
	unclear := quickest[0] != 0 || len(d.streak) > 0 && d.answers < sampleMin
	if unclear && quickest[sampleMin-1] == 0 && now-d.began < periodMax {
		return
	}
	if quickest[0] == 0 && d.answers >= sampleMin {
		d.retryAt = 0
	}
	if quickest.tight() {
		d.add(l.sumUp(quickest[0], now))
	} else {
		d.noteCalm(now - d.began)
	}
	if len(d.streak) > 0 && d.growing() || d.failing >= failingMin {
		l.beginEpisode(now)
	}
	d.began = now
	d.arrivals, d.answers = 0, 0
	for pattern, k := range l.kinds {
		k.wasTight = k.period.lowest.tight()
		k.period = kindPeriod{}
		if k.open == 0 && now-k.used > forgetAfter {
			delete(l.kinds, pattern)
		}
	}
}

// quickestLate returns the lowest latencies of the kinds that had no prompt answer.
func (l *limiter) quickestLate() (all lowest) {
	for _, k := range l.kinds {
		for i := 0; i < sampleMin && k.delayed(); i++ {
			all.add(k.period.lowest[i])
		}
	}
	return all
}

func (l *limiter) sumUp(floor, now time.Duration) period {
	p := period{began: l.detector.began, length: now - l.detector.began, floor: floor, arrivals: l.detector.arrivals}
	for _, k := range l.kinds {
		queued := k.queued(floor)
		if queued {
			p.demand += k.period.arrivals
			p.ended += k.period.late
			p.abandoned += k.period.abandoned
			p.total += k.period.total
		}
		if queued || !k.long {
			p.backlog += k.open
		}
	}
	return p
}

// noteCalm ends a period without a queue.
func (d *detector) noteCalm(length time.Duration) {
	d.streak = nil
	d.failing = 0
	if length > 0 {
		d.served = max(0.95*d.served, float64(d.answers)/length.Seconds())
		d.known = max(length, min(d.known+length, usualOver))
		d.usual += (float64(d.arrivals) - d.usual*length.Seconds()) / d.known.Seconds()
	}
}

// add ends a period that looks like a queue.
func (d *detector) add(p period) {
	switch {
	case len(d.streak) > 0 && p.floor < d.streak[0].floor:
		d.streak = nil
	case len(d.streak) == streakMax:
		d.streak = d.streak[1:]
	}
	d.streak = append(d.streak, p)
	d.failing++
	if !p.failing() {
		d.failing = 0
	}
}

// growing reports whether the queue has grown by more than chance explains, also in the last third of the streak. A
// burst, or a fixed number of clients, builds a queue too, but that stops growing.
func (d *detector) growing() bool {
	n := len(d.streak)
	first, last := d.streak[0], d.last()
	age := last.began + last.length - first.began
	if d.retryAt > 0 && last.floor >= d.retryAt {
		return true
	}
	if n < 3 || age < burstMax && !last.swamped(burstBacklogMax) || !last.behind(backlogMin) {
		return false
	}
	recent := d.streak[n-1-n/3]
	deviations := 2.0
	if age > 2*burstMax {
		deviations = 0.5
	}
	return last.floor >= first.floor*2 && exceeds(last.backlog, 1.5*float64(first.backlog), 2) &&
		last.floor >= recent.floor*11/10 && exceeds(last.backlog, float64(recent.backlog), deviations) &&
		last.backlog > d.streak[n-2].backlog
}

// surged reports whether the app is far behind, after clearly more requests than it served before the streak.
func (d *detector) surged() bool {
	if last := d.last(); !last.swamped(surgeBacklog) && !last.failing() {
		return false
	}
	arrivals, expected := 0, 0.0
	for _, p := range d.streak {
		arrivals += p.arrivals
		expected += 1.3 * max(d.usual, d.served) * p.length.Seconds()
	}
	return d.retryAt == 0 && exceeds(arrivals, expected, 3)
}

// exceeds reports whether a count of random events is some standard deviations above what is expected.
func exceeds(count int, expected, deviations float64) bool {
	return float64(count) > expected+deviations*math.Sqrt(expected)
}
