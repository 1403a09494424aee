package stats

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/internal/requests"
)

var folded = map[string]string{
	"/":                                       "/",
	"/?next=/a.js":                            "/",
	"/checkout/?token=hello":                  "/checkout",
	"/orders/42/items/7":                      "/orders/:id/items/:id",
	"/api/v2/order-items":                     "/api/v2/order-items",
	"/oauth2/getUserById":                     "/oauth2/getUserById",
	"/shop.v1.Cart/AddItem":                   "/shop.v1.Cart/AddItem",
	"/healthz":                                "/healthz",
	"/users/ann@example.org":                  "/users/:id",
	"/users/ann%40mail.org":                   "/users/:id",
	"/u/ann@example.org.png":                  "/u/*.png",
	"/cart;jsessionid=abc":                    "/:id",
	"/reset/opensesame":                       "/reset/:id",
	"/sessions/new":                           "/sessions/new",
	"/d/deadbeefcafe":                         "/d/:id",
	"/d/aXeBiQoZuW":                           "/d/:id",
	"/d/qzxwvkjhgf":                           "/d/:id",
	"/d/eyJhbGci.eyJzdWIi.x":                  "/d/:id",
	"/blog/how-we-made-it-go":                 "/blog/:id",
	"/d/123e4567-e89b-12d3-a456-426614174000": "/d/:id",
	"/assets/js/app-3f2a.js":                  "/assets/*.js",
	"/app.js":                                 "/*.js",
	"/<b>/\x1b[2J/@everyone":                  "/:id/:id/:id",
	"/a/a/a/a/a/a/a/a/a/a":                    "/a/a/a/a/a/a/a/a/*",
}

func TestFold(t *testing.T) {
	for target, want := range folded {
		if got := string(fold(nil, "GET", target)); got != "GET "+want {
			t.Errorf("%q is %q, want %q", target, got, want)
		}
	}
}

func FuzzFold(f *testing.F) {
	for target := range folded {
		f.Add("GET", target)
	}
	f.Add("<X>", strings.Repeat("/international-organisations", 20))
	harmless := regexp.MustCompile(`^[A-Z]+ /([\w./*-]|:id)*$`)
	f.Fuzz(func(t *testing.T, method, target string) {
		got := string(fold(nil, method, target))
		if len(got) > patternMax || !harmless.MatchString(got) || got != string(fold(nil, method, target+"?a/b.js")) {
			t.Errorf("%q %q is %q", method, target, got)
		}
	})
}

var addresses = []string{"192.0.2.1", "192.0.2.2", "2001:db8::1"}

// visit sends a request from the next of three clients, and returns the pattern that the router had for it.
func visit(s *Service, target string, status int) string {
	visits++
	return visitFrom(s, addresses[visits%len(addresses)], target, status)
}

var visits int

func visitFrom(s *Service, addr, target string, status int) string {
	req := s.Begin("GET", target)
	o := Outcome{Status: status, Client: addr}
	if status >= 400 {
		o.Result = requests.ClientError
	}
	req.End(o)
	return req.Pattern
}

// word returns a different word for each number. Folding keeps it.
func word(n int) string {
	b := []byte("no")
	for ; n > 0; n /= 50 {
		b = append(b, "klmnprstvz"[n%10], "aeiou"[n/10%5])
	}
	return string(b)
}

func TestAMillionPathsLeaveRealRoutesVisible(t *testing.T) {
	for name, flood := range map[string]struct {
		status int
		path   func(int) string
	}{
		"scanner":   {404, func(n int) string { return "/" + word(n) }},
		"catch-all": {200, func(n int) string { return "/" + word(n) }},
		"tree":      {200, func(n int) string { return "/" + word(n%30) + "/" + word(n/30%30) + "/" + word(n) }},
	} {
		var s Service
		counted := map[string]uint64{}
		var total uint64
		for range clientsMin {
			visit(&s, "/rare", 200)
		}
		for n := 1; n <= 1_000_000; n++ {
			visit(&s, flood.path(n), flood.status)
			if n > 500_000 && n%100 == 0 {
				visitFrom(&s, addresses[n/100%3], "/orders/7", 200)
			}
			if n%100_000 == 0 {
				for _, c := range s.Take(api.ServiceKey{}) {
					counted[c.Route] += c.Total()
					total += c.Total()
				}
			}
		}
		if len(counted) > routesMax || len(s.table.routes) > routesMax || len(s.table.branches) > routesMax*depthMax ||
			len(s.table.audiences) > routesMax*depthMax {
			t.Errorf("%s: %d routes and %d prefixes", name, len(counted), len(s.table.branches))
		}
		if total != 1_005_003 || counted["GET /orders/:id"] < 4950 || visit(&s, "/rare", 200) != "GET /rare" {
			t.Errorf("%s: %d requests in %v", name, total, counted)
		}
		if flood.status == 404 && (len(counted) != 3 || len(s.table.routes) != 3) {
			t.Errorf("a scanner has made routes: %d in the table, and %v", len(s.table.routes), counted)
		}
	}
}

func TestAFullTableMakesRoom(t *testing.T) {
	var s Service
	for n := range 10_000 {
		visit(&s, "/"+word(n/200)+"/"+word(n/10), 200)
	}
	if n := len(s.table.routes); n < routesMax || n > routesMax+2 {
		t.Fatalf("%d routes", n)
	}
	var got string
	for range 4 {
		s.Take(api.ServiceKey{})
		for range 100 {
			got = visit(&s, "/checkout", 200)
		}
	}
	if got != "GET /checkout" {
		t.Errorf("a busy new route is counted as %s", got)
	}
	open := s.Begin("GET", "/checkout")
	for range idleMax + 1 {
		s.Take(api.ServiceKey{})
	}
	open.End(Outcome{Status: 200})
	if counts := s.Take(api.ServiceKey{}); len(counts) != 1 || len(s.table.routes) != 1 {
		t.Errorf("after an idle hour: %d routes, and the counts %v", len(s.table.routes), counts)
	}
}

func TestLogLinesAreLimited(t *testing.T) {
	var s Service
	lines := func(target string, o Outcome) (n int) {
		for range 100 {
			req := s.Begin("GET", target)
			if _, kind := req.End(o); kind != "" {
				n++
			}
		}
		return n
	}
	slow := 0
	for n := range 12 {
		slow += lines("/"+word(n), Outcome{Took: slowMin})
	}
	failed := lines("/no", Outcome{Result: requests.AppError})
	later := lines("/no", Outcome{Result: requests.AppError, Begun: time.Time{}.Add(time.Minute)})
	if fast := lines("/no", Outcome{}); slow != serviceLines || failed != routeLines || later != routeLines || fast != 0 {
		t.Errorf("%d slow, %d failed, %d later, %d fast", slow, failed, later, fast)
	}
}

func TestRequestsDoNotAllocate(t *testing.T) {
	var s Service
	for n := range 50 {
		visit(&s, "/"+word(n), 200)
	}
	for target, status := range map[string]int{"/no": 200, "/wp-admin/includes/something-rather-long/setup.php": 404} {
		if n := testing.AllocsPerRun(100, func() { visit(&s, target, status) }); n != 0 {
			t.Errorf("%s: %v allocations", target, n)
		}
	}
}

func BenchmarkRequest(b *testing.B) {
	var s Service
	b.ReportAllocs()
	for b.Loop() {
		visit(&s, "/api/v1/orders/12345/items?page=2", 200)
	}
}
