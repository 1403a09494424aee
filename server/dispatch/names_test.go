package dispatch

import (
	"fmt"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// TestNamesLeadToRunningCopiesWhileNoneIsHealthy, and aliases follow them.
func TestNamesLeadToRunningCopiesWhileNoneIsHealthy(t *testing.T) {
	s := statetest.NewWith(t, statetest.Options{Tick: time.Second})
	d := &sharedDocs{servers: func() *pb.Servers { return nil }, sticky: func() [][]byte { return nil }}
	apply := func(c state.Command) {
		t.Helper()
		res := s.Must(c)
		d.setView(s.View(), res.Changes)
		d.write()
	}
	resolves := func(name, want string) {
		t.Helper()
		if got := fmt.Sprint(d.names.all[name]); got != want {
			t.Errorf("%s is %s, want %s", name, got, want)
		}
	}
	release := func(id api.ReleaseID, aliases ...string) {
		apply(state.CreateRelease{Release: api.Release{ID: id, App: "shop",
			Services: []api.ServiceSpec{{Name: "web", Aliases: aliases},
				{Name: "resource-db", Resource: "redis", Aliases: []string{"db"}}}}})
		apply(state.CreateDeployment{Deployment: api.Deployment{ID: "D" + api.DeploymentID(id), App: "shop", Release: id}})
	}
	report := func(id api.ProcessID, addr string, health api.HealthState) {
		apply(state.Reporting("n1",
			map[api.ProcessID]api.ProcessStatus{id: {State: api.StateRunning, Addr: addr, Health: health}}))
	}
	apply(state.CreateApp{App: api.App{Name: "shop"}})
	apply(state.RegisterNode{Node: api.Node{ID: "n1", Name: "n1", Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}})
	release("R1", "my_web")
	for service, copies := range map[api.ServiceName][]api.Copy{
		"web": {{ID: "p1", Slot: 1, Node: "n1"}, {ID: "p2", Slot: 2, Node: "n1"}}, "resource-db": {{ID: "p3", Slot: 1, Node: "n1"}},
	} {
		key := api.ServiceKey{App: "shop", Service: service}
		apply(state.SetWant{Key: key, Want: []api.Want{{Release: "R1", Count: 2}}})
		apply(state.ApplyPlan{Place: []api.Group{{Key: key, Release: "R1", Copies: copies}}})
	}
	report("p1", "10.88.0.1", api.HealthUnknown)
	report("p2", "10.88.0.2", api.HealthUnhealthy)
	report("p3", "10.88.0.3", api.HealthUnknown)
	resolves("web.shop", "[10.88.0.1:0 10.88.0.2:0]")
	resolves("resource-db.shop", "[]")

	// A busy copy is preferred to one that is still starting. A database that fails its check is never named.
	apply(state.SetReady{Ready: []api.ProcessID{"p2", "p3"}})
	busy := api.ProcessStatus{State: api.StateRunning, Health: api.HealthUnhealthy, Probe: &api.ProbeResult{Took: time.Second}}
	apply(state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{"p2": busy, "p3": busy}))
	resolves("web.shop", "[10.88.0.2:0]")
	resolves("resource-db.shop", "[]")

	report("p2", "10.88.0.2", api.HealthHealthy)
	resolves("web.shop", "[10.88.0.2:0]")
	resolves(api.AliasKey("shop", "my_web"), "[10.88.0.2:0]")
	release("R2", "other")
	resolves(api.AliasKey("shop", "my_web"), "[]")
	resolves(api.AliasKey("shop", "other"), "[10.88.0.2:0]")

	// A database that a release has removed keeps its alias for as long as it runs.
	apply(state.CreateRelease{Release: api.Release{ID: "R3", App: "shop", Services: []api.ServiceSpec{{Name: "web"}}}})
	apply(state.CreateDeployment{Deployment: api.Deployment{ID: "DR3", App: "shop", Release: "R3"}})
	report("p3", "10.88.0.3", api.HealthHealthy)
	resolves(api.AliasKey("shop", "db"), "[10.88.0.3:0]")
}

func TestLinkVariables(t *testing.T) {
	port := api.Port{Number: 81, Scheme: api.SchemeHTTP}
	release := &api.Release{App: "shop", Services: []api.ServiceSpec{{Name: "web", Port: port}, {Name: "admin", Port: port}}}
	links := []api.ServiceLink{{Service: "web", Routed: true}, {Service: "admin", Routed: true}, {Service: "my-api", Port: port}}
	const inside = " MY_API_URL:http://my-api.shop.prod.local:81 "
	for old, want := range map[bool]string{
		true:  "map[ADMIN_URL:https://admin.shop.apps.test" + inside + "WEB_URL:https://web.shop.apps.test]",
		false: "map[ADMIN_URL:https://shop--admin.apps.test" + inside + "WEB_URL:https://shop.apps.test]",
	} {
		options := statetest.Options{Settings: state.Rack{Name: "prod", Domain: "apps.test", HTTPSPort: 443}}
		if old {
			options.Format = state.FormatV05 - 1
		}
		s := statetest.NewWith(t, options)
		s.Must(state.CreateApp{App: api.App{Name: "shop"}})
		if old {
			s.FinishUpgrade()
		}
		if got := fmt.Sprint(linkVariables(s.View(), release, links)); got != want {
			t.Errorf("an app from before the upgrade: %t; got %s, want %s", old, got, want)
		}
	}
}
