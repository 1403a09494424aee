package bubble

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
)

// onFirstNode deploys the app shop on n1, and then lets n2 take processes.
func (r *rack) onFirstNode(manifest string) {
	r.t.Helper()
	r.await("the cordon of n2, once it has joined", time.Minute, func() bool {
		_, err := r.UpdateNode(r.ctx, "n2", client.NodeChange{Cordoned: new(true)})
		return err == nil
	})
	succeeded(r, r.deploy("shop", manifest))
	r.must(r.UpdateNode(r.ctx, "n2", client.NodeChange{Cordoned: new(false)}))
}

// awaitMove waits until the move of the only volume has a status.
func (r *rack) awaitMove(status api.MoveStatus) (v api.VolumeStatus) {
	r.t.Helper()
	r.await("a move that is "+string(status), 20*time.Minute, func() bool {
		v = r.volume()
		return v.Move != nil && v.Move.Status == status
	})
	return v
}

// slowStop makes the pause of a move long enough to look at: requests are in flight for five seconds.
func (r *rack) slowStop() {
	for _, m := range r.machines {
		m.router.mu.Lock()
		m.router.inFlight = 5 * time.Second
		m.router.mu.Unlock()
	}
}

// answers reports whether a router has a copy for a request, or holds it until there is one.
func (r *router) answers() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.table.Routes, func(one api.Route) bool { return one.Wakes || len(one.Targets) > 0 })
}

// TestADrainMovesDatabasesAndVolumes: the node is empty afterwards, no request is refused, and what was written last is
// there.
func TestADrainMovesDatabasesAndVolumes(t *testing.T) {
	need.Race(t)
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		r.onFirstNode("resources: {database: {type: postgres}}\n" + bare(1, volume))
		r.slowStop()
		all, err := r.VolumeRecords(r.ctx, "shop")
		r.must(nil, err)
		database, web := all[0], all[1]
		r.write(web, "early", "precious")
		says(t, r.RemoveNode(r.ctx, "n1"), "would be lost")
		r.must(r.UpdateNode(r.ctx, "n1", client.NodeChange{Draining: new(true)}))
		last := ""
		r.await("both on n2", 5*time.Minute, func() bool {
			if !r.machines["n2"].router.answers() {
				t.Fatalf("a request is refused:\n%s", r.picture())
			}
			if slices.ContainsFunc(r.machines["n1"].services(), func(service string) bool { return service == "web" }) {
				last = time.Now().String()
				r.write(web, "late", last)
			}
			d, w := r.record("shop", database.ID), r.record("shop", web.ID)
			return d.Ready && w.Ready && d.Current.NodeName == "n2" && w.Current.NodeName == "n2"
		})
		web = r.record("shop", web.ID)
		r.reads(web, "early", "precious", "late", last)
		if pause := web.Move.Resumed.Sub(web.Move.Stopped); pause < 5*time.Second || pause > 20*time.Second ||
			len(web.Older) != 1 || time.Until(web.Older[0].Until) < 23*time.Hour {
			t.Errorf("after the move: %+v, %+v", web.Move, web.Older)
		}
		r.must(nil, r.RemoveNode(r.ctx, "n1"))
	})
}

// services returns the services whose containers run on a machine.
func (m *machine) services() (services []string) {
	list, err := m.engine.List(m.rack.ctx)
	m.rack.must(nil, err)
	for _, c := range list {
		if c.Pid != 0 {
			services = append(services, c.Labels["slipway.service"])
		}
	}
	return services
}

// TestAnInterruptedMoveLeavesTheOldData: whoever is lost in whichever step of the move of a drain, the service runs on its
// old data again, nothing is left on the other node, and the next move works.
func TestAnInterruptedMoveLeavesTheOldData(t *testing.T) {
	faults := map[string]func(r *rack){
		"leader": func(r *rack) { r.stopServer(); r.startServer() },
		"source": func(r *rack) { r.machines["n1"].powerCycle(time.Second) },
		"target": func(r *rack) { r.machines["n2"].powerCycle(20 * time.Second) },
	}
	for _, status := range []api.MoveStatus{api.MoveCopying, api.MovePaused} {
		for name, fault := range faults {
			t.Run(name+" "+string(status), func(t *testing.T) {
				inBubble(t, []string{"n1", "n2"}, func(r *rack) { r.interruptMove(status, fault) })
			})
		}
	}
}

