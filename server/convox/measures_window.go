package convox

import (
	"time"

	"slipway/api"
)

const (
	// periodDefault and spanDefault are those of Convox.
	periodDefault, spanDefault = time.Hour, 24 * time.Hour
	// stepMin is the shortest time in which a rate can be measured. A period has at most stepsMax such times.
	stepMin, stepsMax = time.Minute, 60
	// kept is how long nodes keep metrics.
	kept = 7 * 24 * time.Hour
	// sortable is how clients of Convox write times, in UTC.
	sortable = "20060102.150405.000000000"
)

// window is the time that a client asks about. It consists of periods, and these of steps.
type window struct {
	from, to     time.Time
	period, step time.Duration
}

// newWindow reads the parameters of a request. Metrics are kept for a week, so the window begins then at the earliest.
func newWindow(start, end string, period time.Duration, now time.Time) (window, error) {
	to, err := parseTime(end, now)
	if err != nil {
		return window{}, err
	}
	from, err := parseTime(start, to.Add(-spanDefault))
	if err != nil {
		return window{}, err
	}
	if !from.Before(to) {
		return window{}, api.Errorf(api.CodeInvalid, "parameter start: it must be before end")
	}
	if period == 0 {
		period = periodDefault
	}
	w := window{period: min(max(period.Truncate(time.Second), stepMin), kept)}
	for w.step = max(stepMin, w.period/stepsMax).Truncate(time.Second); w.period%w.step != 0; {
		w.step += time.Second
	}
	if oldest := now.Add(-kept); from.Before(oldest) {
		from = oldest
	}
	if to.After(now) {
		to = now
	}
	w.from = from.UTC().Truncate(w.period)
	w.to = w.from.Add(max((to.Sub(w.from) + w.step - 1).Truncate(w.step), w.step))
	return w, nil
}

func parseTime(text string, otherwise time.Time) (time.Time, error) {
	if at, err := time.Parse(sortable, text); err == nil {
		return at, nil
	}
	return promTime(text, otherwise)
}

// periodAt returns the start of the period that a measurement is about. It covers the step before it.
func (w *window) periodAt(at time.Time) time.Time {
	return w.from.Add((at.Sub(w.from) - 1).Truncate(w.period))
}
