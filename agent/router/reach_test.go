package router

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"slipway/agent/router/peers"
	"slipway/api"
)

// stand gives the target at an address a standing, as the monitor would. All others are reached.
func (g *rig) stand(addr string, s peers.Standing) {
	table := g.router.table.Load()
	table.Mark(func(id api.ProcessID, _ netip.Addr) peers.Standing {
		if id == process(addr) {
			return s
		}
		return peers.Reached
	})
	table.Rescue()
}

func saying(t *testing.T, text string) string {
	return backend(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, text) })
}

func TestOnlyRequestsThatCanMoveLeaveAnUnreachedNode(t *testing.T) {
	for name, c := range map[string]struct {
		method        string
		alone, sticky bool
		want          string
	}{
		"safe":     {method: "GET", want: "near"},
		"not safe": {method: "PUT", want: "far"},
		"last":     {method: "GET", alone: true, want: "far"},
		"sticky":   {method: "GET", sticky: true, want: "far"},
	} {
		t.Run(name, func(t *testing.T) {
			arrived, healed := make(chan struct{}, sendsMax), make(chan struct{})
			far := backend(t, func(w http.ResponseWriter, _ *http.Request) {
				arrived <- struct{}{}
				<-healed
				io.WriteString(w, "far")
			})
			near := saying(t, "near")
			route := routeTo(far, near)
			if c.alone {
				route = routeTo(far)
			}
			route.Sticky = c.sticky
			g := newRig(t)
			g.apply(route)
			g.stand(near, peers.Unreached)
			go func() {
				<-arrived
				g.stand(far, peers.Unreached)
				close(healed)
			}()
			if resp, body := g.do(c.method, "/", nil); body != c.want || len(arrived) > 0 {
				t.Errorf("%s %q after %d repetitions, want %q", resp.Status, body, len(arrived), c.want)
			}
		})
	}
}

func TestARequestOutwaitsAShortCutOfItsLastCopy(t *testing.T) {
	for standing, want := range map[peers.Standing]int{peers.Unreached: 200, peers.Lost: 502, peers.Reached: 502} {
		closed := refusing(t)
		g, back := newRig(t), saying(t, "back")
		g.apply(routeTo(closed))
		g.stand(closed, standing)
		status := make(chan int, 1)
		go func() {
			resp, _ := g.do("POST", "/", nil)
			status <- resp.StatusCode
		}()
		eventually(t, "a retry or an answer", func() (bool, string) {
			return len(status) > 0 || g.router.counters.retries.Load() > 0, ""
		})
		g.apply(routeTo(back))
		if got := <-status; got != want {
			t.Errorf("standing %d: status %d, want %d", standing, got, want)
		}
	}
}

func TestASessionOutlastsACut(t *testing.T) {
	far, near := saying(t, "far"), saying(t, "near")
	route := routeTo(far, near)
	route.Sticky = true
	g := newRig(t)
	g.apply(route)
	g.stand(near, peers.Unreached)
	first, _ := g.get("/")
	for standing, want := range map[peers.Standing]string{peers.Unreached: "near 0", peers.Reached: "far 0", peers.Gone: "near 1"} {
		g.stand(far, standing)
		resp, body := g.do("GET", "/", nil, func(r *http.Request) { r.AddCookie(first.Cookies()[0]) })
		if got := fmt.Sprint(body, " ", len(resp.Cookies())); got != want {
			t.Errorf("standing %d: the answer and its cookies are %q, want %q", standing, got, want)
		}
	}
}

// TestARouterBootsWithAnOldTable: another process has the address of its only target.
func TestARouterBootsWithAnOldTable(t *testing.T) {
	dir := t.TempDir()
	write := func(file string, value any) {
		doc, _ := json.Marshal(value)
		if err := os.WriteFile(file+".new", doc, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(file+".new", file); err != nil {
			t.Fatal(err)
		}
	}
	addr := saying(t, "hello")
	write(dir+"/table", api.RouteTable{Version: 3, Routes: []api.Route{routeTo(addr)}})
	write(peers.RackFile(dir), peers.Rack{Subnet: netip.MustParsePrefix("127.0.0.0/24")})
	write(peers.AddressesFile(dir), map[api.ProcessID]netip.Addr{"pother": hostOf(addr)})
	g := newRig(t, func(c *Config) { c.NodeDir, c.StateFile = dir, dir+"/table" })
	statuses := func() string {
		app, _ := g.get("/")
		health, _ := g.do("GET", HealthPath, nil, func(r *http.Request) { r.Host = "node.test" })
		return fmt.Sprint(app.StatusCode, health.StatusCode)
	}
	if got := statuses(); got != "503 503" {
		t.Errorf("the app and the health check answer %s", got)
	}
	write(peers.AddressesFile(dir), map[api.ProcessID]netip.Addr{process(addr): hostOf(addr)})
	eventually(t, "service by the right process", func() (bool, string) {
		got := statuses()
		return got == "200 200", got
	})
}

func TestTablesDoNotWaitForTheDisk(t *testing.T) {
	g := newRig(t, func(c *Config) { c.StateFile = filepath.Join(t.TempDir(), "table") })
	thaw := make(chan struct{})
	g.router.disk.Go("frozen", func() error { <-thaw; return nil })
	g.apply()
	g.apply(routeTo(saying(t, "hello")))
	successor := &Router{cfg: g.cfg}
	successor.cfg.Takeover = true
	if _, body := g.get("/"); body != "hello" || g.router.load().Version != 0 || successor.load().Version != 2 {
		t.Errorf("%q; the disk has table %d, and a successor gets %d", body, g.router.load().Version, successor.load().Version)
	}
	close(thaw)
	if err := g.router.disk.Flush(t.Context()); err != nil || g.router.load().Version != 2 {
		t.Errorf("the thawed disk has table %d, %v", g.router.load().Version, err)
	}
}
