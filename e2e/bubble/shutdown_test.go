package bubble

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// TestNothingStartsOnAMachineThatShutsDown: the copies with data stop once, and start again after the reboot.
func TestNothingStartsOnAMachineThatShutsDown(t *testing.T) {
	for name, change := range map[string]*client.NodeChange{
		"in service": nil, "cordoned": {Cordoned: new(true)}, "drained before": {Draining: new(true)},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, []string{"n1"}, func(r *rack) {
				succeeded(r, r.deploy("shop", manifest(1, "")))
				if change != nil {
					r.must(r.UpdateNode(r.ctx, "n1", *change))
				}
				wait(time.Second)
				m, began := r.machines["n1"], time.Now()
				m.agent.ShutDown(r.ctx)
				if took := time.Since(began); took > 5*time.Second {
					t.Errorf("the shutdown took %s", took)
				}
				r.must(nil, r.Events(r.ctx, client.EventQuery{Past: true}, func(e api.Event) error {
					if e.Type == "process.assigned" && !e.At.Before(began) {
						t.Errorf("%s was placed during the shutdown: %s", e.Object, e.Message)
					}
					return nil
				}))
				m.powerCycle(10 * time.Second)
				r.await("database and uploads", 15*time.Second, func() bool {
					return r.newest("shop", "resource-usual").Status == "running" && r.newest("shop", "uploads").Status == "running"
				})
			})
		})
	}
}
