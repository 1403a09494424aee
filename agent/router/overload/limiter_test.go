package overload

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"slipway/e2e/need"
)

// Four workers answer 40 of these pages a second.
var (
	usual  = page{name: "page", work: about(100 * ms)}
	varied = page{name: "page", work: exponential(100 * ms)}
	static = page{name: "static", work: about(2 * ms), async: true}
)

// Overloads begin at onset. They are judged from settled to over.
const onset, settled, over = 40 * sec, 130 * sec, 280 * sec

func poll(eventEvery time.Duration) page {
	return page{name: "poll", async: true, patience: about(time.Minute), work: func(w *world) time.Duration {
		return min(25*sec, exponential(eventEvery)(w))
	}}
}

// changing returns a page whose work takes another time from a moment on.
func changing(p page, at, to time.Duration) page {
	before := p.work
	p.work = func(w *world) time.Duration {
		if w.now >= at {
			return about(to)(w)
		}
		return before(w)
	}
	return p
}

// surge sends a multiple of the app's capacity from onset until over, and half of its capacity before and after.
func (w *world) surge(p page, capacity, load float64) {
	w.traffic(p, capacity/2, 0, over+3*time.Minute)
	w.traffic(p, capacity*(load-0.5), onset, over)
}

// eachWorld runs a story with one router and with three, and checks that the limiters end with nothing open.
func eachWorld(t *testing.T, name string, story func(*world), problem func(*world) string) {
	t.Run(name, func(t *testing.T) {
		for _, routers := range []int{1, 3} {
			for seed := range need.Size[uint64](1, 10) {
				w := newWorld(seed, routers)
				story(w)
				w.run()
				if found := problem(w); found != "" {
					t.Errorf("%s, %d routers, seed %d: %s", name, routers, seed, found)
				}
				for _, l := range w.routers {
					if l.open != 0 || l.queue.Len() != 0 {
						t.Errorf("%s: %d requests are still open, and %d held", name, l.open, l.queue.Len())
					}
				}
			}
		}
	})
}

var overloads = map[string]struct {
	capacity float64
	within   time.Duration
	story    func(*world)
}{
	"130 %":        {40, 2 * sec, func(w *world) { w.surge(usual, 40, 1.3) }},
	"200 %":        {40, 2 * sec, func(w *world) { w.surge(usual, 40, 2) }},
	"500 %":        {40, 2 * sec, func(w *world) { w.surge(usual, 40, 5) }},
	"varied work":  {40, 2 * sec, func(w *world) { w.surge(varied, 40, 2) }},
	"a small app":  {10, 3 * sec, func(w *world) { w.surge(page{name: "page", work: about(400 * ms)}, 10, 1.3) }},
	"many routes":  {40, 2 * sec, func(w *world) { w.surge(page{name: "page", routes: 80, work: usual.work}, 40, 2) }},
	"a new router": {40, 2 * sec, func(w *world) { w.traffic(usual, 80, 0, over) }},
	"slow pages": {20, 8 * sec, func(w *world) {
		w.workers = 60
		w.surge(page{name: "page", work: about(3 * sec)}, 20, 2)
	}},
	"impatient clients": {40, 2 * sec, func(w *world) {
		w.patience = 2 * sec
		w.surge(usual, 40, 2)
	}},
	"an event loop": {40, 3 * sec, func(w *world) {
		w.loop = &eventLoop{idle: map[*limiter]int{}}
		w.surge(usual, 40, 2)
	}},
	"an event loop with impatient clients": {40, 3 * sec, func(w *world) {
		w.loop, w.patience = &eventLoop{idle: map[*limiter]int{}}, 3*sec
		w.surge(usual, 40, 2)
	}},
	"beside static files and long polls": {40, 2 * sec, func(w *world) {
		w.surge(usual, 40, 2)
		w.traffic(static, 50, 0, over)
		w.clients(poll(20*sec), 300, 20*sec, over)
	}},
	"the database becomes slow": {20, 4 * sec, func(w *world) {
		w.workers = 20
		w.traffic(changing(usual, onset, sec), 40, 0, over)
	}},
	"copies are added": {80, 2 * sec, func(w *world) {
		w.surge(usual, 40, 3)
		w.after(settled, func() { w.workers = 8 })
	}},
	"copies are lost": {20, 3 * sec, func(w *world) {
		w.workers = 8
		w.traffic(usual, 120, 0, over)
		w.after(settled, func() { w.workers = 2 })
	}},
}

