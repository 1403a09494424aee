package cluster

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"slipway/e2e/rig"
)

// load is many clients that keep their connections and ask all the time, each by one router.
type load struct {
	t    *testing.T
	stop context.CancelFunc
	done sync.WaitGroup

	mu     sync.Mutex
	count  int
	failed []failure
	// slowest is how long a request took at most, by router.
	slowest map[string]time.Duration
	// excused is when a router last could lose requests. One that it lost may fail much later, when its client gives up.
	excused map[string]time.Time
}

// failure is one request that was not answered well.
type failure struct {
	router string // name of the node
	began  time.Time
	took   time.Duration
	err    string
}

func (f failure) String() string {
	return fmt.Sprintf("%s by %s after %s: %s", f.began.Format("15:04:05.000"), f.router, f.took.Round(time.Millisecond), f.err)
}

// Clients pause between requests, because the machine has other things to do. rateMax is per second, for all together.
const (
	pauseLeast = 80 * time.Millisecond
	rateMax    = 250
)

// loaded starts clients of an app, spread over the routers of the nodes. The first few of them speak
// HTTP/2.
func (r *rack) loaded(app string, clients, http2 int) *load {
	ctx, cancel := context.WithCancel(context.Background())
	l := &load{t: r.T, stop: cancel, slowest: map[string]time.Duration{}, excused: map[string]time.Time{}}
	pause := max(pauseLeast, time.Duration(clients)*time.Second/rateMax)
	for i := range clients {
		node := r.Nodes()[i%len(r.Nodes())]
		c := rig.HTTP(node.Host.Addr().String())
		c.Transport.(*http.Transport).ForceAttemptHTTP2 = i < http2
		l.done.Go(func() {
			defer c.CloseIdleConnections()
			l.client(ctx, node.Name(), c, "https://"+app+"."+rig.Domain+"/", pause)
		})
	}
	r.T.Cleanup(l.end)
	return l
}

// client asks again and again over one connection.
func (l *load) client(ctx context.Context, router string, c *http.Client, url string, pause time.Duration) {
	for ctx.Err() == nil {
		began := time.Now()
		err := get(ctx, c, url)
		if ctx.Err() != nil {
			return
		}
		l.mu.Lock()
		l.count++
		l.slowest[router] = max(l.slowest[router], time.Since(began))
		if err != nil {
			l.failed = append(l.failed, failure{router, began, time.Since(began), err.Error()})
		}
		l.mu.Unlock()
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

func get(ctx context.Context, c *http.Client, url string) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	resp, err := c.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK || !strings.Contains(string(b), "GET") {
		return fmt.Errorf("%s: %.200s", resp.Status, b)
	}
	return nil
}

// begun waits until the load is there.
func (l *load) begun(r *rack) {
	l.t.Helper()
	r.Await("load", 10*time.Second, func() (string, bool) {
		l.mu.Lock()
		defer l.mu.Unlock()
		return fmt.Sprint(l.count), l.count > 200
	})
	l.unharmed("nothing")
}

// end stops the clients.
func (l *load) end() {
	l.stop()
	l.done.Wait()
}

// since returns what has failed since it was asked last, how many requests there were, and the
// longest by each router.
func (l *load) since() (failed []failure, count int, slowest string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	failed, count = l.failed, l.count
	for _, router := range slices.Sorted(maps.Keys(l.slowest)) {
		slowest += fmt.Sprintf(" %s %s", router, l.slowest[router].Round(time.Millisecond))
	}
	l.failed, l.count = nil, 0
	clear(l.slowest)
	return failed, count, slowest
}

// awaitRequest waits until a request has ended since the last check. A step can be shorter than the clients' pause.
func (l *load) awaitRequest() {
	for deadline := time.Now().Add(10 * time.Second); time.Now().Before(deadline); {
		l.mu.Lock()
		count := l.count
		l.mu.Unlock()
		if count > 0 {
			return
		}
		time.Sleep(10 * time.Millisecond) // polls until the deadline
	}
}

// unharmed fails the test if requests failed, but for those by the routers that may have lost some until now.
func (l *load) unharmed(what string, but ...string) {
	l.t.Helper()
	l.awaitRequest()
	failed, count, slowest := l.since()
	for _, router := range but {
		l.excused[router] = time.Now()
	}
	var bad []string
	for _, f := range failed {
		if f.began.After(l.excused[f.router]) {
			bad = append(bad, f.String())
		}
	}
	l.t.Logf("%s: %d requests, %d failed, %d of them by %q; slowest:%s", what, count, len(failed), len(failed)-len(bad), but, slowest)
	if count == 0 {
		l.t.Errorf("%s: there was no load", what)
	}
	if len(bad) > 0 {
		l.t.Errorf("%s: %d of %d requests failed:\n%s", what, len(bad), count, strings.Join(bad[:min(len(bad), 20)], "\n"))
	}
}
