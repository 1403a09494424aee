package dispatch

import (
	"testing"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// TestTheOnlyCopyOnAVolumeIsASingletonForItsNode: so the node lets it wait for a predecessor that the servers have given
// up. With two copies it is none, or the second would wait for ever; also if their own release has only one.
func TestTheOnlyCopyOnAVolumeIsASingletonForItsNode(t *testing.T) {
	s, index, cache := state.New(), uint64(0), new(assignmentCache)
	apply := func(c state.Command) {
		t.Helper()
		index++
		if r := s.Apply(index, state.Entry{Command: c}); r.Err != nil {
			t.Fatalf("%s: %v", c.Type(), r.Err)
		}
	}
	deploy := func(id api.ReleaseID, count int, overlap bool) {
		spec := api.ServiceSpec{Name: "web", Volumes: []api.Volume{{Name: "data", Path: "/data"}}, Overlap: overlap,
			Scale: api.Scale{Count: count}}
		apply(state.CreateRelease{Release: api.Release{ID: id, App: "shop", Build: "B1", Services: []api.ServiceSpec{spec}}})
		apply(state.CreateDeployment{Deployment: api.Deployment{ID: api.DeploymentID("D" + id), App: "shop", Release: id}})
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
	apply(state.CreateApp{App: api.App{Name: "shop"}})
	apply(state.CreateBuild{Build: api.Build{ID: "B1", App: "shop"}})
	deploy("R1", 1, false)
	apply(state.SetWant{Key: key, Want: []api.Want{{Release: "R1", Count: 1}}})
	expect("one copy", true)
	apply(state.SetScale{Key: key, Override: &api.ScaleOverride{Count: &two}})
	expect("scaled to two", false)
	apply(state.SetScale{Key: key})
	expect("scaled back", true)
	deploy("R2", 2, false)
	expect("a later release with two", false)
	deploy("R3", 1, true)
	expect("a later release with an overlap", false)
}
