package sim

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// TestOneCopyHasItsVolumeAlone: through deployments, a failure, a restart and a stop by a user, the old copy ends before
// the next one is placed (checkAlone), and the service always comes back.
func TestOneCopyHasItsVolumeAlone(t *testing.T) {
	w := NewWorld(7, 3)
	key := api.ServiceKey{App: "shop", Service: "files"}
	first(t, w, withVolume())
	slow, broken := good, good
	slow.ExitDelay, broken.NeverHealthy, broken.Crash = 5*time.Second, true, time.Second
	d := w.Await(w.Promote("shop", w.Release("shop", slow, withVolume())), 15*time.Minute)
	check(t, w, d, api.DeploySucceeded)
	check(t, w, w.Await(w.Promote("shop", w.Release("shop", broken, withVolume())), 15*time.Minute), api.DeployFailed)
	converge(t, w, time.Minute)

	only := func() (id api.ProcessID) {
		for p := range w.State.View().LiveOf(key) {
			id = p.ID
		}
		return id
	}
	for _, replace := range []func() state.Command{
		func() state.Command { return state.RestartService{Key: key} },
		func() state.Command { return state.StopProcess{Process: only(), Reason: "stopped by ann"} },
	} {
		before := only()
		w.Apply("ann", replace())
		w.Run(time.Minute)
		converge(t, w, time.Minute)
		if check(t, w, d, api.DeploySucceeded); only() == before {
			t.Fatalf("%s was not replaced\n%s", before, w.Trace())
		}
	}
}

// TestADrainMovesTheVolumes: each node is drained in turn, and its data and copies arrive on the others (checkData).
func TestADrainMovesTheVolumes(t *testing.T) {
	for _, spec := range []api.ServiceSpec{withVolume(), stateful(2)} {
		w := NewWorld(7, 3)
		first(t, w, spec)
		clear(w.minimum)
		for _, n := range w.nodes {
			w.Apply("ann", state.UpdateNode{Node: n.id, Draining: new(true)})
			w.Run(2 * time.Minute)
			if converge(t, w, time.Minute); len(w.State.View().VolumesOn(n.id)) > 0 || len(w.broken) > 0 {
				t.Fatalf("%s still has data of %s: %q\n%s", n.id, spec.Name, w.broken, w.Trace())
			}
			w.Apply("ann", state.UpdateNode{Node: n.id, Draining: new(false)})
		}
	}
}
