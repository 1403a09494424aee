package routes

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"slipway/api"
	"slipway/e2e/virtual"
)

// TestCounts: the counts survive a new table, and are reported only while there are new ones. A service that need not be
// counted is reported only when it sheds.
func TestCounts(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var s Traffic
		web := api.Route{Key: api.ServiceKey{App: "shop", Service: "web"}, CountRequests: true}
		other := api.Route{Key: api.ServiceKey{App: "shop", Service: "api"}}
		table := api.RouteTable{Routes: []api.Route{web, other}}
		reports := 0
		go ReportTraffic(t.Context(), func() { reports++ }, s.Total)
		for range 2 {
			s.Counter(&web).Begin()
			s.Counter(&other).Begin()
			s.Keep(table)
			time.Sleep(3 * reportEvery) // for three looks, of which one finds something new
			synctest.Wait()
		}
		s.Counter(&web).End()
		held := func(api.ServiceKey) int { return 3 }
		if got := s.Status(held); reports != 2 || !slices.Equal(got, []api.ServiceRequests{{Key: web.Key, Requests: 2, Open: 1, Held: 3}}) {
			t.Errorf("%d reports, %+v", reports, got)
		}
		s.Counter(&other).Shed()
		time.Sleep(reportEvery) // virtual time
		synctest.Wait()
		if got := s.Status(held); reports != 3 || len(got) != 2 || got[0].Shed != 1 || got[0].Requests != 2 {
			t.Errorf("after a shed request: %d reports, %+v", reports, got)
		}
		if s.Keep(api.RouteTable{}); len(s.Status(held)) > 0 {
			t.Errorf("a removed route has counts: %+v", s.Status(held))
		}
	})
}
