package bubble

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// slowApp returns the manifest of an app whose copies take 8 seconds to start.
func slowApp(copies int, extra string) string {
	return strings.Replace(bare(copies, extra), "BOOT=", "BOOT=8s", 1)
}

// logShipper runs on every node.
const logShipper = "services:\n  ship: {image: app, agent: true}\n"

// deployOnN1 deploys an app while n2 is cordoned.
func (r *rack) deployOnN1(app api.AppName, manifest string) {
	r.t.Helper()
	r.types("slipway nodes cordon n2")
	succeeded(r, r.deploy(app, manifest))
	r.types("slipway nodes uncordon n2")
}

// readyCopies returns the nodes of the ready copies of an app.
func (r *rack) readyCopies(app api.AppName) (nodes []api.NodeID) {
	all, err := r.Processes(r.ctx, client.ProcessFilter{App: app})
	r.must(nil, err)
	for _, p := range all {
		if p.Kind == api.KindService && p.Ready {
			nodes = append(nodes, api.NodeID(p.Node))
		}
	}
	slices.Sort(nodes)
	return nodes
}

// TestADrainDuringDeployments: the serving copies move, and the service that runs on every node outlasts them.
func TestADrainDuringDeployments(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		succeeded(r, r.deploy("logs", logShipper))
		r.deployOnN1("deaf", slowApp(1, ""))
		r.deployOnN1("hooked", slowApp(1, ""))
		hooked := r.build("hooked", slowApp(1, "    hooks: {before-promote: [write, 5m]}\n"), api.BuildOptions{})
		r.types("slipway nodes cordon n1") // so that the hook runs on n2
		r.must(r.Promote(r.ctx, "hooked", string(hooked)))
		deaf := r.build("deaf", strings.Replace(slowApp(1, ""), "BOOT=8s", "BOOT=9999s", 1), api.BuildOptions{})
		r.must(r.Promote(r.ctx, "deaf", string(deaf)))
		wait(2 * time.Second)

		r.types("slipway nodes drain n1 --yes --no-wait")
		wait(2 * time.Second)
		r.types("slipway nodes info n1", "Drain waits for", "on node n2 is not ready yet", "it runs on every node")
		r.await("n1 is empty", 20*time.Second, func() bool {
			for _, app := range []api.AppName{"deaf", "hooked"} {
				if len(r.readyCopies(app)) == 0 {
					t.Fatalf("%s has no ready copy", app)
				}
				onN1 := slices.ContainsFunc(r.processes(app), func(p api.ProcessInfo) bool { return p.Node == "n1" })
				if onN1 && len(r.readyCopies("logs")) < 2 {
					t.Fatalf("the log shipper has stopped before %s", app)
				}
			}
			n, err := r.Node(r.ctx, "n1")
			return err == nil && len(n.Processes) == 0
		})
		if nodes := r.readyCopies("logs"); !slices.Equal(nodes, []api.NodeID{"n2"}) {
			t.Errorf("the log shipper runs on %v", nodes)
		}
	})
}

// TestADrainNamesItsVictims: it evicts only with consent, and then does what it has announced.
func TestADrainNamesItsVictims(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		const large = "services:\n  web: {image: app, port: 3000, priority: %d, scale: {count: 1, memory: 5000}}\n"
		r.deployOnN1("shop", fmt.Sprintf(large, 80))
		succeeded(r, r.deploy("blog", fmt.Sprintf(large, 20)))
		_, err := r.tries("slipway nodes drain n1 --yes")
		for _, text := range []string{"blog/web", "down until a node has room", "--allow-downtime"} {
			r.refused(err, text)
		}
		if n, _ := r.Node(r.ctx, "n1"); n.Node.Draining {
			t.Fatal("the refused drain has begun")
		}
		r.types("slipway nodes drain n1 --yes --allow-downtime", "Eviction: blog/web", "is drained")
		if shop, blog := r.readyCopies("shop"), r.readyCopies("blog"); len(shop) != 1 || len(blog) != 0 {
			t.Errorf("shop runs on %v, and blog on %v", shop, blog)
		}
		r.types("slipway why web -a blog", "makes room for shop/web", "(cause: eviction)")
	})
}

