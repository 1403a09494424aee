package troubles

import (
	"fmt"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// large returns a state with as many nodes as apps. Each app has a service whose copies are ready.
func large(tb testing.TB, apps, copies int) (*state.State, func(state.Command)) {
	s, ids, index := state.New(), api.NewIDs(1), uint64(0)
	apply := func(c state.Command) {
		index++
		if res := s.Apply(index, state.Entry{At: time.Unix(1e9, 0), Actor: "rack", Command: c}); res.Err != nil {
			tb.Fatalf("%s: %v", c.Type(), res.Err)
		}
	}
	for i := range apps {
		app, node := api.AppName(fmt.Sprint("app", i)), api.NodeID(fmt.Sprint("n", i))
		key, release, d := api.ServiceKey{App: app, Service: "web"}, ids.Release(), ids.Deployment()
		apply(state.RegisterNode{Node: api.Node{ID: node, Name: string(node), Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}})
		apply(state.CreateApp{App: api.App{Name: app}})
		apply(state.CreateRelease{Release: api.Release{ID: release, App: app,
			Services: []api.ServiceSpec{{Name: "web", Scale: api.Scale{Count: copies}}}}})
		apply(state.CreateDeployment{Deployment: api.Deployment{ID: d, App: app, Release: release}})
		apply(state.SetWant{Key: key, Want: []api.Want{{Release: release, Count: copies}}})
		group, ready := api.Group{Key: key, Release: release}, state.SetReady{}
		for slot := range copies {
			id := ids.Process()
			group.Copies, ready.Ready = append(group.Copies, api.Copy{ID: id, Slot: slot + 1, Node: node}), append(ready.Ready, id)
		}
		apply(state.ApplyPlan{Place: []api.Group{group}})
		apply(ready)
		apply(state.UpdateDeployment{Deployment: api.Deployment{ID: d, App: app, Release: release, Status: api.DeploySucceeded,
			Receipt: &api.Receipt{Verified: true}}})
	}
	return s, apply
}

func TestOnlyChangedServicesAreReadAgain(t *testing.T) {
	s, apply := large(t, 3, 5)
	in := Input{Now: time.Unix(1e9, 0), Memo: &Memo{}}
	if list := Find(s.View(), in); len(list) != 0 || len(in.Memo.entries) != 3 {
		t.Fatalf("%+v, and %d services in the memo", list, len(in.Memo.entries))
	}
	same, changed := api.ServiceKey{App: "app0", Service: "web"}, api.ServiceKey{App: "app1", Service: "web"}
	before := in.Memo.entries[same]
	for p := range s.View().LiveOf(changed) {
		apply(state.SetReady{Unready: []api.ProcessID{p.ID}})
	}
	apply(state.DeleteApp{App: "app2"})
	if list := Find(s.View(), in); len(list) != 1 || in.Memo.entries[same] != before || len(in.Memo.entries) != 2 {
		t.Errorf("%+v, and in the memo: %+v", list, in.Memo.entries)
	}
}

// BenchmarkFind has 1,000 apps on 1,000 nodes, with 200,000 processes.
func BenchmarkFind(b *testing.B) {
	s, _ := large(b, 1000, 200)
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
