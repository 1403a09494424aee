package rack

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/programs"
)

// TestRamp: the copies of examples/shop follow its load up, down, to zero and back, and no request fails.
func TestRamp(t *testing.T) {
	need.Long(t)
	r := start(t)
	r.BaseImages("busybox", "golang", "postgres", "redis")
	r.Must("deploy", scaledShop(t), "-a", "shop")

	counts := map[int]int{} // by the number of copies: how often it was seen
	var most int
	watch := func(rate func(at time.Duration) float64, limit time.Duration, end func(copies int) bool) {
		t.Helper()
		sent := &visitors{r: r, rate: rate, stop: make(chan struct{})}
		sent.all.Go(sent.run)
		r.Await("copies", limit, func() (string, bool) {
			copies := 0
			for _, p := range r.live("shop") {
				if p.Service == "web" && p.Kind == api.KindService && p.Ready {
					copies++
				}
			}
			counts[copies]++
			most = max(most, copies)
			return fmt.Sprint(copies, " copies"), end(copies)
		})
		close(sent.stop)
		sent.all.Wait()
		t.Logf("%d requests, %d failed; %d copies now", sent.count, len(sent.failed), len(r.live("shop"))-3)
		if len(sent.failed) > 0 {
			t.Errorf("%d of %d requests failed, such as: %s", len(sent.failed), sent.count, sent.failed[0])
		}
	}
	watch(func(at time.Duration) float64 { return min(40, 5+at.Seconds()/3) }, 5*time.Minute, func(n int) bool { return n >= 4 })
	t.Log(r.Must("why", "web", "-a", "shop"))
	watch(func(time.Duration) float64 { return 3 }, 10*time.Minute, func(n int) bool { return n == 1 })
	t.Log(r.Must("why", "web", "-a", "shop"))
	t.Log(r.Must("metrics", "web", "-a", "shop", "--since", "15m"))
	watch(func(time.Duration) float64 { return 0 }, 5*time.Minute, func(n int) bool { return n == 0 })
	watch(func(time.Duration) float64 { return 10 }, time.Minute, func(n int) bool { return n == 1 })
	if most > 5 {
		t.Errorf("%d copies for a load of 40 requests a second, which 4 can carry:\n%s", most, r.Must("events", "-a", "shop"))
	}
	t.Logf("copies seen: %v", counts)
}

// scaledShop returns a copy of examples/shop whose page follows its load. A copy is to have 10 requests a second.
func scaledShop(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	programs.Box(t)
	if err := os.CopyFS(dir, os.DirFS("../../examples/shop")); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "slipway.yml")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	scaled := strings.Replace(string(text), "scale: {cpu: 50, memory: 64}",
		"scale: {cpu: 50, memory: 64, min: 0, max: 6, idle: 1m, targets: {requests: 600}}", 1)
	if scaled == string(text) {
		t.Fatal("the example has changed its scale")
	}
	writeFile(t, file, scaled)
	return dir
}

// visitors sends requests to the page of the shop.
type visitors struct {
	r    *rack
	rate func(at time.Duration) float64 // requests a second
	stop chan struct{}
	all  sync.WaitGroup

	mu     sync.Mutex
	count  int
	failed []string
}

func (v *visitors) run() {
	began := time.Now()
	for due := 0.0; ; due += v.rate(time.Since(began)) / 10 {
		for ; due >= 1; due-- {
			v.count++
			v.all.Go(v.request)
		}
		select {
		case <-v.stop:
			return
		case <-time.After(100 * time.Millisecond):
		}
	}
}

func (v *visitors) request() {
	problem := ""
	answer, err := v.r.client().Get(v.r.url("shop") + "/")
	if err != nil {
		problem = err.Error()
	} else {
		defer answer.Body.Close()
		body, err := io.ReadAll(answer.Body)
		if err != nil || answer.StatusCode != http.StatusOK || !strings.Contains(string(body), "visits in postgres") {
			problem = fmt.Sprintf("%s %q %v", answer.Status, body, err)
		}
	}
	if problem != "" {
		v.mu.Lock()
		v.failed = append(v.failed, problem)
		v.mu.Unlock()
	}
}
