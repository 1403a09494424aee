package dispatch

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state/statetest"
)

func TestShareOfShedRequests(t *testing.T) {
	now, web := time.Unix(1e9, 0), api.ServiceKey{App: "shop", Service: "web"}
	s := New(Config{Store: viewed{view: statetest.New(t).View()}, Now: func() time.Time { return now }})
	for _, c := range []struct {
		seconds        int
		requests, shed uint64
		want           float64
	}{
		{0, 1000, 900, 0}, // a new leader does not know when these were shed
		{5, 1100, 950, 0.5},
		{1, 1101, 951, 0.5}, // too short to measure
		{4, 1200, 975, 0.25},
		{5, 1200, 975, 0.25}, // a heartbeat repeats the counts
		{10, 1200, 975, 0},
		{5, 10, 5, 0},  // the router has restarted
		{5, 20, 25, 1}, // requests that arrived earlier are shed too
		{5, 120, 25, 0},
	} {
		now = now.Add(api.Seconds(c.seconds))
		s.recordRouter("n1", &api.RouterStatus{Services: []api.ServiceRequests{{Key: web, Requests: c.requests, Shed: c.shed}}})
		if got := s.Shed()[web]; got != c.want {
			t.Errorf("%+v: %g", c, got)
		}
	}
}
