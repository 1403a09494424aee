package overload

import (
	"cmp"
	"container/heap"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"
)

const ms, sec = time.Millisecond, time.Second

// world is an app behind some routers, in simulated time. Like gunicorn, the app has workers and one queue, and also
// works on requests whose clients have left.
type world struct {
	*rand.Rand
	now      time.Duration
	events   events
	routers  []*limiter // nil stands for a router with "concurrency: off"
	patience time.Duration
	workers  int
	busy     int
	queue    []func()
	visits   []*visit
	loop     *eventLoop // replaces the workers
}

// page is a kind of request. One that is async needs no worker.
type page struct {
	name   string
	route  string // "" for its name
	routes int    // more than 0 for as many different patterns
	work   func(*world) time.Duration
	async  bool
	client string // "" for a different one each time
	// patience replaces that of the world.
	patience func(*world) time.Duration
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
	w := &world{Rand: rand.New(rand.NewPCG(seed, 0)), workers: 4, patience: 10 * sec}
	for range routers {
		l := newLimiter()
		l.configure(0, 60*sec, -time.Duration(w.Int64N(int64(judgeEvery))))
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
				if l != nil && l.queue.Len() > 0 {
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

// request draws all its random numbers at once, so that a day has the same requests with and without limiters.
func (w *world) request(p page, then func()) {
	l := w.routers[w.IntN(len(w.routers))]
	v := &visit{page: p.name, began: w.now}
	w.visits = append(w.visits, v)
	t := &Ticket{Pattern: cmp.Or(p.route, p.name) + strconv.Itoa(w.IntN(max(1, p.routes))), Client: p.client}
	if t.Client == "" {
		t.Client = strconv.Itoa(len(w.visits))
	}
	luck, patience := w.Uint64(), w.patience
	if p.patience != nil {
		patience = p.patience(w)
	}
	end := func(ok bool) {
		if !v.ended {
			v.ended, v.ok, v.shed = true, ok, t.state == refused
			v.took = w.now - v.began
			if l != nil {
				l.end(t, !ok, w.now)
			}
			w.after(ms, then)
		}
	}
	proceed := func() {
		v.held = w.now - v.began
		if t.state == refused {
			end(false)
		} else if w.loop != nil {
			w.loop.serve(w, l, v, func() { end(true) })
		} else {
			w.serve(p, luck, func() { end(true) })
		}
	}
	t.decided = func() { w.after(0, proceed) }
	w.after(patience, func() { end(false) })
	if l != nil {
		l.arrive(t, w.now)
	}
	if t.state != held {
		proceed()
	}
}

func (w *world) serve(p page, luck uint64, answer func()) {
	work := func() time.Duration { return p.work(&world{Rand: rand.New(rand.NewPCG(luck, 0)), now: w.now}) }
	if p.async {
		w.after(work(), answer)
		return
	}
	w.queue = append(w.queue, func() {
		w.after(work(), func() {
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

// eventLoop is an app like Node, whose requests block it for 25 ms each. In one turn, it answers the requests on all
// open connections, but accepts only one new connection. A connection is closed when its client has left.
type eventLoop struct {
	idle             map[*limiter]int // connections
	ready, accepting []func()
	running          bool
}

func (e *eventLoop) serve(w *world, router *limiter, v *visit, answer func()) {
	work := func() {
		if !v.ended {
			e.idle[router]++
		}
		answer()
	}
	if e.idle[router] > 0 {
		e.idle[router]--
		e.ready = append(e.ready, work)
	} else if len(e.accepting) < 511 { // the length of Node's listen queue
		e.accepting = append(e.accepting, work)
	}
	if !e.running {
		e.turn(w)
	}
}

func (e *eventLoop) turn(w *world) {
	all := e.ready
	e.ready = nil
	if len(e.accepting) > 0 {
		all, e.accepting = append(all, e.accepting[0]), e.accepting[1:]
	}
	for i, work := range all {
		w.after(time.Duration(i+1)*25*ms, work)
	}
	if e.running = len(all) > 0; e.running {
		w.after(time.Duration(len(all))*25*ms+ms/10, func() { e.turn(w) })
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
