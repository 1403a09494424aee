package dispatch

import (
	"slices"
	"time"

	"slipway/api"
)

// pauseMin is how late the leader's own ticker must be to show that the leader was paused.
const pauseMin = 4 * time.Second

// recordReaches notes which silent nodes an agent reaches.
func (s *Server) recordReaches(c *session, reported *[]api.NodeID) {
	var reaches []api.NodeID
	if reported != nil {
		reaches = *reported
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Equal(c.reaches, reaches) {
		c.reaches = reaches
		s.doubt()
	}
}

// Reached returns the silent nodes that answer a node with a session.
func (s *Server) Reached() map[api.NodeID]bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	reached := map[api.NodeID]bool{}
	for _, c := range s.sessions {
		for _, id := range c.reaches {
			reached[id] = true
		}
	}
	return reached
}

// Resumed returns when this leader last woke from a pause, in which it could hear nobody; zero for never. The leader
// calls it every probeEvery, so a longer gap between two calls is such a pause.
func (s *Server) Resumed() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.cfg.Now()
	if !s.awake.IsZero() && now.Round(0).Sub(s.awake) > pauseMin { // by the wall clock, which counts a suspend too
		s.resumed = now
	}
	s.awake = now
	return s.resumed
}
