package router

import (
	"bufio"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"slipway/e2e/bench"
	"slipway/e2e/need"
	"slipway/e2e/ports"
)

const haproxyTLS = `global
  nbthread 1
defaults
  mode http
  timeout connect 5s
  timeout client 60s
  timeout server 60s
  http-reuse always
listen app
  bind %s ssl crt default.pem
  server copy %s
`

// TestBenchReconnects compares the p99 over HTTPS with HAProxy's while clients keep reconnecting. A handshake counts
// towards the first request of its connection. With 20 requests per connection, the p99 is such a first request. With
// 500, it is a request that has waited for the handshakes of others.
//
// wrk cannot measure this, because its own side of a handshake takes longer than the proxy's: see bench.OpenFirst.
func TestBenchReconnects(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_RECONNECTS")
	need.Program(t, "haproxy")
	current := buildDaemon(t)
	pinClients(t)
	target := benchTarget(t, benchBody)
	router := startDaemon(t, current, routeTo(target))
	haproxy := &daemon{https: fmt.Sprint("127.0.0.1:", ports.For(t, 1)[0])}
	files := map[string][]byte{"haproxy.cfg": fmt.Appendf(nil, haproxyTLS, haproxy.https, target)}
	haproxy.startPinned(t, files, "haproxy", "-db", "-f", "haproxy.cfg")
	for _, requests := range []int{20, 500} {
		var ours, theirs []float64
		for range benchSets {
			ours = append(ours, router.p99(t, requests))
			theirs = append(theirs, haproxy.p99(t, requests))
		}
		rows.Add(fmt.Sprintf("router_reconnect_%d_p99_over_haproxy", requests), bench.Median(ours), "ms",
			"haproxy, one thread, TLS 1.3", bench.Median(theirs),
			fmt.Sprintf("a full handshake every %d requests; %.1f against %.1f; the goal is 1.5", requests, ours, theirs))
	}
}

// p99 loads the proxy for two seconds, with so many requests per connection. The result is in milliseconds.
func (d *daemon) p99(t *testing.T, requests int) float64 {
	end := time.Now().Add(2 * time.Second)
	times := make([][]time.Duration, benchConnections)
	var clients sync.WaitGroup
	for i := range times {
		clients.Go(func() {
			times[i] = d.visit(t, 1+i*requests/benchConnections, end) // so that they do not reconnect in step
			for time.Now().Before(end) && !t.Failed() {
				times[i] = append(times[i], d.visit(t, requests, end)...)
			}
		})
	}
	clients.Wait()
	if t.Failed() {
		t.FailNow()
	}
	all := slices.Concat(times...)
	slices.Sort(all)
	return all[len(all)*99/100].Seconds() * 1e3
}

// visit sends requests over a new connection, and returns the time of each.
func (d *daemon) visit(t *testing.T, requests int, end time.Time) (times []time.Duration) {
	began := time.Now()
	conn, err := d.dial("https")
	if err != nil {
		t.Error(err)
		return nil
	}
	defer conn.Close()
	c := benchClient{conn, bufio.NewReader(conn)}
	for len(times) < requests && began.Before(end) && c.request(t, 0) {
		times = append(times, time.Since(began))
		began = time.Now()
	}
	return times
}
