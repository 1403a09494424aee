package router

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/internal/requests"
)

// TestRequestsByRoute: without any setting, requests are counted by route, and errors are logged with their source.
func TestRequestsByRoute(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	g := newRig(t, func(c *Config) { c.LogDir = dir }, trustProxies("127.0.0.0/8"))
	rt := routeTo(backend(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/checkout":
			if r.URL.RawQuery != "" {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		case "/wp-admin":
			w.WriteHeader(http.StatusNotFound)
		case "/report":
			<-r.Context().Done()
		}
	}))
	g.pause([]api.Route{rt}, api.Pause{})
	g.get("/paused")
	g.apply(rt)
	for _, path := range []string{"/orders/1", "/orders/2", "/checkout", "/wp-admin"} {
		g.getFromThreeClients(path)
	}
	g.get("/orders/private")
	g.get("/checkout?card=hidden")
	rt.Timeout = 200 * time.Millisecond
	g.apply(rt)
	g.get("/report")
	g.apply(routeTo())
	g.get("/")
	got := map[string]uint64{}
	eventually(t, "the counts", func() (bool, string) {
		counts, err := g.client.TakeRequests(t.Context())
		for _, c := range counts {
			for result, n := range c.Results {
				if n > 0 {
					got[c.Route+" "+requests.Result(result).String()] += n
				}
			}
		}
		return maps.Equal(got, map[string]uint64{
			"GET /orders/:id ok": 6, "GET /orders/* ok": 1, "GET /checkout ok": 3, "GET /checkout app_error": 1,
			"(not found) client_error": 3, "GET /* router_error": 1, "GET / unavailable": 1,
		}), fmt.Sprint(got, err)
	})
	eventually(t, "the lines", func() (bool, string) {
		files, err := filepath.Glob(filepath.Join(dir, "router-*", "out", "*.log"))
		if len(files) != 1 {
			return false, fmt.Sprint(files, err)
		}
		content, err := os.ReadFile(files[0])
		text := string(content)
		return err == nil && strings.Count(text, "request=failed") == 3 && !strings.Contains(text, "hidden") &&
			strings.Contains(text, `"GET /checkout" status=503 by=app`) &&
			strings.Contains(text, `"GET /*" status=504 by=router`), text
	})
}

// getFromThreeClients makes a path known. The router must trust the test as a proxy.
func (g *rig) getFromThreeClients(path string) {
	for _, addr := range []string{"192.0.2.1", "192.0.2.2", "192.0.2.3"} {
		g.do(http.MethodGet, path, nil, func(r *http.Request) { r.Header.Set("X-Forwarded-For", addr) })
	}
}

func TestRecordingRoutesCanBeTurnedOff(t *testing.T) {
	t.Parallel()
	g := newRig(t, trustProxies("127.0.0.0/8"))
	rt := routeTo(backend(t, func(http.ResponseWriter, *http.Request) {}))
	rt.HTTP = &api.HTTP{NoRoutes: true}
	g.apply(rt)
	g.getFromThreeClients("/checkout")
	got := map[string]uint64{}
	eventually(t, "the counts", func() (bool, string) {
		counts, err := g.client.TakeRequests(t.Context())
		for _, c := range counts {
			got[c.Route] += c.Total()
		}
		return maps.Equal(got, map[string]uint64{requests.Unrecorded: 3}), fmt.Sprint(got, err)
	})
}

func TestShedAndAbandonedRequestsAreNoErrors(t *testing.T) {
	for want, f := range map[requests.Result]*proxyRequest{
		requests.Shed:      {admitted: true, status: http.StatusServiceUnavailable, shed: true},
		requests.Abandoned: {admitted: true, status: statusClientGone},
		requests.Cut:       {admitted: true, status: http.StatusOK, wroteHeader: true, broken: true},
	} {
		if got := f.routeResult(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestAClientThatGivesUpIsCountedAsUnanswered(t *testing.T) {
	t.Parallel()
	g := newLimitedRig(t, api.HTTP{})
	leaveStream, leavePage := g.occupy("/stream"), g.occupy("/hang")
	time.Sleep(requests.PatienceMin) // the patience of both clients
	leaveStream()
	leavePage()
	var total, unanswered uint64
	eventually(t, "the counts", func() (bool, string) {
		counts, err := g.client.TakeRequests(t.Context())
		for _, c := range counts {
			total += c.Total()
			unanswered += c.Results[requests.Unanswered]
		}
		return total == 2, fmt.Sprint(total, err)
	})
	if unanswered != 1 { // the stream had begun
		t.Errorf("unanswered: %v", unanswered)
	}
}
