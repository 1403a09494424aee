package migrate

import (
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/releases"
)

// Copies that shared a volume before the upgrade may go on, before and after it is finished. Others may not begin to.
func TestExistingReplicasKeepTheirVolume(t *testing.T) {
	r := statetest.NewWith(t, statetest.Options{PreviousFormat: true})
	service := func(name api.ServiceName, count int) api.ServiceSpec {
		return api.ServiceSpec{Name: name, Volumes: []api.Volume{{Name: "data", Path: "/data"}},
			Scale: api.Scale{Count: count, Defaults: api.DefaultsBoth}}
	}
	r.Must(state.CreateApp{App: api.App{Name: "shop"}},
		state.CreateRelease{Release: api.Release{ID: "R1", App: "shop",
			Services: []api.ServiceSpec{service("web", 2), service("scaled", 1), service("db", 1)}}},
		state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}},
		state.SetScale{Key: api.ServiceKey{App: "shop", Service: "scaled"}, Override: &api.ScaleOverride{Count: new(3)}})
	check := func(when string) {
		for name, allowed := range map[api.ServiceName]bool{"web": true, "scaled": true, "db": false} {
			if err := releases.CheckWriters(r.View(), "shop", []api.ServiceSpec{service(name, 4)}); (err == nil) != allowed {
				t.Errorf("%s, 4 copies of %s: %v", when, name, err)
			}
		}
	}
	check("before the upgrade is finished")
	r.FinishUpgrade()
	if err := Run(t.Context(), configOf(r)); err != nil {
		t.Fatal(err)
	}
	check("afterwards")
	if again := recordSharedVolumes(configOf(r), r.View()); len(again) > 0 {
		t.Errorf("a second run would propose %+v", again)
	}
}
