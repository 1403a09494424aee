package measure

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// TestFewWrites: growth is recorded at once, a decline when it has lasted, and noise never.
func TestFewWrites(t *testing.T) {
	s := statetest.New(t)
	key, ask := api.ServiceKey{App: "shop", Service: "web"}, api.Amount{CPU: 250, Memory: 512 * api.MiB}
	web := api.ServiceSpec{Name: "web", Scale: api.Scale{Count: 1, Ask: ask, Defaults: api.DefaultsBoth}}
	s.Must(state.RegisterNode{Node: api.Node{ID: "n1", Name: "n1", Capacity: ask}},
		state.CreateApp{App: api.App{Name: "shop"}},
		state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Services: []api.ServiceSpec{web}}},
		state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}},
		state.SetWant{Key: key, Want: []api.Want{{Release: "R1", Count: 1}}},
		state.ApplyPlan{Place: []api.Group{{Key: key, Release: "R1", Ask: ask, Copies: []api.Copy{{ID: "p1", Slot: 1, Node: "n1"}}}}})
	var p peaks
	check := func(what string, lasts time.Duration, uses []api.Bytes, wantWrites int, want api.Bytes) {
		t.Helper()
		writes := 0
		for i := range int(lasts / every) {
			s.Now = s.Now.Add(every)
			if out := p.step(s.View(), api.Loads{"p1": {Memory: uses[i%len(uses)] * api.MiB}}, s.Now); len(out) > 0 {
				s.Must(state.RecordMemory{Services: out})
				writes++
			}
		}
		if svc, _ := s.View().Service(key); writes != wantWrites || svc.Measured.Copy != want*api.MiB {
			t.Errorf("%s: %s after %d writes, want %d MiB after %d", what, svc.Measured.Copy, writes, want, wantWrites)
		}
	}
	check("still starting", time.Minute, []api.Bytes{2}, 0, 0)
	s.Must(state.SetReady{Ready: []api.ProcessID{"p1"}})
	check("noise", 24*time.Hour, []api.Bytes{100, 60, 110, 95}, 1, 100)
	check("growth", every, []api.Bytes{200}, 1, 200)
	check("a short decline", 9*time.Minute, []api.Bytes{50}, 0, 200)
	check("a long decline", 12*time.Minute, []api.Bytes{50}, 1, 50)
	s.Must(state.ApplyPlan{Waiting: map[api.ServiceKey]string{key: "1 waiting"}})
	check("a decline while a service waits", 70*time.Second, []api.Bytes{20}, 1, 20)
}