func TestAnOverloadedAppWorksAtItsCapacity(t *testing.T) {
	for name, c := range overloads {
		eachWorld(t, name, c.story, func(w *world) string {
			got := w.tally("page", settled, over)
			share := float64(got.ok) / (c.capacity * (over - settled).Seconds())
			last := w.tally("page", over-time.Minute, over)
			prompt := share >= 0.92 && got.answer <= c.within && last.refusal <= c.within/2 && last.lost <= last.ok/5
			// Several routers may leave a longer queue, and hold requests instead of refusing them.
			if share < 0.75 || len(w.routers) == 1 && !prompt {
				return fmt.Sprintf("%.2f of the capacity: %s; in the last minute: %s", share, got, last)
			}
			if all, pages := w.tally("", 0, over), w.tally("page", 0, over); all.shed != pages.shed {
				return fmt.Sprintf("%d requests that need no worker were refused", all.shed-pages.shed)
			}
			if after := w.tally("", over+20*sec+c.within, time.Hour); len(w.routers) == 1 && after.shed+after.lost > 0 {
				return "after the overload: " + after.String()
			}
			if after := w.tally("", over+2*time.Minute, time.Hour); after.shed+after.lost > 0 {
				return "long after the overload: " + after.String()
			}
			return ""
		})
	}
}

// Routers that disagree about the target leave a long queue in the app, and hold the excess until its clients give up.
func TestThreeRoutersSettleOnOneLimit(t *testing.T) {
	var latencies []time.Duration
	for seed := range uint64(15) {
		w := newWorld(seed, 3)
		w.traffic(usual, 20, onset-6*sec, onset)
		w.traffic(usual, 80, onset, onset+3*time.Minute)
		w.run()
		if got := w.tally("", onset+time.Minute, time.Hour); got.lost > got.shed/100 {
			t.Errorf("seed %d, after a minute: %s", seed, got)
		}
		latencies = append(latencies, w.tally("", onset+2*time.Minute, time.Hour).answer)
	}
	if slices.Sort(latencies); latencies[len(latencies)*3/4] > 1500*ms {
		t.Errorf("in the third minute, answers take %v", latencies)
	}
}

var copes = map[string]func(*world){
	"90 % load":          func(w *world) { w.traffic(varied, 36, 0, over) },
	"a load test":        func(w *world) { w.clients(usual, 300, 3*sec, over) },
	"quiet long polls":   func(w *world) { w.clients(poll(10*time.Minute), 2000, 60*sec, over) },
	"lively long polls":  func(w *world) { w.clients(poll(10*sec), 500, 60*sec, over) },
	"a sudden slow peer": func(w *world) { w.traffic(changing(static, onset, 6*sec), 40, 0, over) },
	"a peer that slows down": func(w *world) {
		w.traffic(page{async: true, work: func(w *world) time.Duration {
			return about(min(max(50*ms, (w.now-onset)/4), 15*sec))(w)
		}}, 40, onset-8*sec, over)
	},
	"a peer slows down while traffic rises": func(w *world) {
		p := page{async: true, work: func(w *world) time.Duration { return min(max(100*ms, (w.now-onset)/8), 6*sec) }}
		w.traffic(p, 2, 0, over)
		for step := range time.Duration(5) {
			w.traffic(p, 3, onset+step*4*sec, over)
		}
	},
	"slow pages become popular": func(w *world) {
		report := page{async: true, work: func(w *world) time.Duration {
			return time.Duration(math.Exp(w.NormFloat64()/2) * float64(5*sec))
		}}
		w.traffic(report, 2, 0, time.Hour)
		w.traffic(report, 30, onset, over)
	},
	"bursts": func(w *world) {
		w.traffic(varied, 15, 0, over)
		w.traffic(varied, 600, 10*sec, 11*sec)
		w.traffic(varied, 100, 60*sec, 68*sec)
		w.traffic(varied, 100, 110*sec, 118*sec)
	},
	"a lock is held for ten seconds": func(w *world) {
		w.traffic(usual, 25, 0, over)
		w.after(onset, func() { w.workers = 0 })
		w.after(onset+10*sec, func() { w.workers = 4 })
	},
}

