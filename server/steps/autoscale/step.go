package autoscale

import (
	"fmt"
	"math"
	"slices"
	"time"

	"slipway/api"
	"slipway/server/steps"
)

// Interval is the time between two measurements of a service.
const Interval = 10 * time.Second

const (
	// window is how long the load must have been lower before copies are removed, unless the service has a cooldown. As
	// many stay as were needed at any time in it.
	window = api.CooldownDefault
	// tolerance is how far above its target the load of a copy may be before another copy is added, as a factor.
	tolerance = 1.1
	// fast and slow are how many measurements a mean includes, to scale up and to scale down.
	fast, slow = 3, 6
)

// Metric is one measure of the load of a service.
type Metric struct {
	Name   string
	Total  float64 // of all copies together
	Target float64 // of one copy
	Unit   string
	Known  bool
	// Partial is true if the measure lacks some copies that serve. The total is then at least this, so that it can add
	// copies, and cannot remove any.
	Partial bool
	// Outside is true if the measure says something while there is no copy, such as the length of a queue.
	Outside bool
	// Latency is true for the time of requests, which copies do not share. Served is then how many they answer.
	Latency bool
	Served  float64
	// Holders is set for memory, of which each copy needs some whatever its load. It is how many copies Total is about.
	Holders int
}

// number writes a value of the measure.
func (m *Metric) number(v float64) string {
	if v < 10 || v >= 1e15 {
		return fmt.Sprintf("%.3g%s", v, m.Unit)
	}
	return fmt.Sprintf("%.0f%s", v, m.Unit)
}

// usable reports whether the measure is known and makes sense.
func (m *Metric) usable() bool {
	return m.Known && !math.IsNaN(m.Total) && !math.IsInf(m.Total, 0) && m.Total >= 0 && m.Target > 0 &&
		!math.IsInf(m.Target, 0)
}

// History is what this server remembers of a service since it became the leader. The zero value is ready to use.
type History struct {
	began           time.Time
	totals          map[string][]float64 // by metric, the newest last
	recommendations []recommendation     // within the window
	// used is when the service was last seen in use, and requests how many had arrived then; see Sleep.
	used     time.Time
	requests uint64
	pace     pace
	relief   relief
	overload overload // at the latest measurement
	capped   Capped   // zero unless the load needs more than the maximum
	// Cooldown is that of the service, or nil. grown is when copies were last added.
	Cooldown *api.Cooldown
	grown    time.Time
}

type recommendation struct {
	at    time.Time
	count int
}

// Next returns how many copies there should be, and why that differs from copies, the current number. The reason is ""
// if it does not differ.
func (h *History) Next(now time.Time, copies, low, high int, figures []Metric) (count int, reason string) {
	if h.began.IsZero() {
		h.began, h.totals = now, map[string][]float64{}
	}
	var pause time.Duration
	window := window
	if c := h.Cooldown; c != nil {
		pause, window = c.Up, c.Down
	}
	need, why, known := h.need(now, copies, figures)
	need, why = h.overload.raise(need, why)
	known = known && !h.overload.present() && !h.overload.unknown
	h.noteNeed(now, need > high && copies >= high, Capped{Need: need, Max: high, Reason: why})
	h.recommendations = slices.DeleteFunc(h.recommendations, func(w recommendation) bool { return now.Sub(w.at) > window })
	if need > 0 {
		h.recommendations = append(h.recommendations, recommendation{now, need})
	}
	count = copies
	switch {
	case need > copies:
		if copies < high && (h.grown.IsZero() || now.Sub(h.grown) >= pause) {
			count, reason, h.grown = min(need, h.overload.stepMax(copies)), why, now
		}
	case known && now.Sub(h.began) >= window:
		for most := range slices.Values(h.recommendations) {
			need = max(need, most.count)
		}
		if need < copies {
			count, reason = need, why+h.whyFewer(window)
		}
	}
	switch bound := min(max(count, low), high); {
	case bound == copies:
		return copies, ""
	case bound != count:
		if reason != "" {
			reason += "; "
		}
		return bound, reason + fmt.Sprintf("its limits are %d to %d copies", low, high)
	}
	return count, reason
}

// whyFewer returns what else allows to remove copies.
func (h *History) whyFewer(window time.Duration) (why string) {
	if window > 0 {
		why = ", and not more in the last " + inWords(window)
	}
	if h.pace.vain >= vainMax {
		why += "; more copies did not make requests faster"
	}
	if h.relief.over {
		why += "; more copies did not lower the memory of each, so raise scale.memory or its target"
	}
	return why
}

// need returns how many copies the load requires, and why, by the metric that requires the most. It returns 0 if
// nothing is known of the load. known reports whether all metrics are known.
func (h *History) need(now time.Time, copies int, figures []Metric) (need int, why string, known bool) {
	known = len(figures) > 0
	for _, f := range figures {
		if !f.usable() {
			known = false
			continue
		}
		if f.Latency {
			known = known && !f.Partial
			if n := h.pace.need(now, copies, f); n > need {
				need, why = n, f.times()
			}
			continue
		}
		totals := []float64{f.Total}
		if f.Partial {
			known = false
		} else {
			totals = append(h.totals[f.Name], f.Total)
			totals = totals[max(0, len(totals)-slow):]
			h.totals[f.Name] = totals
		}
		load := max(f.Total, mean(totals[max(0, len(totals)-fast):]))
		if load <= tolerance*f.Target*float64(copies) {
			load = mean(totals)
			if load > f.Target*float64(copies) { // above the target, but within the tolerance
				load = f.Target * float64(copies)
			}
		}
		n := max(1, steps.CopiesFor(load, f.Target))
		if f.Holders > 0 {
			n = h.relief.limit(now, copies, n, f)
		}
		if n > need {
			need, why = n, fmt.Sprintf("%s is %s, and a copy is to have %s", f.Name, f.number(load), f.number(f.Target))
		}
	}
	return need, why, known
}

func mean(list []float64) float64 {
	sum := 0.0
	for _, n := range list {
		sum += n
	}
	return min(sum, math.MaxFloat64) / float64(len(list))
}

func inWords(d time.Duration) string {
	if d > time.Minute && d%time.Minute == 0 {
		return fmt.Sprintf("%.0f minutes", d.Minutes())
	}
	return fmt.Sprintf("%.0f seconds", d.Seconds())
}