// TestTheDeadlineOfADrain: it needs no CLI, spares what has data, and ends with the drain.
func TestTheDeadlineOfADrain(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("logs", logShipper))
		succeeded(r, r.deploy("shop", manifest(1, "")))
		_, err := r.tries("slipway nodes drain n1 --yes --deadline=-5s")
		r.refused(err, "the deadline must be")
		_, err = r.UpdateNode(r.ctx, "n1", client.NodeChange{Cordoned: new(true), Deadline: new(time.Minute)})
		r.refused(err, "only a drain")

		r.types("slipway nodes drain n1 --yes --no-wait --deadline 20m", "will be stopped")
		r.types("slipway nodes drain n1 --yes --no-wait")
		r.machines["n1"].powerCycle(0) // nor does a registration lose it
		wait(time.Minute)              // until the node reports, its old copies still count as ready
		r.types("slipway nodes info n1", "Drain deadline")
		r.types("slipway nodes uncordon n1")
		r.await("all copies", time.Minute, func() bool { return len(r.readyCopies("shop"))+len(r.readyCopies("logs")) == 4 })
		r.types("slipway nodes drain n1 --yes --no-wait")
		wait(30 * time.Minute)
		if ready := len(r.readyCopies("shop")); ready != 3 {
			t.Fatalf("%d copies are left of 3, although the deadline was cancelled", ready)
		}

		r.types("slipway nodes drain n1 --yes --no-wait --deadline 20m")
		wait(19 * time.Minute)
		if ready := len(r.readyCopies("shop")); ready != 3 {
			t.Fatalf("%d copies are left of 3 before the deadline", ready)
		}
		wait(2 * time.Minute)
		if shop, logs := len(r.readyCopies("shop")), len(r.readyCopies("logs")); shop != 2 || logs != 1 {
			t.Errorf("shop has %d copies and logs %d; want the two with data, and their log shipper", shop, logs)
		}
		r.types("slipway nodes drain n1 --yes", "except for what cannot move")
	})
}

// TestADrainWaitsForItsDeadline: the command does not give up on a copy without room, and sees the node become empty.
func TestADrainWaitsForItsDeadline(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("logs", logShipper))
		succeeded(r, r.deploy("shop", slowApp(1, "")))
		r.types("slipway nodes drain n1 --yes --deadline 2m", "Waiting: shop/web", "to remove it")
		if n, _ := r.Node(r.ctx, "n1"); len(n.Processes) > 0 {
			t.Errorf("the node still runs %+v", n.Processes)
		}
	})
}

// TestAServiceOnEveryNodeReturnsAfterADrain: while its only node is drained, the service wants no copy at all.
func TestAServiceOnEveryNodeReturnsAfterADrain(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("logs", logShipper))
		r.types("slipway nodes drain n1 --yes")
		wait(10 * time.Second)
		r.types("slipway nodes uncordon n1")
		r.await("the log shipper", 10*time.Second, func() bool { return len(r.readyCopies("logs")) == 1 })
	})
}

// TestSpreadingOnRequest: it does not wait for a calm rack, and starts each successor first.
func TestSpreadingOnRequest(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		r.deployOnN1("shop", slowApp(4, ""))
		done := make(chan struct{})
		go func() {
			defer close(done)
			for range 300 {
				if ready := r.readyCopies("shop"); len(ready) < 4 {
					t.Errorf("only %v are ready", ready)
				}
				wait(100 * time.Millisecond)
			}
		}()
		r.types("slipway nodes spread", "2 moved")
		<-done
		if nodes := r.readyCopies("shop"); !slices.Equal(nodes, []api.NodeID{"n1", "n1", "n2", "n2"}) {
			t.Errorf("the copies run on %v", nodes)
		}
		r.types("slipway nodes spread", "0 moved")
	})
}

// TestAStoppedOneOffHasNotSucceeded: its program exits with 0 when it gets its stop signal.
func TestAStoppedOneOffHasNotSucceeded(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", slowApp(1, "")))
		time.AfterFunc(10*time.Second, func() {
			if _, err := r.UpdateNode(r.ctx, "n1", client.NodeChange{Draining: new(true), Deadline: new(time.Second)}); err != nil {
				t.Error(err)
			}
		})
		_, err := r.tries("slipway run web -a shop -- work")
		r.refused(err, "was stopped before its end: the drain of node n1")
	})
}
