package dispatch

import (
	"testing"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// TestTheOnlyCopyOnAVolumeIsASingletonForItsNode: so the node lets it wait for a predecessor that the servers have given
// up. With two copies it is none, or the second would wait for ever; also if their own release has only one.
func TestTheOnlyCopyOnAVolumeIsASingletonForItsNode(t *testing.T) {
	s, cache := statetest.New(t), new(assignmentCache)
	deploy := func(id api.ReleaseID, count int, overlap bool) {
		spec := api.ServiceSpec{Name: "web", Volumes: []api.Volume{{Name: "data", Path: "/data"}}, Overlap: overlap,
			Scale: api.Scale{Count: count}}
		s.Must(state.CreateRelease{Release: api.Release{ID: id, App: "shop", Build: "B1", Services: []api.ServiceSpec{spec}}})
		s.Must(state.CreateDeployment{Deployment: api.Deployment{ID: api.DeploymentID("D" + id), App: "shop", Release: id}})
	}
	expect := func(when string, want bool) {
		t.Helper()
		p := &api.Process{ID: "p1", Kind: api.KindService, App: "shop", Service: "web", Release: "R1", Slot: 1}
		doc, err := cache.appendAssignment(nil, s.View(), p, plain{})
		if err != nil {
			t.Fatal(err)
		}
		if a, err := pb.Unmarshal[api.Assignment](doc); err != nil || a.Spec.Singleton != want {
			t.Errorf("%s: singleton is %v, %v", when, a.Spec.Singleton, err)
		}
	}
	key, two := api.ServiceKey{App: "shop", Service: "web"}, 2
	s.Must(state.CreateApp{App: api.App{Name: "shop"}})
	s.Must(state.CreateBuild{Build: api.Build{ID: "B1", App: "shop"}})
	deploy("R1", 1, false)
	s.Must(state.SetWant{Key: key, Want: []api.Want{{Release: "R1", Count: 1}}})
	expect("one copy", true)
	s.Must(state.SetScale{Key: key, Override: &api.ScaleOverride{Count: &two}})
	expect("scaled to two", false)
	s.Must(state.SetScale{Key: key})
	expect("scaled back", true)
	deploy("R2", 2, false)
	expect("a later release with two", false)
	deploy("R3", 1, true)
	expect("a later release with an overlap", false)
}
