package router

import (
	"log/slog"
	"sync"
	"time"

	"slipway/api"
)

// interval is how often the failures of one service are logged at most.
const interval = 10 * time.Second

// failureLog logs failed requests, at most one line per service and interval.
type failureLog struct {
	logger *slog.Logger

	mu sync.Mutex

	recent map[api.ServiceKey]*summary
}

// newFailureLog returns a failureLog that writes to a logger.
func newFailureLog(logger *slog.Logger) *failureLog {
	return &failureLog{logger: logger, recent: map[api.ServiceKey]*summary{}}
}

// summary has the failures of a service since its last log line.
type summary struct {
	since  time.Time
	count  int // since the last log line
	status int // of the last one
	err    error
}

// note logs the first failure of a burst and counts the rest.
func (t *failureLog) note(key api.ServiceKey, status int, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if b := t.recent[key]; b != nil {
		b.count++
		b.status, b.err = status, err
		return
	}
	t.recent[key] = &summary{since: time.Now()}
	t.log(key, status, err, 1)
}

// sweep logs the counted failures of each service whose interval has passed.
func (t *failureLog) sweep(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for key, b := range t.recent {
		if now.Sub(b.since) < interval {
			continue
		}
		if b.count == 0 {
			delete(t.recent, key)
			continue
		}
		t.log(key, b.status, b.err, b.count)
		*b = summary{since: now}
	}
}

func (t *failureLog) log(key api.ServiceKey, status int, err error, count int) {
	t.logger.Warn("requests failed", "app", key.App, "service", key.Service, "status", status, "count", count, "err", err)
}