func TestAnAppThatCopesLosesNothing(t *testing.T) {
	for name, story := range copes {
		patient := func(w *world) {
			w.patience = time.Minute
			story(w)
		}
		eachWorld(t, name, patient, func(w *world) string {
			if got := w.tally("", 0, time.Hour); got.shed+got.lost+got.held > 0 {
				return got.String()
			}
			return ""
		})
	}
}

func TestARouteThatHangsHarmsNoOther(t *testing.T) {
	eachWorld(t, "hang", func(w *world) {
		w.patience = 5 * sec
		w.traffic(page{name: "page", routes: 30, work: varied.work}, 20, 0, over)
		w.traffic(changing(changing(static, onset, time.Minute), settled, 50*ms), 30, 0, over)
	}, func(w *world) string {
		others, after := w.tally("page", 0, over), w.tally("static", settled+2*sec, over)
		if others.shed+others.lost+after.shed+after.lost > 0 {
			return fmt.Sprintf("other routes: %s; after the hang: %s", others, after)
		}
		return ""
	})
}

func TestTheNumberOfKindsIsBounded(t *testing.T) {
	w := newWorld(1, 1)
	w.traffic(page{routes: 1e9, work: static.work}, 500, 0, 5*sec)
	w.run()
	if n := len(w.routers[0].kinds); n > kindsMax+1 {
		t.Errorf("%d kinds", n)
	}
}

func TestAProviderThatRecoversInPartIsNotLimited(t *testing.T) {
	eachWorld(t, "provider", func(w *world) {
		w.patience = 30 * sec
		w.traffic(page{async: true, work: w.slowdown(200*ms, 5*sec, 2*sec)}, 10, 0, 30*time.Minute)
	}, func(w *world) string {
		if got := w.tally("", 0, time.Hour); got.shed+got.held > 0 {
			return got.String()
		}
		return ""
	})
}

// The overload is real at first. Then the app gets enough workers for any load, but its provider becomes slow.
func TestSheddingEndsWhenItNoLongerHelps(t *testing.T) {
	for _, provider := range []time.Duration{300 * ms, 2 * sec, 5 * sec, 8 * sec} {
		eachWorld(t, provider.String(), func(w *world) {
			w.traffic(changing(usual, settled, provider), 20, 0, 10*time.Minute)
			w.traffic(changing(usual, settled, provider), 60, onset, 10*time.Minute)
			w.after(settled, func() { w.workers = 1e6 })
		}, func(w *world) string {
			before, after := w.tally("", onset, settled), w.tally("", settled+5*time.Minute, time.Hour)
			if before.held == 0 || after.shed+after.lost > 0 {
				return fmt.Sprintf("during the overload: %s; in the end: %s", before, after)
			}
			return ""
		})
	}
}

func TestOneClientThatOverloadsTheAppIsLimitedAlone(t *testing.T) {
	eachWorld(t, "scraper", func(w *world) {
		w.traffic(usual, 5, 0, over)
		w.traffic(page{name: "other", route: "page", client: "scraper", work: usual.work}, 75, onset, over)
	}, func(w *world) string {
		if got := w.tally("page", settled, over); got.shed+got.lost > 0 {
			return got.String()
		}
		return ""
	})
}

// Such a route has no usual latency yet. Behind several routers, each would see too few of these requests.
func TestARouteIsOverloadedFromItsFirstRequest(t *testing.T) {
	for _, load := range []float64{1.5, 2, 3} {
		for seed := range need.Size[uint64](10, 100) {
			w := newWorld(seed, 1)
			w.traffic(page{name: "page", work: about(800 * ms)}, 5*load, 0, over)
			w.run()
			if got := w.tally("page", settled, over); float64(got.ok) < 0.9*5*(over-settled).Seconds() {
				t.Errorf("load %v, seed %d: %s", load, seed, got)
			}
		}
	}
}
