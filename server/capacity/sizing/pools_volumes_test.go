package sizing

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// moveVolumes stands in for the leader's moves. Those to a node with the label broken fail.
func moveVolumes(v *state.View, _ state.Changes, _ steps.Input) (cmds []state.Command, wake time.Time) {
	for r := range v.BusyVolumes() {
		if !r.Moving() {
			continue
		}
		end := state.EndMove{App: r.App, Volume: r.ID, Generation: r.Move.Into.Number}
		switch n, _ := v.Node(r.Move.Into.Node); {
		case n.Labels["broken"] != "":
			end.Failure = "its disk is full"
			cmds = append(cmds, end)
		case r.Move.Status == api.MoveRequested:
			cmds = append(cmds, state.StartMove{App: r.App, Volume: r.ID, Generation: end.Generation})
		case r.Move.Status == api.MoveCopying:
			cmds = append(cmds, state.PauseMove{App: r.App, Volume: r.ID, Generation: end.Generation})
		case len(v.UsersOf(r)) == 0:
			cmds = append(cmds, end)
		}
	}
	return cmds, wake
}

// TestAPoolShrinksWithItsData: a machine with a volume is given back after its data have moved, and kept if they cannot.
func TestAPoolShrinksWithItsData(t *testing.T) {
	for broken, machines := range map[string]int{"": 0, "yes": 1} {
		g := grow(t, 1)
		g.cloud.honest = true
		g.play("cordon n1")
		g.play("release two web=1 mem=1000 volume")
		g.play("scale web=3")
		g.pass(10 * time.Minute)
		g.play("promote two")
		g.play("scale web=1")
		g.pass(10 * time.Minute)
		if all := g.State.View().Volumes("shop"); len(all) != 1 || all[0].Current.Node == "n1" {
			t.Fatalf("the volume is not on a machine of the pool: %+v", all)
		}
		if err := g.Apply(state.UpdateNode{Node: "n1", Cordoned: new(false), Label: map[string]string{"broken": broken}}); err != nil {
			t.Fatal(err)
		}
		g.pass(2 * time.Hour)
		v := g.State.View()
		r := v.Volumes("shop")[0]
		n, ok := v.Node(r.Current.Node)
		if err := g.check(machines); err != nil || !ok || n.Draining || r.Move == nil || len(v.UsersOf(r)) != 1 {
			t.Errorf("broken %q: %v; next: %s; %+v, %+v", broken, err, g.next, r, r.Move)
		}
	}
}

// withShipper returns a pool with one machine that it no longer needs. Each node has a volume of the service shipper.
func withShipper(t *testing.T) (*growing, *api.VolumeRecord) {
	g := grow(t, 1)
	g.cloud.honest = true
	g.play("cordon n1")
	g.play("release two shipper=1 agent volume backups")
	g.play("scale web=3")
	g.pass(10 * time.Minute)
	g.play("uncordon n1")
	g.play("promote two")
	g.pass(2 * time.Minute)
	for _, r := range g.State.View().Volumes("shop") {
		if r.PerNode && r.Current.Node != "n1" {
			return g, r
		}
	}
	t.Fatalf("no machine of the pool has a volume: %+v", g.State.View().Volumes("shop"))
	return nil, nil
}

// endBackup waits for the backup of a record, and gives it a result.
func (g *growing) endBackup(r *api.VolumeRecord, status api.BackupStatus, message string) {
	g.t.Helper()
	g.pass(30 * time.Minute)
	now, _ := g.State.View().Volume(r.App, r.ID)
	if now == nil || now.BackingUp() == nil {
		g.t.Fatalf("no backup has begun: %+v; next: %s", now, g.next)
	}
	b := *now.BackingUp()
	b.Status, b.Message, b.Ended = status, message, g.Now()
	if err := g.Apply(state.EndVolumeBackup{App: r.App, Volume: r.ID, Backup: b}); err != nil {
		g.t.Fatal(err)
	}
}

// expect checks after a while whether the machine of a record is still there, and what the pool says.
func (g *growing) expect(r *api.VolumeRecord, stays bool, next string) {
	g.t.Helper()
	g.pass(30 * time.Minute)
	if _, there := g.State.View().Node(r.Current.Node); there != stays || !strings.Contains(g.next, next) {
		g.t.Fatalf("the machine is there: %t; next: %s", there, g.next)
	}
}

func TestPerNodeVolumesGoAfterALastBackup(t *testing.T) {
	g, r := withShipper(t)
	g.expect(r, true, "after the last backup of shipper of app shop")
	if users := g.State.View().UsersOf(r); len(users) > 0 {
		t.Errorf("the last backup is made while %+v still writes", users[0])
	}
	g.endBackup(r, api.BackupProved, "")
	g.expect(r, false, "")
	if now, ok := g.State.View().Volume(r.App, r.ID); !ok || len(now.Backups) != 1 || now.Current.Node != "" {
		t.Errorf("the record for the next node is %+v", now)
	}
}

func TestAFailedLastBackupKeepsTheMachineUntilOneSucceeds(t *testing.T) {
	g, r := withShipper(t)
	g.endBackup(r, api.BackupFailed, "the disk is full")
	g.expect(r, true, "the disk is full; to try again: slipway backups create shipper -a shop")
	if users := g.State.View().UsersOf(r); len(users) != 1 {
		t.Errorf("the machine that stays has %d copies", len(users))
	}
	if err := g.Apply(state.BeginVolumeBackup{App: r.App, Volume: r.ID, Backup: "KAGAIN"}); err != nil {
		t.Fatal(err)
	}
	now, _ := g.State.View().Volume(r.App, r.ID)
	again := *now.BackingUp()
	again.Status = api.BackupProved
	if err := g.Apply(state.EndVolumeBackup{App: r.App, Volume: r.ID, Backup: again}); err != nil {
		t.Fatal(err)
	}
	g.endBackup(r, api.BackupProved, "") // the copy has written since, so there is another one
	g.expect(r, false, "")
}
