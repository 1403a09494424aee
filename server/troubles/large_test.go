package troubles

import (
	"fmt"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// large returns a state with as many nodes as apps. Each app has a service whose copies are ready.
func large(tb testing.TB, apps, copies int) *statetest.Rack {
	s, ids := statetest.NewWith(tb, statetest.Options{Actor: "rack"}), api.NewIDs(1)
	for i := range apps {
		app, node := api.AppName(fmt.Sprint("app", i)), api.NodeID(fmt.Sprint("n", i))
		key, release, d := api.ServiceKey{App: app, Service: "web"}, ids.Release(), ids.Deployment()
		s.Must(state.RegisterNode{Node: api.Node{ID: node, Name: string(node), Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}})
		s.Must(state.CreateApp{App: api.App{Name: app}})
		s.Must(state.CreateRelease{Release: api.Release{ID: release, App: app,
			Services: []api.ServiceSpec{{Name: "web", Scale: api.Scale{Count: copies}}}}})
		s.Must(state.CreateDeployment{Deployment: api.Deployment{ID: d, App: app, Release: release}})
		s.Must(state.SetWant{Key: key, Want: []api.Want{{Release: release, Count: copies}}})
		group, ready := api.Group{Key: key, Release: release}, state.SetReady{}
		for slot := range copies {
			id := ids.Process()
			group.Copies, ready.Ready = append(group.Copies, api.Copy{ID: id, Slot: slot + 1, Node: node}), append(ready.Ready, id)
		}
		s.Must(state.ApplyPlan{Place: []api.Group{group}})
		s.Must(ready)
		s.Must(state.UpdateDeployment{Deployment: api.Deployment{ID: d, App: app, Release: release, Status: api.DeploySucceeded,
			Receipt: &api.Receipt{Verified: true}}})
	}
	return s
}

func TestOnlyChangedServicesAreReadAgain(t *testing.T) {
	s := large(t, 3, 5)
	in := Input{Now: time.Unix(1e9, 0), Memo: &Memo{}}
	if list := Find(s.View(), in); len(list) != 0 || len(in.Memo.entries) != 3 {
		t.Fatalf("%+v, and %d services in the memo", list, len(in.Memo.entries))
	}
	same, changed := api.ServiceKey{App: "app0", Service: "web"}, api.ServiceKey{App: "app1", Service: "web"}
	before := in.Memo.entries[same]
	for p := range s.View().LiveOf(changed) {
		s.Must(state.SetReady{Unready: []api.ProcessID{p.ID}})
	}
	s.Must(state.DeleteApp{App: "app2"})
	if list := Find(s.View(), in); len(list) != 1 || in.Memo.entries[same] != before || len(in.Memo.entries) != 2 {
		t.Errorf("%+v, and in the memo: %+v", list, in.Memo.entries)
	}
}

// BenchmarkFind has 1,000 apps on 1,000 nodes, with 200,000 processes.
func BenchmarkFind(b *testing.B) {
	s := large(b, 1000, 200)
	for name, memo := range map[string]*Memo{"all changed": nil, "nothing changed": {}} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if list := Find(s.View(), Input{Now: time.Unix(1e9, 0), Memo: memo}); len(list) > 0 {
					b.Fatal(list[0])
				}
			}
		})
	}
}
