package scheduler

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"slipway/api"
	"slipway/scheduler/schedulertest"
)

func TestBuildsTakeTurns(t *testing.T) {
	r := schedulertest.New()
	r.AddNode("n1", api.Amount{CPU: 4000, Memory: 8 * api.GiB})
	red := &api.Team{Name: "red"}
	r.Teams = map[api.AppName]*api.Team{"shop": red, "blog": red}
	ask := func(app api.AppName) {
		r.Now = r.Now.Add(time.Second)
		r.Processes = append(r.Processes, &api.Process{ID: api.ProcessID(fmt.Sprint(app, len(r.Processes))), App: app,
			Service: "build", Kind: api.KindBuild, Created: r.Now})
	}
	starts := func(want ...api.ProcessID) {
		t.Helper()
		plan, _ := Schedule(r, nil, r.Pending(), Input{Now: r.Now, IDs: api.NewIDs(1)})
		r.Apply(plan)
		var got []api.ProcessID
		for _, a := range plan.Assign {
			got = append(got, a.Process)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("%v start, want %v; %v", got, want, plan.Pending)
		}
	}
	for _, app := range []api.AppName{"shop", "shop", "blog", "blog", "shop"} {
		ask(app)
	}
	starts("shop0", "shop1", "blog2") // the apps of a team are one builder
	ask("wiki")
	ask("mail")
	starts("wiki5")
	r.Find("shop0").Observed.State = api.StateExited
	starts("mail6") // before the older ones of the team
	r.Find("wiki5").Observed.State, r.Find("mail6").Observed.State = api.StateExited, api.StateExited
	starts("blog3")
}

// A service may have got its priority before the quota was lowered, and the rack gives resources 60.
func TestPriorityEndsAtTheQuota(t *testing.T) {
	red := &api.Team{Name: "red"}
	for name, c := range map[string]struct {
		teams  map[api.AppName]*api.Team
		evicts bool
	}{
		"no teams":        {nil, true},
		"another team":    {map[api.AppName]*api.Team{"shop": red, "blog": {Name: "blue"}}, false},
		"an app of none":  {map[api.AppName]*api.Team{"shop": red}, false},
		"its own team":    {map[api.AppName]*api.Team{"shop": red, "blog": red}, true},
		"with that quota": {map[api.AppName]*api.Team{"shop": {Name: "red", Quota: api.Quota{Priority: new(100)}}}, true},
	} {
		r, all := schedulertest.New(), api.Amount{CPU: 1000, Memory: api.GiB}
		r.Teams = c.teams
		r.AddNode("n1", all)
		r.AddSpec("R1", &api.ServiceSpec{Name: "web", Priority: 50, Scale: api.Scale{Ask: all}})
		r.AddSpec("R2", &api.ServiceSpec{Name: "web", Priority: 100, Scale: api.Scale{Ask: all}})
		blog := api.ServiceKey{App: "blog", Service: "web"}
		r.Services[blog] = &api.Service{Key: blog, Want: []api.Want{{Release: "R1", Count: 1}}}
		in := Input{Now: r.Now, IDs: api.NewIDs(1)}
		plan, _ := Schedule(r, r.Keys(), nil, in)
		r.Apply(plan)
		r.Want("web", api.Want{Release: "R2", Count: 1})
		if plan, _ = Schedule(r, r.Keys(), nil, in); len(r.Processes) != 1 || (len(plan.Stop) == 1) != c.evicts {
			t.Errorf("%s: %+v", name, plan)
		}
	}
}

func TestCopyingImagesTakesNoSlot(t *testing.T) {
	r := schedulertest.New()
	r.AddNode("n1", api.Amount{CPU: 4000, Memory: 8 * api.GiB})
	r.Builds = map[api.BuildID]*api.Build{
		"builds": {Services: []api.ServiceSpec{{Build: &api.BuildSpec{}}}}, "copies": {Services: []api.ServiceSpec{{Image: "a"}}},
	}
	starts := func(build api.BuildID, count, want int) {
		t.Helper()
		for range count {
			name := fmt.Sprint(build, len(r.Processes))
			r.Processes = append(r.Processes, &api.Process{ID: api.ProcessID(name), App: api.AppName(name), Service: "build",
				Kind: api.KindBuild, Build: build, Created: r.Now})
		}
		plan, _ := Schedule(r, nil, r.Pending(), Input{Now: r.Now, IDs: api.NewIDs(1)})
		r.Apply(plan)
		if len(plan.Assign) != want {
			t.Fatalf("of %d %s, %d start, want %d; %v", count, build, len(plan.Assign), want, plan.Pending)
		}
	}
	starts("copies", 2, 2)
	starts("builds", buildsMax+1, buildsMax)
	starts("copies", 1, 1)
}
