package stats

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/internal/requests"
)

// stored returns the names that a node would store now.
func stored(s *Service) (names []string) {
	for _, c := range s.Take(api.ServiceKey{}) {
		names = append(names, c.Route)
	}
	slices.Sort(names)
	return names
}

func TestASegmentIsStoredOnlyAfterSeveralClientsHaveUsedIt(t *testing.T) {
	const a, b, c = "192.0.2.1 ", "192.0.2.2 ", "192.0.2.3 "
	for want, sent := range map[string][]string{
		"GET /*":          {a + "/s/eimtfksa", b + "/s/eimtfksa", a + "/r/GbamLxm", a + "/meet/tqh-muod-gjt"},
		"GET /":           {a + "/"},
		"GET /checkout":   {a + "/checkout", b + "/checkout", c + "/checkout"},
		"GET /orders/:id": {a + "/orders/1", b + "/orders/2", c + "/orders/3"},
		"GET /patients/*": {a + "/patients/ann.lee/oncology", b + "/patients/bo.li/oncology", c + "/patients/cy/oncology"},
		"GET /v6/*":       {"2001:db8::1 /v6/home", "2001:db8::2 /v6/home", "2001:db8::3 /v6/home", a + "/v6/a", b + "/v6/b"},
		"GET /invite/:id": {a + "/invite/opensesame", b + "/invite/opensesame", c + "/invite/opensesame"},
	} {
		var s Service
		for round := range 50 {
			for _, visit := range sent {
				addr, target, _ := strings.Cut(visit, " ")
				req := s.Begin("GET", target)
				o := Outcome{Result: requests.AppError, Client: addr, Begun: time.Unix(int64(60*round), 0)}
				if logged, _ := req.End(o); logged != "" && logged != want && logged != "GET /*" {
					t.Fatalf("%s is logged as %s", visit, logged)
				}
			}
			if got := stored(&s); !slices.Equal(got, []string{want}) {
				t.Fatalf("%q are stored as %q, want %s", sent, got, want)
			}
		}
	}
}

func TestTheRouterTellsUnrecordedRoutesApart(t *testing.T) {
	for want, noRoutes := range map[string]bool{"GET /*": false, requests.Unrecorded: true} {
		var s Service
		for n := range 20 {
			target := []string{"/fast", "/poll"}[n%2]
			req := s.Begin("GET", target)
			if n > 1 && req.Pattern != "GET "+target {
				t.Errorf("%s has the pattern %s", target, req.Pattern)
			}
			o := Outcome{Took: slowMin, Client: addresses[0], NoRoutes: noRoutes}
			if noRoutes {
				o.Client = addresses[n%3]
			}
			if logged, _ := req.End(o); logged != "" && logged != want {
				t.Errorf("%s is logged as %s", target, logged)
			}
		}
		if counts := s.Take(api.ServiceKey{}); len(counts) != 1 || counts[0].Route != want || counts[0].Total() != 20 {
			t.Errorf("got %v, want 20 requests to %s", counts, want)
		}
	}
}

func TestManySiblingsAreFolded(t *testing.T) {
	var s Service
	random := rand.New(rand.NewPCG(1, 1))
	names := map[string]bool{}
	for sample := range 4 * halveEvery {
		for range 300 {
			addr := fmt.Sprint("192.0.2.", random.IntN(200))
			visitFrom(&s, addr, "/products/"+word(random.IntN(500)), 200)
			visitFrom(&s, addr, "/api/"+word(random.IntN(40)), 200)
			visitFrom(&s, "192.0.2.250", "/api/x"+word(random.IntN(1e6)), 401)
		}
		for _, name := range stored(&s) {
			if sample > 3*halveEvery {
				names[name] = true
			}
		}
	}
	count := func(prefix string) (n int) {
		for name := range names {
			if strings.HasPrefix(name, prefix) {
				n++
			}
		}
		return n
	}
	if count("GET /products/") != 1 || count("GET /api/no") != 40 {
		t.Errorf("want one route for 500 products, and 40 for an API: %q", slices.Sorted(maps.Keys(names)))
	}
}

func TestOneClientsFailuresAreIsolated(t *testing.T) {
	for name, c := range map[string]struct {
		served, failing []string
		isolated        uint64
	}{
		"one of several":    {addresses, addresses[:1], 30},
		"all of several":    {addresses, addresses, 1},
		"the only one":      {addresses[:1], addresses[:1], 0},
		"one after another": {addresses, append(slices.Repeat(addresses[:1], 15), slices.Repeat(addresses[1:2], 15)...), 29},
		"a stranger":        {addresses[:1], addresses[1:2], 30},
	} {
		var s Service
		for _, addr := range c.served {
			req := s.Begin("GET", "/search")
			req.End(Outcome{Client: addr, Begun: time.Unix(0, 0)})
		}
		for n := range 30 {
			req := s.Begin("GET", "/search")
			req.End(Outcome{Result: requests.AppError, Client: c.failing[n%len(c.failing)], Begun: time.Unix(0, 0)})
		}
		if got := s.Take(api.ServiceKey{})[0].Isolated[requests.AppError]; got != c.isolated {
			t.Errorf("%s: %d failures are isolated, want %d", name, got, c.isolated)
		}
	}
}
