package machines

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"slipway/e2e/rig"
)

// load is clients behind a load balancer that asks for the health path of each node, and repeats no request.
type load struct {
	lab    *lab
	mu     sync.Mutex
	count  int
	failed []string
}

func (l *lab) loaded(app string, nodes []*box) *load {
	out := &load{lab: l}
	var done sync.WaitGroup
	l.t.Cleanup(done.Wait)
	every := func(interval time.Duration, do func()) {
		done.Go(func() {
			for l.t.Context().Err() == nil {
				do()
				time.Sleep(interval) // the pace of a client
			}
		})
	}
	for _, b := range nodes {
		var healthy atomic.Bool
		addr := b.Addr().String()
		checks, requests := rig.HTTP(addr), rig.HTTP(addr)
		every(250*time.Millisecond, func() {
			_, err := get(l.t.Context(), checks, "http://"+addr+"/slipway/health")
			if healthy.Store(err == nil); err != nil {
				requests.CloseIdleConnections()
			}
		})
		every(100*time.Millisecond, func() {
			if healthy.Load() {
				out.request(b.Name(), requests, "https://web."+app+"."+domain+"/")
			}
		})
	}
	out.awaitRequests(sampleMin / 2)
	return out
}

// sampleMin is how many requests a verdict needs.
const sampleMin = 100

// awaitRequests waits until there have been that many requests since the last verdict.
func (l *load) awaitRequests(count int) {
	l.lab.await("load", func() (string, bool) {
		l.mu.Lock()
		defer l.mu.Unlock()
		return fmt.Sprint(l.count), l.count >= count
	})
}

func (l *load) request(node string, c *http.Client, url string) {
	began := time.Now()
	body, err := get(l.lab.t.Context(), c, url)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.count++; err != nil || !strings.Contains(body, "GET") {
		l.failed = append(l.failed, fmt.Sprintf("%s by %s: %v %.80q", began.Format("15:04:05.000"), node, err, body))
	}
}

func get(ctx context.Context, c *http.Client, url string) (string, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	resp, err := c.Do(r)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("status %s", resp.Status)
	}
	return string(body), err
}

// unharmed fails the test if a request has failed since the last call.
func (l *load) unharmed(what string) {
	t := l.lab.t
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	if t.Logf("%s: %d requests, %d failed", what, l.count, len(l.failed)); l.count < sampleMin || len(l.failed) > 0 {
		t.Errorf("%s:\n%s", what, strings.Join(l.failed[:min(len(l.failed), 20)], "\n"))
	}
	l.count, l.failed = 0, nil
}
