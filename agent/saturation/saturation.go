// Package saturation notices when a pooler runs out of connections, or Redis out of memory. Both pass their health
// checks in that state. The package needs no setting in either server, so it works without restarting them.
package saturation

import "time"

const (
	// lasting is how long a limit must stay reached before it is reported, and stay clear before the report ends.
	lasting = 15 * time.Second
	// renewAfter is how often the figures of a report are renewed. Each report is a write to the rack's state.
	renewAfter = time.Minute
)

// episode turns single measurements into a report that ignores brief changes. The zero value is ready to use.
type episode[T any] struct {
	reached          bool
	changed          time.Time // when reached last changed
	since, described time.Time
	report           *T
}

// note adds a measurement and returns the report, or nil. The result is the same pointer until there is news.
func (e *episode[T]) note(now time.Time, reached bool, describe func(since time.Time) *T) *T {
	if reached != e.reached {
		e.reached = reached
		e.changed = now
	}
	if e.report == nil {
		e.since = e.changed.UTC()
	}
	switch {
	case now.Sub(e.changed) < lasting:
	case !reached:
		e.report = nil
	case e.report == nil || now.Sub(e.described) >= renewAfter:
		e.report = describe(e.since)
		e.described = now
	}
	return e.report
}
