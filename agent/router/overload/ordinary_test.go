package overload

import (
	"fmt"
	"math"
	"testing"
	"time"

	"slipway/e2e/need"
)

const dayLength = 200 * sec

func (w *world) between(low, high float64) float64 { return low + w.Float64()*(high-low) }

func (w *world) seconds(low, high float64) time.Duration {
	return time.Duration(w.between(low, high) * float64(sec))
}

// slowdown returns work that gets slower from onset on, up to a peak, and then settles at another length.
func (w *world) slowdown(before, peak, after time.Duration) func(*world) time.Duration {
	rise, stay, fall, spread := w.seconds(0.1, 30), w.seconds(0, 30), w.seconds(0.1, 30), w.between(0.05, 0.4)
	return func(w *world) time.Duration {
		risen := min(max(0, float64(w.now-onset)/float64(rise)), 1)
		fallen := min(max(0, float64(w.now-onset-rise-stay)/float64(fall)), 1)
		median := float64(before) + risen*float64(peak-before) + fallen*float64(after-peak)
		return time.Duration(median * math.Exp(spread*w.NormFloat64()))
	}
}

// days are the stories of days without an emergency. The requests of the page "other" are not judged.
var days = []struct {
	name  string
	story func(*world)
}{
	{"a provider slows down and recovers", func(w *world) {
		peak := w.seconds(1, 12)
		after := time.Duration(float64(peak) * max(0.02, w.between(-0.3, 0.7)))
		w.traffic(page{name: "page", async: true, work: w.slowdown(200*ms, peak, after)}, w.between(3, 40), 0, dayLength)
	}},
	{"a cold cache", func(w *world) {
		rate := w.between(5, 30)
		peak := w.seconds(3/rate, 6.5/rate)
		w.traffic(page{name: "page", routes: 1 + w.IntN(20), work: w.slowdown(50*ms, peak, 50*ms)}, rate, 0, dayLength)
	}},
	{"a burst", func(w *world) {
		w.traffic(varied, w.between(5, 25), 0, dayLength)
		length := w.seconds(1, 30)
		w.traffic(varied, w.between(200, 1000)/length.Seconds(), onset, onset+length)
	}},
	{"a load test that ramps up", func(w *world) {
		w.clients(usual, 20+w.IntN(330), w.seconds(1, 100), dayLength)
	}},
	{"one client's requests hang", func(w *world) {
		w.traffic(varied, w.between(2, 25), 0, dayLength)
		bad := page{name: "other", route: "page", client: "bad", async: true, work: about(time.Hour)}
		bad.patience = about(w.seconds(1, 20))
		w.traffic(bad, w.between(1, 60), onset, dayLength)
	}},
	{"the requests for some customers hang", func(w *world) {
		rate, until := w.between(5, 40), onset+w.seconds(10, 160)
		w.traffic(page{name: "page", async: true, work: usual.work}, rate, 0, dayLength)
		w.traffic(page{name: "other", route: "page", async: true, work: about(time.Hour)}, rate*w.between(0.1, 2), onset, until)
	}},
	{"visitors leave their long polls", func(w *world) {
		p := poll(w.seconds(5, 300))
		p.patience = exponential(w.seconds(3, 60))
		if w.IntN(2) == 0 { // the client has a timeout of its own
			p.patience = about(w.seconds(5, 20))
		}
		w.traffic(p, w.between(2, 40), 0, dayLength)
	}},
	{"some visitors are impatient", func(w *world) {
		rate := w.between(5, 40)
		p := page{name: "page", routes: 1 + w.IntN(300), async: true, work: w.slowdown(200*ms, w.seconds(1, 4), sec)}
		w.traffic(p, rate, 0, dayLength)
		p.patience = exponential(2 * sec)
		w.traffic(p, rate*w.between(0.05, 0.3), 0, dayLength)
	}},
}

// liveDay runs the day of a seed, and sums up the requests that are judged.
func liveDay(seed int, routers int, limited bool, story func(*world)) tally {
	w := newWorld(uint64(seed), routers)
	if !limited {
		clear(w.routers)
	}
	w.patience = []time.Duration{10 * sec, 30 * sec, 60 * sec}[w.IntN(3)]
	story(w)
	w.run()
	all, other := w.tally("", 0, time.Hour), w.tally("other", 0, time.Hour)
	return tally{ok: all.ok - other.ok, shed: all.shed - other.shed, lost: all.lost - other.lost, held: all.held - other.held}
}

// Each day draws its own sizes, so a few are emergencies after all: hundreds of clients give up even without a limiter.
// If such an emergency ends just as the limiter begins to act, it can cost more requests. That must stay rare and small.
func TestOrdinaryDaysLoseNothingToShedding(t *testing.T) {
	for _, routers := range []int{1, 3} {
		t.Run(fmt.Sprint(routers, " routers"), func(t *testing.T) {
			t.Parallel()
			count, lossless, worse := need.Size(2*len(days), 1000), 0, 0
			for seed := range count {
				day := days[seed%len(days)]
				on, off := liveDay(seed, routers, true, day.story), liveDay(seed, routers, false, day.story)
				extra, emergency := on.shed+on.lost-off.lost, off.lost >= 10*harmMin
				if extra > 0 && (!emergency || extra > off.lost/3) {
					t.Errorf("%s, seed %d: %s; without shedding: %s", day.name, seed, on, off)
				}
				if extra > 0 {
					worse++
				}
				if off.lost == 0 {
					lossless++
				}
			}
			t.Logf("%d of %d days lose no request without shedding; %d days lose more with it", lossless, count, worse)
			if worse > count/100 {
				t.Error("too many emergencies were made worse")
			}
		})
	}
}
