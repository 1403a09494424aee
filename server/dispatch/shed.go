package dispatch

import (
	"time"

	"slipway/api"
)

// Routers report new counts every five seconds. The share of shed requests is measured between two such reports, which
// is sooner than a rate is known, and expires when two reports in a row have brought nothing new.
const (
	shedSpanMin = 4 * time.Second
	shedAgeMax  = 12 * time.Second
)

// shedSample is the latest measurement of one service at one router.
type shedSample struct {
	at             time.Time
	counts         api.ServiceRequests // at that time
	requests, shed float64             // per second, since the sample before
}

// next returns the sample after a report.
func (s shedSample) next(r api.ServiceRequests, now time.Time) shedSample {
	took := now.Sub(s.at)
	next := shedSample{at: now, counts: r}
	switch {
	case s.at.IsZero() || took < 0 || r.Requests < s.counts.Requests || r.Shed < s.counts.Shed:
		return next // there is nothing to compare it with
	case took < shedSpanMin || r.Requests == s.counts.Requests:
		return s
	}
	next.requests = float64(r.Requests-s.counts.Requests) / took.Seconds()
	next.shed = float64(r.Shed-s.counts.Shed) / took.Seconds()
	return next
}

func (s *Server) recordShedLocked(node api.NodeID, list []api.ServiceRequests) {
	if len(list) == 0 {
		delete(s.shed, node)
		return
	}
	now := s.cfg.Now()
	samples := make(map[api.ServiceKey]shedSample, len(list))
	for _, r := range list {
		samples[r.Key] = s.shed[node][r.Key].next(r, now)
	}
	s.shed[node] = samples
}

// Shed returns the share of requests, from 0 to 1, that routers are shedding for each overloaded service.
func (s *Server) Shed() map[api.ServiceKey]float64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.cfg.Now()
	requests, shed := map[api.ServiceKey]float64{}, map[api.ServiceKey]float64{}
	for _, samples := range s.shed {
		for key, sample := range samples {
			if now.Sub(sample.at) <= shedAgeMax {
				requests[key] += sample.requests
				shed[key] += sample.shed
			}
		}
	}
	shares := map[api.ServiceKey]float64{}
	for key, rate := range shed {
		if rate > 0 {
			shares[key] = min(1, rate/requests[key])
		}
	}
	return shares
}
