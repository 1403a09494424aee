package autoscale

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"
)

var noon = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)

// cpu returns the load of all copies together, when each should have 100.
func cpu(total float64) []Metric {
	return []Metric{{Name: "cpu", Total: total, Target: 100, Unit: "m", Known: true}}
}

// TestGoesUpAtOnce: when the load rises, copies are added with the next measurement, but their number at most doubles
// each time.
func TestGoesUpAtOnce(t *testing.T) {
	var h History
	n, why := h.Next(noon, 2, 1, 20, cpu(900))
	if n != 4 || why != "cpu is 900m, and a copy is to have 100m" {
		t.Fatalf("%d copies: %q", n, why)
	}
	if n, _ = h.Next(noon.Add(Interval), 4, 1, 20, cpu(900)); n != 8 {
		t.Errorf("then %d copies", n)
	}
	if n, _ = h.Next(noon.Add(2*Interval), 8, 1, 20, cpu(850)); n != 9 {
		t.Errorf("then %d copies", n)
	}
}

// TestGoesDownSlowly: copies are removed only if fewer would have been enough during the whole window. A new leader
// does not know the past, so it waits for one window.
func TestGoesDownSlowly(t *testing.T) {
	var h History
	for at := time.Duration(0); ; at += Interval {
		n, why := h.Next(noon.Add(at), 8, 1, 20, cpu(210))
		if n == 8 && at < window {
			continue
		}
		if n != 3 || at != window {
			t.Errorf("%d copies after %s: %q", n, at, why)
		}
		return
	}
}

// TestUnknownTakesNothingAway: if a metric is missing or makes no sense, no copy is removed, unless there are more than
// the manifest allows.
func TestUnknownTakesNothingAway(t *testing.T) {
	for name, f := range map[string]Metric{
		"not measured":   {Name: "cpu", Target: 100},
		"not a number":   {Name: "cpu", Total: math.NaN(), Target: 100, Known: true},
		"endless":        {Name: "cpu", Total: math.Inf(1), Target: 100, Known: true},
		"negative":       {Name: "cpu", Total: -5, Target: 100, Known: true},
		"endless target": {Name: "cpu", Total: 50, Target: math.Inf(1), Known: true},
		"no target":      {Name: "cpu", Total: 50, Known: true},
	} {
		var h History
		for at := time.Duration(0); at < 3*window; at += Interval {
			memory := Metric{Name: "memory", Total: 10, Target: 100, Known: true} // would allow fewer copies
			if n, why := h.Next(noon.Add(at), 5, 1, 20, []Metric{f, memory}); n != 5 {
				t.Fatalf("%s: %d copies after %s: %s", name, n, at, why)
			}
		}
		if n, why := h.Next(noon, 5, 1, 3, []Metric{f}); n != 3 || why != "its limits are 1 to 3 copies" {
			t.Errorf("%s: %d copies: %q", name, n, why)
		}
	}
}

// TestHugeLoads: a load that needs more copies than an int holds adds copies, and never takes any away.
func TestHugeLoads(t *testing.T) {
	for _, f := range []Metric{
		{Name: "jobs", Total: 2.495e131, Target: 15, Known: true},
		{Name: "jobs", Total: math.MaxFloat64, Target: 15, Known: true},
		{Name: "jobs", Total: 45, Target: math.SmallestNonzeroFloat64, Known: true},
	} {
		var h History
		copies := 3
		for at := time.Duration(0); at < 2*window; at += Interval {
			n, why := h.Next(noon.Add(at), copies, 1, 20, []Metric{f})
			if n != min(2*copies, 20) || len(why) > 120 {
				t.Fatalf("%g for %g: from %d to %d copies after %s: %s", f.Total, f.Target, copies, n, at, why)
			}
			copies = n
		}
	}
}

// day simulates how well the autoscaler follows a load for a day. load returns how many copies would be right at a
// time. ratio is how many copies ran, compared with a perfect autoscaler. over is the share of the time in which the
// copies had more than 110 % of their target. changes is how often their number changed.
func day(load func(second int) float64) (ratio, over float64, changes int) {
	const second, start = 5, 20 // seconds of a step, and until a copy serves
	var h History
	random := rand.New(rand.NewPCG(1, 2))
	copies, ready, readyAt := 2, 2, 0
	ran, perfect, steps := 0.0, 0.0, 0
	for s := 0; s < 24*3600; s += second {
		want := load(s)
		if s >= readyAt {
			ready = copies
		}
		if s%int(Interval.Seconds()) == 0 {
			noise := 1 + 0.06*random.NormFloat64()
			n, why := h.Next(noon.Add(time.Duration(s)*time.Second), copies, 1, 100, cpu(100*want*noise))
			if why != "" {
				changes++
			}
			if n > copies {
				readyAt = s + start
			} else {
				ready = min(ready, n)
			}
			copies = n
		}
		ran += float64(copies)
		perfect += math.Ceil(want)
		if want > 1.1*float64(ready) {
			over++
		}
		steps++
	}
	return ran / perfect, over / float64(steps), changes
}

// TestDays checks with typical loads that the autoscaler runs few copies too many, seldom has too few, and does not
// change their number all the time. A copy above its target is not overloaded yet: the target is assumed to be 70 % of
// what it can carry.
func TestDays(t *testing.T) {
	for _, c := range []struct {
		name        string
		load        func(second int) float64
		ratio, over float64
		changes     int
	}{
		{"daily wave", func(s int) float64 { return 11 - 9*math.Cos(2*math.Pi*float64(s)/86400) }, 1.25, 0.01, 120},
		{"ten times as much for ten minutes, each four hours", func(s int) float64 {
			if s%14400 < 600 {
				return 18.5
			}
			return 1.85
		}, 1.25, 0.01, 100},
		{"exactly five copies", func(int) float64 { return 5 }, 1.25, 0.001, 10},
	} {
		ratio, over, changes := day(c.load)
		t.Logf("%s: %.2f times the copies of a perfect scaler, %.2f %% of the time too few, %d changes", c.name, ratio, 100*over, changes)
		if ratio > c.ratio || over > c.over || changes > c.changes {
			t.Errorf("%s: more than %.2f, %.2f %% or %d", c.name, c.ratio, 100*c.over, c.changes)
		}
	}
}