func (r *rack) interruptMove(status api.MoveStatus, fault func(*rack)) {
	r.onFirstNode(bare(1, volume))
	r.slowStop()
	r.write(r.volume(), "a", "precious")
	var oneOff api.ProcessInfo
	if status == api.MoveCopying { // the move waits for its end
		var err error
		oneOff, err = r.Run(r.ctx, "shop", client.Run{Service: "web", Command: []string{"sleep"}, Detach: true})
		r.must(nil, err)
		r.await("the one-off", time.Minute, func() bool { return len(r.machines["n1"].services()) == 2 })
	}
	r.must(r.UpdateNode(r.ctx, "n1", client.NodeChange{Draining: new(true)}))
	into := r.awaitMove(status).Move.Into
	time.Sleep(2 * time.Second) // virtual
	if copied := filepath.Join(r.machines["n2"].dir, "volumes", into.Directory, "web/data/a"); !exists(copied) ||
		r.volume().Move.Status != status {
		r.t.Fatalf("before the fault: %+v", r.volume().Move)
	}
	fault(r)
	r.awaitMove(api.MoveFailed)
	r.await("a copy on the old data", time.Minute, func() bool { v := r.volume(); return v.Ready && v.Current.Number == 1 })
	if oneOff.ID != "" {
		_ = r.StopProcess(r.ctx, "shop", oneOff.ID) // it may have ended with its node
	}
	r.awaitMove(api.MoveDone)
	r.readyOn(3)
	r.reads(r.volume(), "a", "precious")
	r.await("nothing but the new generation", time.Minute, func() bool {
		there, _ := os.ReadDir(filepath.Join(r.machines["n2"].dir, "volumes"))
		here, _ := os.ReadDir(filepath.Join(r.machines["n1"].dir, "volumes"))
		return len(there) == 1 && len(here) == 1 && len(r.volume().Older) == 1
	})
}

// TestAOneOffWaitsForTheMove: one that is asked for in the pause gets the new generation.
func TestAOneOffWaitsForTheMove(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		r.onFirstNode(bare(1, volume))
		r.slowStop()
		r.must(r.MoveVolume(r.ctx, "shop", r.volume().ID, "n2"))
		r.awaitMove(api.MovePaused)
		_, err := r.RevertVolume(r.ctx, "shop", r.volume().ID, 1)
		says(t, err, "is moving to node n2")
		r.must(r.Run(r.ctx, "shop", client.Run{Service: "web", Command: []string{"sleep"}, Detach: true}))
		r.readyOn(2)
		r.await("the one-off on n2", time.Minute, func() bool { return len(r.machines["n2"].services()) == 2 })
	})
}

// TestDataWithoutRoomStay: a move by hand is refused, and a drain says so and goes on when there is room.
func TestDataWithoutRoomStay(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		r.onFirstNode(bare(1, volume))
		id, before := r.volume().ID, r.processes("shop")[0].ID
		r.must(r.UpdateNode(r.ctx, "n2", client.NodeChange{Cordoned: new(true)}))
		for node, want := range map[string]string{"n1": "already", "n2": "takes no new processes", "n3": "not found"} {
			_, err := r.MoveVolume(r.ctx, "shop", id, node)
			says(t, err, want)
		}
		r.must(r.UpdateNode(r.ctx, "n1", client.NodeChange{Draining: new(true)}))
		time.Sleep(time.Minute) // virtual
		troubles, err := r.Troubles(r.ctx, "shop")
		if err != nil || len(troubles) != 1 || troubles[0].State != "stuck" || r.processes("shop")[0].ID != before {
			t.Errorf("troubles %+v, %v; processes %+v", troubles, err, r.processes("shop"))
		}
		r.must(r.UpdateNode(r.ctx, "n2", client.NodeChange{Cordoned: new(false)}))
		r.readyOn(2)
	})
}

func TestDataDoNotMoveToAFlappingNode(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		r.onFirstNode(bare(1, volume))
		for range 3 {
			r.machines["n2"].stop()
			wait(20 * time.Second)
			r.machines["n2"].startAgent()
			wait(5 * time.Second)
		}
		_, err := r.MoveVolume(r.ctx, "shop", r.volume().ID, "n2")
		says(t, err, "is sick")
		r.must(r.UpdateNode(r.ctx, "n1", client.NodeChange{Draining: new(true)}))
		wait(time.Minute)
		if v := r.volume(); v.Current.NodeName != "n1" {
			t.Errorf("the drain has moved the data to node %s", v.Current.NodeName)
		}
		wait(5 * time.Minute)
		r.readyOn(2)
	})
}
