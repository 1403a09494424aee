package cluster

import (
	"slices"
	"testing"
	"time"

	"slipway/api/client"
	"slipway/e2e/need"
	"slipway/internal/lease"
)

// TestASingletonOutlastsAStopOfTheOnlyServer stops the server with SIGTERM, for longer than a usual lease.
func TestASingletonOutlastsAStopOfTheOnlyServer(t *testing.T) {
	need.Long(t)
	r := start(t, "", 1, 2)
	r.Must("deploy", r.Source("shop", `services:
  one: {build: ., port: 8000, health: /check, internal: true, singleton: true, scale: {count: 1, cpu: 50, memory: 32}}
`), "-a", "shop")
	list, err := r.Processes(t.Context(), client.ProcessFilter{App: "shop"})
	r.must(err)
	one, holder := list[0], r.Nodes()[0]
	if holder.Name() != one.Node {
		holder = r.Nodes()[1]
	}
	before := r.pidWith(holder, "testapp", one.ID)

	r.Servers()[0].Stop()
	time.Sleep(lease.Wait) // a usual lease would have ended by now
	r.must(r.Servers()[0].Start())
	time.Sleep(3 * lease.RenewEvery) // the new leader has time to replace it, which it must not do
	if now := r.pidWith(holder, "testapp", one.ID); len(before) != 1 || !slices.Equal(now, before) {
		t.Errorf("the singleton had the pids %v, and has %v", before, now)
	}
}
