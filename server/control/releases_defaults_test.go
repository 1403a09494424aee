package control_test

import (
	"context"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/virtual"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// TestOlderReleasesLearnTheirDefaults: after an upgrade, their default sizes count by measured use too, and no process
// has to be replaced for that.
func TestOlderReleasesLearnTheirDefaults(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const text = "services:\n  web:\n    image: app\n"
		images := map[api.ServiceName]api.Image{"web": {Digest: "sha256:1"}}
		r, s := racingStoreOn(t, newFixtureWith(t, statetest.Options{PreviousFormat: true}))
		r.addBuild("B1", text+"    scale: {memory: 300}\n", images)
		r.addBuild("B2", text+"    scale: {memory: 512}\n", images)
		r.addBuild("B3", text, images)
		sized, kept, active := r.release(s, "B1", "A", "1"), r.release(s, "B2", "A", "2"), r.release(s, "B3", "A", "3")
		r.Must(state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: active}})
		check := func(want map[api.ReleaseID]api.Defaults) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if err := s.Parts().Releases.MarkDefaults(ctx); ctx.Err() == nil {
				t.Fatal(err)
			}
			for id, defaults := range want {
				if spec, _ := r.View().Spec(id, "web"); spec.Scale.Defaults != defaults {
					t.Errorf("release %s has the defaults %q, want %q", id, spec.Scale.Defaults, defaults)
				}
			}
			if !r.View().SameProcesses(kept, active, "web") {
				t.Error("a process that the active release has kept would be replaced")
			}
		}
		check(map[api.ReleaseID]api.Defaults{active: api.DefaultsUnknown})
		r.FinishUpgrade()
		check(map[api.ReleaseID]api.Defaults{active: api.DefaultsBoth, sized: api.DefaultsCPU})

		same, written := r.release(s, "B3", "A", "4"), r.release(s, "B2", "A", "5")
		if v := r.View(); !v.SameProcesses(active, same, "web") || v.SameProcesses(active, written, "web") {
			t.Error("a new release must replace the process exactly if it turns a default into a reservation")
		}
	})
}
