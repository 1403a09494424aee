package auth

import (
	"maps"
	"sync"
	"time"
)

// Sighting is a credential that expires, as this server has seen it in use.
type Sighting struct {
	// From and Until are its lifetime.
	From, Until time.Time
	// First and Last are when it was presented. First starts again after a gap of sightingGap.
	First, Last time.Time
}

const (
	sightingGap = 30 * time.Minute
	// sightingKept is how long after its end a credential is remembered.
	sightingKept = 7 * 24 * time.Hour
)

// sightings has the credentials in use, by token ID or machine name. They are in memory, so a call costs no write.
type sightings struct {
	mu    sync.Mutex
	all   map[string]Sighting
	swept time.Time
}

// Saw records the use of a token, or of the certificate of a machine: "node/<id>" or "server/<id>".
func (g *Guard) Saw(name string, from, until time.Time) {
	s, now := &g.seen, g.now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all == nil {
		s.all = map[string]Sighting{}
	}
	if now.Sub(s.swept).Abs() > sightingGap {
		s.swept = now
		maps.DeleteFunc(s.all, func(_ string, one Sighting) bool { return now.Sub(one.Until) > sightingKept })
	}
	one := s.all[name]
	switch {
	case from.Before(one.From) && !one.From.After(now):
		return // a connection from before the renewal
	case !from.Equal(one.From) || now.Sub(one.Last).Abs() > sightingGap:
		one = Sighting{From: from, Until: until, First: now}
	}
	one.Last = now
	s.all[name] = one
}

// Seen returns what Saw has recorded for a name; the zero value for nothing.
func (g *Guard) Seen(name string) Sighting {
	g.seen.mu.Lock()
	defer g.seen.mu.Unlock()
	return g.seen.all[name]
}
