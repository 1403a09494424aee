package dispatch

import (
	"math"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// TestRateOfRequests: the rate is that of all routers together. A router that has started anew counts from 0, and one
// that does not report makes the rate unknown.
func TestRateOfRequests(t *testing.T) {
	now := time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)
	st := statetest.NewWith(t, statetest.Options{Now: now})
	for _, id := range []api.NodeID{"n1", "n2"} {
		st.Must(state.RegisterNode{Node: api.Node{ID: id, Name: string(id), Router: true, Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}})
	}
	s := New(Config{Store: viewed{view: st.View()}, Now: func() time.Time { return now }})
	web := api.ServiceKey{App: "shop", Service: "web"}
	for _, c := range []struct {
		after  time.Duration
		n1, n2 int // what the routers have counted; -1 if they do not report
		want   float64
		known  bool
	}{
		{0, 100, -1, 0, false},
		{10 * time.Second, 120, 500, 120, false},     // the first report of a router says nothing about its rate
		{10 * time.Second, 150, 510, 180 + 60, true}, // 30 and 10 in ten seconds
		{5 * time.Second, 151, 511, 180 + 60, true},  // too soon for a new rate
		{5 * time.Second, 3, 520, 60, false},         // the first router has started anew
		{10 * time.Second, 3, -1, 60, true},          // no requests there; the other rate is still fresh
		{20 * time.Second, 3, -1, 0, false},          // the other router is silent
		{10 * time.Second, 13, 520, 60, true},        // and back, with nothing new
		{10 * time.Second, 13, 520, 0, true},         // nobody comes any more
	} {
		now = now.Add(c.after)
		for id, count := range map[api.NodeID]int{"n1": c.n1, "n2": c.n2} {
			if count >= 0 {
				s.recordRouter(id, &api.RouterStatus{Services: []api.ServiceRequests{{Key: web, Requests: uint64(count)}}})
			}
		}
		if rates, known := s.Requests(); rates[web] != c.want || known != c.known {
			t.Errorf("%+v: %g, %t", c, rates[web], known)
		}
	}
}

// TestRepeatedCountsAreNoMeasurement: a router reports every five seconds, and heartbeats repeat that in between.
func TestRepeatedCountsAreNoMeasurement(t *testing.T) {
	began, web := time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC), api.ServiceKey{App: "shop", Service: "web"}
	now := began
	s := New(Config{Store: viewed{view: statetest.New(t).View()}, Now: func() time.Time { return now }})
	for _, second := range []int{0, 4, 5, 9, 10, 14, 15, 17, 20, 24, 25, 28, 30, 33, 35} {
		now = began.Add(time.Duration(second) * time.Second)
		counted := uint64(second / 5 * 5 * 40) // 40 requests a second
		s.recordRouter("n1", &api.RouterStatus{Services: []api.ServiceRequests{{Key: web, Requests: counted}}})
		if rate := s.requests["n1"].rates[web]; second >= 10 && math.Round(rate) != 40*60 {
			t.Errorf("after %d s, the rate is %.0f a minute", second, rate)
		}
	}
}
