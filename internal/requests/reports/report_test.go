package reports

import (
	"strings"
	"testing"

	"slipway/internal/requests"
)

func TestRoutesThatGotWorseComeFirst(t *testing.T) {
	route := func(name string, errors uint64, p95 float64) Route {
		return Route{Key: Key{Route: name}, Requests: 100, AppErrors: errors, ErrorRate: float64(errors) / 100, P95: p95}
	}
	changes := Compare(
		[]Route{route("gone", 0, 1), route("same", 50, 1), route("slower", 0, 0.1), route("broken", 0, 1)},
		[]Route{route("same", 50, 1), route("new", 1, 1), route("slower", 0, 2), route("broken", 20, 1)})
	got := ""
	for _, c := range changes {
		got += c.Route + " "
	}
	if got != "broken slower same new gone " {
		t.Errorf("the order is: %s", got)
	}
}

func TestMissingPathsAreExplained(t *testing.T) {
	for route, want := range map[string]string{
		requests.Unrecorded: "http.routes", "POST /*": "fewer than three client addresses", "GET /blog/*": "",
	} {
		r := Report{Routes: []Route{{Key: Key{Service: "web", Route: route}, AppErrors: 1}}}
		if got := r.Note(); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: %q", route, got)
		}
	}
}
