package bubble

import (
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// TestADrainEndsOnARackThatIsShortOfRoom: one of the node's two copies finds a place, and the other one gives way.
func TestADrainEndsOnARackThatIsShortOfRoom(t *testing.T) {
	const full = "services:\n  web: {image: app, port: 3000, scale: {count: 3, memory: 3000}"
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		succeeded(r, r.deploy("shop", full+"}\n"))
		crowded := string(r.readyCopies("shop")[1])
		r.within(time.Minute, "the drain", func() { r.types("slipway nodes drain --yes --timeout 2m "+crowded, "is drained") })
		if nodes := r.readyCopies("shop"); len(nodes) != 2 || slices.Contains(nodes, api.NodeID(crowded)) {
			t.Errorf("the copies run on %v", nodes)
		}

		r.types("slipway nodes uncordon " + crowded)
		succeeded(r, r.deploy("shop", full+", deployment: {minimum: 100}}\n"))
		r.types("slipway nodes drain --yes --no-wait " + crowded)
		wait(time.Minute)
		if out, _ := r.tries("slipway status"); !strings.Contains(out, "the drain of node "+crowded+" is blocked by web") {
			t.Errorf("status does not mention the drain:\n%s", out)
		}
	})
}

// TestADeadlineSparesLaterWork, which is only on the node because its data is.
func TestADeadlineSparesLaterWork(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", `environment: [VERSION=one]
services:
  web: {image: app, port: 3000, volumes: [/data], hooks: {before-promote: [exit, '0']}}
`))
		forgotten, err := r.Run(r.ctx, "shop", client.Run{Service: "web", Command: []string{"work"}})
		r.must(nil, err)
		r.types("slipway nodes drain n1 --yes --no-wait --deadline 2s")
		wait(time.Minute)
		if p, _ := r.Process(r.ctx, "shop", forgotten.ID); p.Status != "stopped" {
			t.Errorf("the one-off from before the deadline is %s", p.Status)
		}
		r.types("slipway run web -a shop -- exit 0")
		succeeded(r, r.set("shop", map[string]string{"VERSION": "two"}))
	})
}

// TestADrainThatWaitsForAOneOffHoldsNothing: the app keeps deploying, and the data moves when the one-off has ended.
func TestADrainThatWaitsForAOneOffHoldsNothing(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		r.onFirstNode(`environment: [VERSION=one]
resources:
  db: {type: postgres}
services:
  web: {image: app, port: 3000, resources: [db], hooks: {before-promote: [exit, '0']}}
`)
		forgotten, err := r.Run(r.ctx, "shop", client.Run{Service: "web", Command: []string{"work"}})
		r.must(nil, err)
		r.types("slipway nodes drain n1 --yes --no-wait")
		wait(3 * time.Minute)
		r.types("slipway nodes info n1", "one-off "+string(forgotten.ID)+" uses the data")
		r.within(time.Minute, "a deployment", func() { succeeded(r, r.set("shop", map[string]string{"VERSION": "two"})) })
		r.types("slipway ps stop -a shop " + string(forgotten.ID))
		r.awaitMove(api.MoveDone)
	})
}

// TestASingletonSaysWhichLeaseItWaitsFor, and until when.
func TestASingletonSaysWhichLeaseItWaitsFor(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		succeeded(r, r.deploy("shop", withLeases))
		one := r.newest("shop", "one")
		r.stopServerOnPurpose()
		r.machines[one.Node].powerOff()
		r.startServer()
		wait(2 * time.Minute)
		r.types("slipway why one -a shop", "may still run on node "+one.Node, "lease was extended", "ends by 2000-01-01 00:1")
	})
}
