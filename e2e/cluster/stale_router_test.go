package cluster

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// fetch returns the status and the body that the router of a node answers with, or the error.
func fetch(node *rig.Part, host, path string) string {
	c := rig.HTTP(node.Host.Addr().String())
	defer c.CloseIdleConnections()
	resp, err := c.Get("https://" + host + "." + rig.Domain + path)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	return fmt.Sprint(resp.StatusCode, " ", string(body))
}

func (r *rack) awaitHealth(node *rig.Part, want string) {
	r.T.Helper()
	r.Await("health "+want+" on "+node.Name(), time.Minute, func() (string, bool) {
		got := fetch(node, "node", "/slipway/health")
		return got, strings.HasPrefix(got, want)
	})
}

// TestRoutersDecideForThemselves: a router without an agent serves no wrong app and fails its health check. Without
// servers, routers avoid a node that has lost its power, and that node's router serves again after its reboot.
func TestRoutersDecideForThemselves(t *testing.T) {
	need.Long(t)
	need.Rack(t)
	r := start(t, "", 1, 3)
	apps := []string{"shop", "blog"}
	for _, app := range apps {
		r.Must("deploy", r.Source(app, `services:
  web:
    build: .
    port: 8000
    health: {path: /check, interval: 1}
    scale: {count: 3, cpu: 50, memory: 32}
    termination: {grace: 1}
    environment: [VERSION=this-is-`+app+"]\n"), "-a", app)
	}
	first, last := r.Nodes()[0], r.Nodes()[2]
	visit := func(when string, node *rig.Part) (slowest time.Duration) {
		for i := range 12 {
			began := time.Now()
			if got := fetch(node, apps[i%2], "/"); !strings.Contains(got, "this-is-"+apps[i%2]) {
				t.Fatalf("%s: %s answers a request for %s with %s", when, node.Name(), apps[i%2], got)
			}
			slowest = max(slowest, time.Since(began))
		}
		return slowest
	}
	visit("at first", first)

	r.Servers()[0].Kill()
	r.must(last.PowerOff())
	off := time.Now()
	for time.Since(off) < 5*time.Second {
		if took := visit("after a power loss", first); took > 5*time.Second {
			t.Errorf("a request has waited %s for the dead node", took)
		} else if took > time.Second {
			t.Logf("a request took %s, until %s after the power loss", took, time.Since(off))
		}
		time.Sleep(50 * time.Millisecond) // the pace of the visitors
	}
	if took := visit("five seconds later", first); took >= 2*time.Second {
		t.Errorf("a request still goes to the dead node, and takes %s", took)
	}
	r.awaitHealth(first, "200")
	r.must(last.PowerOn())
	r.awaitHealth(last, "200")
	visit("after a reboot without servers", last)
	r.must(r.Servers()[0].Start())
	r.Settle()

	first.Kill()
	for _, node := range r.Nodes()[1:] {
		r.must(node.PowerOff())
		r.must(node.PowerOn())
		r.awaitHealth(node, "200")
	}
	for _, app := range []string{"blog", "shop"} {
		r.Must("restart", "-a", app)
	}
	for i := range 24 {
		if got := fetch(first, apps[i%2], "/"); !strings.Contains(got, "this-is-"+apps[i%2]) && !strings.HasPrefix(got, "503") {
			t.Errorf("the router with an old table answers a request for %s with %s", apps[i%2], got)
		}
	}
	r.awaitHealth(first, "503")
	r.awaitHealth(last, "200")
	r.must(first.Start())
	r.awaitHealth(first, "200")
}
