package router

import (
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"slipway/e2e/bench"
)

// TestBenchBadCopy measures how many requests fail when one of four copies answers 500 at once, and the others take
// 300 ms. Each router has to find the copy by itself, so the same load is also spread over three routers.
func TestBenchBadCopy(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_BAD_COPY")
	work := func(http.ResponseWriter, *http.Request) {
		time.Sleep(300 * time.Millisecond) // the app's work
	}
	route := routeTo(statusBackend(t, 500), backend(t, work), backend(t, work), backend(t, work))
	for _, count := range []int{1, 3} {
		routers := make([]*rig, count)
		for i := range routers {
			routers[i] = newRig(t, trustLoopback)
			routers[i].apply(route)
		}
		rows.Add(fmt.Sprintf("router_bad_copy_%d_routers", count), failedPercent(t, routers), "%", "the goal", 1,
			"failed requests from second 5 to 30, at 30 requests/s from 200 clients; one of four copies answers 500")
	}
}

func failedPercent(t *testing.T, routers []*rig) float64 {
	const perSecond = 30
	const ignored, counted = 5 * perSecond, 25 * perSecond
	var failed atomic.Int64
	var visitors sync.WaitGroup
	tick := time.Tick(time.Second / perSecond)
	for i := range ignored + counted {
		<-tick
		visitors.Go(func() {
			if !routers[i%len(routers)].succeeds(t.Context()) && i >= ignored {
				failed.Add(1)
			}
		})
	}
	visitors.Wait()
	return 100 * float64(failed.Load()) / counted
}
