package sim

import (
	"fmt"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/raftstore/state"
)

// TestDeploymentsNeverStopWhatTheyDoNotChange: a deployment never stops copies of a service that its release does not
// change. This also holds if it fails, is cancelled or superseded, and while servers and agents restart.
func TestDeploymentsNeverStopWhatTheyDoNotChange(t *testing.T) {
	need.Time(t)
	for seed := uint64(1); seed <= 8; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			w := NewCluster(seed, 3, 4)
			w.App("shop")
			db := Web(3, 50, 200)
			db.Name, db.Port, db.Scale.Ask = "db", api.Port{}, api.Amount{CPU: 100, Memory: 64 * api.MiB}
			check(t, w, w.Await(w.Promote("shop", w.Release("shop", good, Web(2, 50, 200), db)), time.Minute), api.DeploySucceeded)
			key := api.ServiceKey{App: "shop", Service: "db"}
			before := running(w.State.View(), key)
			if len(before) != 3 {
				t.Fatalf("db runs as %v", before)
			}
			bad := []Behaviour{good, {Boot: time.Second, Crash: 200 * time.Millisecond}, {NeverHealthy: true}, {ImageMissing: true}, good}
			for range 40 {
				w.Promote("shop", w.Release("shop", bad[w.pick(len(bad))], Web(1+w.pick(4), 50, 200), db))
				w.Run(time.Duration(w.pick(20_000)) * time.Millisecond)
				switch s := w.servers[w.pick(3)]; w.pick(6) {
				case 0:
					w.Submit("ann", state.CancelDeployment{App: "shop"}, nil)
				case 1:
					s.crash()
					w.after(5*time.Second, s.restart)
				case 2:
					w.nodes[w.pick(4)].restartAgent()
				}
				if now := running(w.State.View(), key); fmt.Sprint(now) != fmt.Sprint(before) {
					t.Fatalf("db runs as %v, and ran as %v\n%s", now, before, w.Trace())
				}
			}
			w.Await(w.Promote("shop", w.Release("shop", good, Web(2, 50, 200), db)), 10*time.Minute)
			converge(t, w, time.Minute)
			if now := running(w.State.View(), key); fmt.Sprint(now) != fmt.Sprint(before) {
				t.Fatalf("db runs as %v, and ran as %v\n%s", now, before, w.Trace())
			}
		})
	}
}

// running lists the copies of a service that are meant to run.
func running(v *state.View, key api.ServiceKey) (out []api.ProcessID) {
	for p := range v.LiveOf(key) {
		if p.Desired == api.DesiredRun {
			out = append(out, p.ID)
		}
	}
	return out
}
