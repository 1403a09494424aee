package rack

import (
	"context"
	"fmt"
	"io"
	"sync"
	"testing"
	"time"

	"slipway/e2e/bench"
)

// A saturated copy of this app uses about the CPU that it reserves, so its CPU says little about the demand.
const surgeManifest = `environment: [MODE=limited]
services:
  web:
    build: .
    port: 3000
    health: /check
    tls: {redirect: false}
    scale: {min: 2, max: 10, cpu: 20, memory: 64, targets: {cpu: 70}}
`

// TestBenchSurge measures how fast a CPU target follows a fivefold load. The row goes to the file in
// SLIPWAY_BENCH_SURGE.
func TestBenchSurge(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_SURGE")
	const boot, enough = 8, 6 // a copy serves just under 5 requests a second
	r := start(t)
	r.Must("deploy", r.Source("surge", surgeManifest), "-a", "surge")
	var visitors sync.WaitGroup
	defer visitors.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), 150*time.Second)
	defer cancel()
	visitors.Go(func() { r.visitAtRate(ctx, "surge", 5) })
	time.Sleep(30 * time.Second) // until the copies are warm
	if n := len(r.live("surge")); n != 2 {
		t.Fatalf("%d copies before the surge", n)
	}
	began := time.Now()
	visitors.Go(func() { r.visitAtRate(ctx, "surge", 20) })
	last := ""
	r.awaits("enough ready copies", 110*time.Second, func() (string, bool) {
		copies, ready := r.live("surge"), 0
		for _, p := range copies {
			if p.Ready {
				ready++
			}
		}
		if now := fmt.Sprintf("%d of %d copies are ready", ready, len(copies)); now != last {
			t.Logf("%3.0f s: %s", time.Since(began).Seconds(), now)
			last = now
		}
		return last, ready >= enough
	}, "why", "web", "-a", "surge")
	rows.Add("surge_to_copies_s", time.Since(began).Seconds(), "s", "the app's start time + 45 s", boot+45,
		"from a step from 5 to 25 requests a second until 6 copies are ready, by a CPU target")
	t.Log(r.Must("why", "web", "-a", "surge"))
}

// visitAtRate sends requests at a fixed rate until ctx ends, whether or not they are answered.
func (r *rack) visitAtRate(ctx context.Context, app string, perSecond int) {
	client := r.client()
	client.Timeout = 15 * time.Second
	defer client.CloseIdleConnections()
	var requests sync.WaitGroup
	defer requests.Wait()
	for tick := time.Tick(time.Second / time.Duration(perSecond)); ctx.Err() == nil; <-tick {
		requests.Go(func() {
			if resp, err := client.Get(r.url(app)); err == nil {
				io.Copy(io.Discard, resp.Body)
				resp.Body.Close()
			}
		})
	}
}
