package stats

import (
	"time"

	"slipway/internal/requests"
)

const (
	// slowMin is the latency from which a request is slow.
	slowMin = time.Second
	// In each logPeriod, a route may log routeLines of each kind, and a service serviceLines.
	logPeriod    = 15 * time.Second
	routeLines   = 2
	serviceLines = 10
)

// logBudget counts the lines of the current period. Each kind has its own count, so slow requests hide no failures.
type logBudget struct {
	since time.Time
	lines map[requests.Kind]int
}

func (b *logBudget) take(kind requests.Kind, now time.Time, limit int) bool {
	if b.lines == nil || now.Sub(b.since) >= logPeriod {
		*b = logBudget{since: now, lines: map[requests.Kind]int{}}
	}
	b.lines[kind]++
	return b.lines[kind] <= limit
}

// sample returns the kind of line to log for a request, or "" for none. The caller holds s.mu.
func (s *Service) sample(r *route, o Outcome) requests.Kind {
	kind := o.kind()
	if kind == "" {
		return ""
	}
	now := o.Begun.Add(o.Took)
	if !r.logged.take(kind, now, routeLines) || !s.logged.take(kind, now, serviceLines) {
		return ""
	}
	return kind
}

func (o Outcome) kind() requests.Kind {
	switch o.Result {
	case requests.AppError, requests.RouterError, requests.Unavailable:
		return requests.KindFailed
	case requests.Cut:
		return requests.KindCut
	case requests.Shed:
		return requests.KindShed
	}
	if o.Took >= slowMin {
		return requests.KindSlow
	}
	return ""
}
