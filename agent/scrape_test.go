package agent

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"slipway/api"
	"slipway/internal/history"
)

// scrape returns what is kept of a process that answers with h.
func scrape(t *testing.T, h http.HandlerFunc) map[string]float64 {
	t.Helper()
	server := httptest.NewServer(h)
	defer server.Close()
	at := netip.MustParseAddrPort(server.Listener.Addr().String())
	a := &api.Assignment{Process: "p1", App: "shop", Service: "web", Spec: api.ServiceSpec{Metrics: &api.MetricsPage{Port: int(at.Port()), Path: "/metrics"}}}
	got := map[string]float64{}
	for _, one := range read(t.Context(), a, at.Addr().String(), "n1") {
		got[strings.ReplaceAll(one.Labels, "\xff", " ")] = one.Value
	}
	return got
}

const mine = " app shop service web process p1 instance n1"

// TestScrape: the metrics of a process get its labels. It cannot pretend to be another app.
func TestScrape(t *testing.T) {
	t.Parallel()
	got := scrape(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/metrics" {
			t.Errorf("path %s", r.URL.Path)
		}
		fmt.Fprint(w, "# TYPE jobs_waiting gauge\njobs_waiting{queue=\"mail\",app=\"bank\"} 12\n")
	})
	for key, want := range map[string]float64{
		"__name__ jobs_waiting" + mine + " queue mail exported_app bank": 12, "__name__ up" + mine: 1, "__name__ scrape_series_left_out" + mine: 0,
	} {
		if value, ok := got[key]; !ok || value != want {
			t.Errorf("%s is %v, want %v: %v", key, value, want, got)
		}
	}
}

// TestBadAnswers: of a process that answers with an error, a redirect, no metrics or too much, only that is kept. Of one
// with too many series, some are kept.
func TestBadAnswers(t *testing.T) {
	t.Parallel()
	for name, h := range map[string]http.HandlerFunc{
		"error":      func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "x 1", 500) },
		"redirect":   func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/other", http.StatusFound) },
		"no metrics": func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html>hello</html>") },
		"too long": func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, "x 1\n"+strings.Repeat("# no\n", bytesMax/4))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := scrape(t, h); len(got) != 2 || got["__name__ up"+mine] != 0 {
				t.Errorf("%v", got)
			}
		})
	}
	t.Run("too many", func(t *testing.T) {
		t.Parallel()
		got := scrape(t, func(w http.ResponseWriter, _ *http.Request) {
			for i := range seriesMax + 5 {
				fmt.Fprintf(w, "x{id=\"%d\"} 1\n", i)
			}
		})
		if len(got) != seriesMax+2 || got["__name__ scrape_series_left_out"+mine] != 5 {
			t.Errorf("%d series", len(got))
		}
	})
}

var _ scrapeStore = (*history.Store)(nil)
