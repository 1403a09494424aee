package ingress

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// TestWhichFailingCopiesKeepTheirTraffic: each word is the check of one copy, named a, b, c and so on. "new" has never
// passed, "elsewhere" passes on another node, and "other" passes with another release.
func TestWhichFailingCopiesKeepTheirTraffic(t *testing.T) {
	probes := map[string]*api.ProbeResult{
		"busy": {Took: 4 * time.Second}, "new": {Took: 4 * time.Second}, "closed": {}, "500": {Status: 500}, "503": {Status: 503},
	}
	for checks, want := range map[string]string{
		"busy": "a", "busy busy": "ab", "busy busy ok": "abc", "busy ok": "b", "500 ok ok": "bc", "500 500 ok ok": "cd",
		"500": "a", "500 500 ok": "abc", "503": "", "503 503": "ab", "503 busy busy": "bc",
		"closed": "", "closed closed ok": "c", "new new": "", "busy new": "a", "busy new new ok": "d",
		"busy busy elsewhere": "c", "500 500 other": "c", "busy busy other": "c",
	} {
		w := newRack(t, web())
		w.Must(state.RegisterNode{Node: api.Node{ID: "n2", Name: "n2", Capacity: api.Amount{CPU: 4000, Memory: api.GiB}}})
		w.Must(state.CreateRelease{Release: api.Release{ID: "R2", App: "shop", Services: []api.ServiceSpec{web()}}})
		for i, check := range strings.Fields(checks) {
			p := api.Process{ID: api.ProcessID(rune('a' + i)), App: "shop", Service: "web", Kind: api.KindService, Release: "R1", Slot: i + 1}
			node := api.NodeID("n1")
			o := api.ProcessStatus{State: api.StateRunning, Health: api.HealthHealthy, Addr: "10.0.0.1", Probe: probes[check]}
			switch {
			case check == "elsewhere":
				node = "n2"
			case check == "other":
				p.Release = "R2"
			case o.Probe != nil:
				o.Health = api.HealthUnhealthy
			}
			w.Must(state.CreateProcess{Process: p})
			w.Must(state.ApplyPlan{Assign: []api.Assign{{Process: p.ID, Node: node}}})
			if check != "new" {
				w.Must(state.SetReady{Ready: []api.ProcessID{p.ID}})
			}
			w.Must(state.Reporting(node, map[api.ProcessID]api.ProcessStatus{p.ID: o}))
		}
		w.step()
		w.ack("n1")
		w.step()
		got := ""
		for _, target := range w.View().Routes("shop")[0].Targets {
			got += string(target.Process)
			if p := w.get(target.Process); p.Ready != (p.Observed.Probe == nil) {
				t.Errorf("%s: %s is ready: %t", checks, p.ID, p.Ready)
			}
		}
		if got != want {
			t.Errorf("%s: the route has %q, want %q", checks, got, want)
		}
	}
}
