package overload

import (
	"container/heap"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

const ms, sec = time.Millisecond, time.Second

// world is an app behind some routers, in simulated time. Like gunicorn, the app has workers and one queue, and also
// works on requests whose clients have left.
type world struct {
	*rand.Rand
	now      time.Duration
	events   events
	routers  []*limiter
	patience time.Duration
	workers  int
	busy     int
	queue    []func()
	visits   []*visit
}

// page is a kind of request. One that is async needs no worker.
type page struct {
	name   string
	routes int // more than 0 for as many different patterns
	work   func(*world) time.Duration
	async  bool
}

type visit struct {
	page              string
	began, held, took time.Duration
	ended, ok, shed   bool
}

type event struct {
	at time.Duration
	do func()
}

type events []event

func (e events) Len() int           { return len(e) }
func (e events) Less(i, j int) bool { return e[i].at < e[j].at }
func (e events) Swap(i, j int)      { e[i], e[j] = e[j], e[i] }
func (e *events) Push(x any)        { *e = append(*e, x.(event)) }
func (e *events) Pop() any {
	last := (*e)[len(*e)-1]
	*e = (*e)[:len(*e)-1]
	return last
}

func newWorld(seed uint64, routers int) *world {
	w := &world{Rand: rand.New(rand.NewPCG(seed, 0)), workers: 4, patience: 60 * sec}
	for range routers {
		l := newLimiter()
		l.configure(0, 60*sec, -time.Duration(w.Int64N(int64(periodMin))))
		w.routers = append(w.routers, l)
	}
	return w
}

func (w *world) after(d time.Duration, do func()) { heap.Push(&w.events, event{w.now + d, do}) }

func (w *world) run() {
	for next := tick; len(w.events) > 0; {
		if next < w.events[0].at {
			w.now = next
			next += tick
			for _, l := range w.routers {
				if l.queue.Len() > 0 {
					l.advance(w.now)
				}
			}
			continue
		}
		e := heap.Pop(&w.events).(event)
		w.now = e.at
		e.do()
	}
}

func about(d time.Duration) func(*world) time.Duration {
	return func(w *world) time.Duration { return d*9/10 + time.Duration(w.Int64N(int64(d/5))) }
}

func exponential(mean time.Duration) func(*world) time.Duration {
	return func(w *world) time.Duration { return time.Duration(w.ExpFloat64() * float64(mean)) }
}

// traffic lets visitors arrive at random, with a rate a second.
func (w *world) traffic(p page, rate float64, from, until time.Duration) {
	if next := from + time.Duration(w.ExpFloat64()/rate*float64(sec)); next < until {
		w.after(next-w.now, func() {
			w.request(p, func() {})
			w.traffic(p, rate, next, until)
		})
	}
}

// clients lets some clients arrive within a time. Each sends its next request when the last one has ended.
func (w *world) clients(p page, count int, within, until time.Duration) {
	var again func()
	again = func() {
		if w.now < until {
			w.request(p, again)
		}
	}
	for range count {
		w.after(time.Duration(w.Int64N(int64(within))), again)
	}
}

func (w *world) request(p page, then func()) {
	l := w.routers[w.IntN(len(w.routers))]
	v := &visit{page: p.name, began: w.now}
	w.visits = append(w.visits, v)
	t := &Ticket{}
	end := func(o Outcome) {
		if !v.ended {
			v.ended, v.ok, v.shed = true, o == Answered, t.state == refused
			v.took = w.now - v.began
			l.end(t, o, w.now)
			w.after(ms, then)
		}
	}
	proceed := func() {
		v.held = w.now - v.began
		if t.state == sent {
			w.serve(p, func() { end(Answered) })
		} else {
			end(Inconclusive)
		}
	}
	t.decided = func() { w.after(0, proceed) }
	w.after(w.patience, func() { end(Abandoned) })
	if l.arrive(t, fmt.Sprint(p.name, w.IntN(max(1, p.routes))), w.now); t.state == sent {
		proceed()
	}
}

func (w *world) serve(p page, answer func()) {
	if p.async {
		w.after(p.work(w), answer)
		return
	}
	w.queue = append(w.queue, func() {
		w.after(p.work(w), func() {
			w.busy--
			answer()
			w.employ()
		})
	})
	w.employ()
}

func (w *world) employ() {
	for ; w.busy < w.workers && len(w.queue) > 0; w.queue = w.queue[1:] {
		w.busy++
		w.queue[0]()
	}
}

// tally sums up visits. The times are 95th percentiles.
type tally struct {
	ok, shed, lost, held int
	answer, refusal      time.Duration
}

// tally sums up the visits of a page, or of all, that began in a time.
func (w *world) tally(name string, from, until time.Duration) (t tally) {
	answers, refusals := []time.Duration{0}, []time.Duration{0}
	for _, v := range w.visits {
		switch {
		case name != "" && v.page != name, v.began < from, v.began >= until:
			continue
		case v.ok:
			t.ok++
			answers = append(answers, v.took)
		case v.shed:
			t.shed++
			refusals = append(refusals, v.took)
		default:
			t.lost++
		}
		if v.held > 0 {
			t.held++
		}
	}
	slices.Sort(answers)
	slices.Sort(refusals)
	t.answer, t.refusal = answers[len(answers)*95/100], refusals[len(refusals)*95/100]
	return t
}

func (t tally) String() string {
	return fmt.Sprintf("%d answered in %.1f s, %d refused in %.1f s, %d lost, %d held",
		t.ok, t.answer.Seconds(), t.shed, t.refusal.Seconds(), t.lost, t.held)
}
