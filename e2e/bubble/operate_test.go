package bubble

import (
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// running returns the number of running containers on a machine.
func (m *machine) running() (n int) {
	list, err := m.engine.List(m.rack.ctx)
	if err != nil {
		m.rack.t.Fatal(err)
	}
	for _, c := range list {
		if c.State == "running" {
			n++
		}
	}
	return n
}

// TestARemovedNodeEndsWhatItRuns: a node that was silent and was removed stops its processes when it comes back,
// because other nodes have replaced them. It cannot join again.
func TestARemovedNodeEndsWhatItRuns(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		succeeded(r, r.deploy("shop", bare(4, "")))
		m := r.machines["n1"]
		m.stop() // only the agent; the containers keep running
		if m.running() == 0 {
			t.Fatalf("nothing runs on n1:\n%s", r.picture())
		}
		if err := r.RemoveNode(r.ctx, "n1"); api.CodeOf(err) != api.CodeConflict {
			t.Errorf("a node that runs something was removed: %v", err)
		}
		r.await("n1 is down", 5*time.Minute, func() bool {
			n, err := r.Node(r.ctx, "n1")
			return err == nil && n.Node.Status == api.NodeDown
		})
		if err := r.RemoveNode(client.WithReason(r.ctx, "it burned"), "n1"); err != nil {
			t.Fatal(err)
		}
		m.startAgent()
		r.await("what ran on n1 has ended", time.Minute, func() bool { return m.running() == 0 })
		time.Sleep(time.Minute) // virtual time
		if _, err := r.Node(r.ctx, "n1"); api.CodeOf(err) != api.CodeNotFound {
			t.Errorf("n1 is let in again: %v", err)
		}
		ready := 0
		for _, p := range r.processes("shop") {
			if p.Node == "n2" && p.Ready {
				ready++
			}
		}
		if ready != 4 || r.machines["n2"].running() != 4 {
			t.Errorf("%d copies are ready, %d run:\n%s", ready, r.machines["n2"].running(), r.picture())
		}
		var told []string
		err := r.Events(r.ctx, client.EventQuery{Last: 1000, Past: true}, func(e api.Event) error {
			if strings.HasPrefix(e.Type, "node.") && e.Object == "n1" {
				told = append(told, e.Type+" by "+e.Actor+": "+e.Reason)
			}
			return nil
		})
		if want := []string{"node.joined by node/n1: ", "node.unreachable by rack: ", "node.down by rack: ", "node.removed by admin: it burned"}; err != nil || !slices.Equal(told, want) {
			t.Errorf("the record of n1: %q, want %q: %v", told, want, err)
		}
	})
}

// TestADrainedNodeCanGo: a drain moves the copies to other nodes, and all copies stay ready. Then the node runs
// nothing. It can be removed while its agent is connected, and the agent cannot register again.
func TestADrainedNodeCanGo(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		succeeded(r, r.deploy("shop", strings.Replace(manifest(4, ""), "minimum: 50", "minimum: 100", 1)))
		plan, err := r.PlanDrain(r.ctx, "n1")
		if err != nil || len(plan.Moves) == 0 {
			t.Fatalf("the plan is %+v: %v", plan, err)
		}
		for _, move := range plan.Moves {
			if move.To != "n2" || move.Downtime || move.Wait != "" {
				t.Errorf("the plan says %+v", move)
			}
		}
		if _, err := r.UpdateNode(r.ctx, "n1", client.NodeChange{Draining: new(true)}); err != nil {
			t.Fatal(err)
		}
		least := 4
		r.await("n1 is empty", 5*time.Minute, func() bool {
			ready := 0
			for _, p := range r.processes("shop") {
				if p.Ready {
					ready++
				}
			}
			least = min(least, ready)
			n, err := r.Node(r.ctx, "n1")
			return err == nil && len(n.Processes) == 0
		})
		if least < 4 {
			t.Errorf("%d of 4 copies were ready in between", least)
		}
		if err := r.RemoveNode(r.ctx, "n1"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // virtual time: the session ends, and the agent tries to connect again
		if nodes, err := r.Nodes(r.ctx); err != nil || len(nodes) != 1 || r.machines["n1"].running() != 0 {
			t.Errorf("%d nodes, %d containers on n1: %v", len(nodes), r.machines["n1"].running(), err)
		}
	})
}
