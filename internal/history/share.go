package history

import (
	"strings"
	"time"
)

// Dropped is the name of the metric that says that a node did not keep series of an app. It has the label app.
const Dropped = "scrape_series_dropped"

// droppedEvery is the shortest time between two samples of Dropped for one app.
const droppedEvery = 10 * time.Second

// Share is the part of the series of an hour that one owner may have. The zero value is all of them.
type Share struct {
	Owner string
	Max   int
}

// admits reports whether there is room for a new series, and counts it. The caller holds s.mu.
func (s *Store) admits(share Share) bool {
	if share.Owner != "" && s.owned[share.Owner] >= share.Max {
		return false
	}
	if len(s.current) >= seriesMax {
		if !s.full {
			s.log.Warn("metrics left out of the history: too many series in this hour", "limit", seriesMax)
		}
		s.full = true
		return false
	}
	s.owned[share.Owner]++
	return true
}

// noteDropped records that a series was not kept, if it is one of an app. No limit holds for this note: there is one
// series for each app. The caller holds s.mu.
func (s *Store) noteDropped(at time.Time, labels string) {
	app := appIn(strings.Split(labels, separator))
	if app == "" || at.Sub(s.dropped[app]).Abs() < droppedEvery {
		return
	}
	s.dropped[app] = at
	key := Key("__name__", Dropped, "app", app)
	if s.current[key] == nil {
		s.current[key] = newSeries()
	}
	s.current[key].appender.Append(0, at.UnixMilli(), 1)
}

// appIn returns the value of the label app.
func appIn(pairs []string) (app string) {
	for i := 0; i+1 < len(pairs); i += 2 {
		if pairs[i] == "app" {
			app = pairs[i+1]
		}
	}
	return app
}
