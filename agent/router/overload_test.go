package router

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"slipway/api"
)

// limitedRig has a service with a limit. Its page /hang takes a turn until the test ends, and /stream begins its
// response first.
type limitedRig struct {
	*rig
	route   api.Route
	arrived chan struct{}
}

func newLimitedRig(t *testing.T, options api.HTTP) *limitedRig {
	g := &limitedRig{rig: newRig(t), arrived: make(chan struct{}, 10)}
	g.route = routeTo(backend(t, func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		if r.URL.Path == "/stream" {
			w.(http.Flusher).Flush()
		}
		if r.URL.Path == "/stream" || r.URL.Path == "/hang" {
			g.arrived <- struct{}{}
			<-r.Context().Done()
		}
	}))
	g.route.HTTP, g.route.CountRequests = &options, true
	g.apply(g.route)
	return g
}

// begin sends a request in the background. The channel gets its status, or 0 after leave.
func (g *limitedRig) begin(path string) (status <-chan int, leave func()) {
	ctx, leave := context.WithCancel(g.t.Context())
	result := make(chan int, 1)
	req, _ := http.NewRequestWithContext(ctx, "GET", "http://"+g.router.HTTPAddr()+path, nil)
	req.Host, req.Close = "app.test", true
	go func() {
		defer close(result)
		if resp, err := new(http.Transport).RoundTrip(req); err == nil {
			result <- resp.StatusCode
			io.Copy(io.Discard, resp.Body)
			resp.Body.Close()
		}
	}()
	return result, leave
}

func (g *limitedRig) occupy(path string) (leave func()) {
	_, leave = g.begin(path)
	<-g.arrived
	return leave
}

func (g *limitedRig) counts() api.ServiceRequests {
	st, err := g.client.Status(g.t.Context())
	if err != nil {
		g.t.Fatal(err)
	}
	return st.Services[0]
}

func TestRequestsBeyondTheLimitAreShed(t *testing.T) {
	t.Parallel()
	g := newLimitedRig(t, api.HTTP{Concurrency: 1, Errors: []api.ErrorPage{{Status: "503", Text: "We are busy."}}})
	g.occupy("/stream") // which needs no turn once it has begun
	leave := g.occupy("/hang")
	resp, body := g.get("/")
	if resp.StatusCode != 503 || resp.Header.Get("Retry-After") == "" || !strings.Contains(body, "We are busy.") {
		t.Errorf("the excess gets %d, %v, %q", resp.StatusCode, resp.Header, body)
	}
	upload, _ := g.do("POST", "/", strings.NewReader(strings.Repeat("x", replayBodyMax+1)))
	check, _ := g.get(HealthPath)
	leave()
	later, _ := g.get("/")
	if upload.StatusCode != 200 || check.StatusCode != 200 || later.StatusCode != 200 || g.counts().Shed != 1 {
		t.Errorf("an upload gets %d, a health check %d, and a later request %d; counted %+v",
			upload.StatusCode, check.StatusCode, later.StatusCode, g.counts())
	}
}

func TestAHeldRequestGoesToTheNewestCopies(t *testing.T) {
	t.Parallel()
	g := newLimitedRig(t, api.HTTP{Concurrency: 1})
	leave := g.occupy("/hang")
	status, _ := g.begin("/")
	eventually(t, "the request is held", func() (bool, string) { return g.counts().Open == 2, "" })
	g.route.Targets = routeTo(backend(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(202) })).Targets
	g.apply(g.route)
	leave()
	if got := <-status; got != 202 {
		t.Errorf("status %d", got)
	}
}

func TestSheddingIsOnUnlessItIsTurnedOff(t *testing.T) {
	t.Parallel()
	for concurrency, want := range map[int]bool{0: true, api.ConcurrencyOff: false} {
		g := newLimitedRig(t, api.HTTP{Concurrency: concurrency})
		if got := g.router.table.Load().Service(g.route.Key).Overload != nil; got != want {
			t.Errorf("concurrency %d: the route has a gate: %t", concurrency, got)
		}
	}
}
