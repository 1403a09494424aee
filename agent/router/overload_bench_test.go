package router

import (
	"net/http"
	"sync"
	"testing"
	"time"

	"slipway/e2e/bench"
	"slipway/e2e/need"
)

// overloadLength is how long the benchmark sends twice an app's capacity.
const overloadLength = 2 * time.Minute

// overloadResult is what the clients of an overloaded app got.
type overloadResult struct {
	// first and then are the answers during overloadOnset and after it, as a share of the app's capacity.
	first, then float64
	// refused is the share that got a 503, of the requests after overloadOnset that the app did not answer in time.
	refused float64
	// settled is when the last request was sent whose client waited in vain.
	settled time.Duration
}

// measureOverload sends half of an app's capacity to some proxies, and then twice its capacity.
func measureOverload(t *testing.T, app string, proxies []string) (r overloadResult) {
	capacity := capacityOf(t, app)
	newCrowd(t, overloadPatience, proxies...).arrive(capacity/2, 6*time.Second)
	c, began := newCrowd(t, overloadPatience, proxies...), time.Now()
	c.arrive(2*capacity, overloadLength)
	c.Wait()
	var first, then, refused, failed float64
	for _, v := range c.ends {
		sent, ended := v.sent.Sub(began), v.at.Sub(began)
		switch {
		case v.status == http.StatusOK && ended < overloadOnset:
			first++
		case v.status == http.StatusOK && ended < overloadLength:
			then++
		case v.status != http.StatusOK && sent >= overloadOnset:
			failed++
			if v.status == http.StatusServiceUnavailable {
				refused++
			}
		}
		if v.status == 0 {
			r.settled = max(r.settled, sent)
		}
	}
	r.first = first / (capacity * overloadOnset.Seconds())
	r.then = then / (capacity * (overloadLength - overloadOnset).Seconds())
	r.refused = refused / max(failed, 1)
	return r
}

func (r overloadResult) report(rows *bench.Report, name string, haproxy overloadResult) {
	const peer = "one HAProxy with maxconn 8"
	rows.Add(name, r.then, "share", peer, haproxy.then, "answers within 10 s at 200 % load over the capacity, after 45 s")
	rows.Add(name+"_onset", r.first, "share", peer, haproxy.first, "the same in the first 45 s")
	rows.Add(name+"_refused", r.refused, "share", peer, haproxy.refused, "503s among the other requests, after 45 s")
	rows.Add(name+"_settled_s", r.settled.Seconds(), "s", "the length of the overload", overloadLength.Seconds(),
		"when the last request was sent that timed out")
}

// TestBenchOverload measures what clients get at twice an app's capacity, behind one router and behind three. Each
// layout has an app of its own. The apps sleep instead of computing, so all layouts run at once.
func TestBenchOverload(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_OVERLOAD")
	need.Program(t, "gunicorn", "node", "haproxy")
	var all sync.WaitGroup
	measure := func(result *overloadResult, command []string, count int, behind func(*testing.T, string) string) {
		app, proxies := serveWith(t, command...), make([]string, count)
		for i := range proxies {
			proxies[i] = behind(t, app)
		}
		all.Go(func() { *result = measureOverload(t, app, proxies) })
	}
	results := make([]struct{ one, three, haproxy overloadResult }, len(realServers))
	for i, server := range realServers {
		measure(&results[i].one, server.command, 1, behindRouter)
		measure(&results[i].three, server.command, 3, behindRouter)
		measure(&results[i].haproxy, server.command, 1, behindHAProxy)
	}
	all.Wait()
	for i, r := range results {
		name := "overload_" + realServers[i].command[0]
		r.one.report(rows, name, r.haproxy)
		r.three.report(rows, name+"_3routers", r.haproxy)
	}
}
