package router

import (
	"fmt"
	"net/http"
	"testing"

	"slipway/agent/router/routes"
	"slipway/api"
)

// TestCanary: a share of the clients gets the new release. Each client stays with its release, also at another router,
// until the next step. Errors of the new release reach no other clients.
func TestCanary(t *testing.T) {
	t.Parallel()
	answer := func(status int) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }
	}
	old, fresh := backend(t, answer(200)), backend(t, answer(500))
	route := routeTo(old, fresh)
	divided := func(step, share int) api.Route {
		r := route
		r.Canary = &api.RouteCanary{ID: api.CanaryID{Deployment: "D1", Service: "web", Step: step}, Share: share, New: []api.ProcessID{process(fresh)}}
		return r
	}
	first, second := newRig(t), newRig(t)
	browser := &http.Transport{}
	defer browser.CloseIdleConnections()
	var clients []*http.Cookie
	ask := func(g *rig, c *http.Cookie) (int, *http.Cookie) {
		t.Helper()
		r, err := http.NewRequest("GET", "http://"+g.router.HTTPAddr()+"/", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Host = "app.test"
		if c != nil {
			r.AddCookie(c)
		}
		resp, err := browser.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		for _, set := range resp.Cookies() {
			if set.Name == routes.CanaryCookie {
				c = set
			}
		}
		return resp.StatusCode, c
	}
	var before []int
	for step, share := range []int{0, 20, 50} {
		first.apply(divided(step, share))
		second.apply(divided(step, share))
		bad, back := 0, 0
		for i := range 400 {
			if step == 0 {
				clients, before = append(clients, nil), append(before, 0)
			}
			status, cookie := ask(first, clients[i])
			clients[i] = cookie
			if again, _ := ask(second, cookie); again != status {
				t.Fatalf("%d %%: client %d gets status %d, and then %d", share, i, status, again)
			}
			if status == 500 {
				bad++
			}
			if status == 200 && before[i] == 500 {
				back++
			}
			before[i] = status
		}
		if want := 4 * share; bad < want-4*10 || bad > want+4*10 || share == 0 && bad > 0 {
			t.Errorf("%d %%: %d of 400 clients have the new release", share, bad)
		}
		if share == 50 && back == 0 {
			t.Error("the second step did not draw anew")
		}
		eventually(t, "counts", func() (bool, string) {
			c := first.router.Status().Canaries
			ok := len(c) == 1 && c[0].New.Requests == uint64(bad) && c[0].New.Errors == uint64(bad) && c[0].Old.Requests == uint64(400-bad) && c[0].Old.Errors == 0
			return ok, fmt.Sprintf("%d %%: counted %+v, want %d errors", share, c, bad)
		})
	}
	// If all copies of one release refuse, the other one answers.
	gone := routeTo(old, refusing(t))
	gone.Canary = divided(3, 100).Canary
	gone.Canary.New = []api.ProcessID{gone.Targets[1].Process}
	first.apply(gone)
	if status, _ := ask(first, clients[0]); status != 200 {
		t.Errorf("no copy of the new release answers: status %d", status)
	}
	first.apply(route)
	if counts := first.router.Status().Canaries; len(counts) != 0 {
		t.Errorf("after the canary: %+v", counts)
	}
}
