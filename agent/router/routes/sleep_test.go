package routes

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"slipway/api"
	"slipway/e2e/virtual"
)

// TestEachServiceWakesAtOnce: the servers hear of the first request for each sleeping service when it comes, also soon
// after that for another one. They hear it again every second, but not for each request, and not once nobody waits.
func TestEachServiceWakesAtOnce(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		shop, blog := api.ServiceKey{App: "shop", Service: "web"}, api.ServiceKey{App: "blog", Service: "web"}
		woken := make(chan struct{}, 1)
		gates := Gates(nil).Sleepers([]api.Route{{Key: shop, Wakes: true}, {Key: blog, Wakes: true}}, woken)
		var told atomic.Int32
		go HeldCall(ctx, woken, func() Gates { return gates }, func() { told.Add(1) })
		expect := func(when string, want int32) {
			t.Helper()
			synctest.Wait()
			if got := told.Load(); got != want {
				t.Errorf("%s, the servers were told %d times, want %d", when, got, want)
			}
		}
		requests, leave := context.WithCancel(ctx)
		for range 3 {
			go gates[shop].Wait(requests, time.Now())
		}
		expect("with the first requests", 1)
		time.Sleep(100 * time.Millisecond) // virtual
		go gates[blog].Wait(requests, time.Now())
		expect("with a request for another service", 2)
		time.Sleep(repeatEvery) // virtual
		expect("a second later", 3)
		leave()
		time.Sleep(10 * repeatEvery) // virtual
		expect("when nobody waits", 3)
	})
}
