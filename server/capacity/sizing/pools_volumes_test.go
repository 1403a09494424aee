package sizing

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// moveVolumes stands in for the leader's moves. Those to a node with the label broken fail.
func moveVolumes(v *state.View, _ state.Changes, _ steps.Input) (cmds []state.Command, wake time.Time) {
	for r := range v.BusyVolumes() {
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
