package ingress

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/steps"
)

// rack is a state whose commands are applied at a virtual time.
type rack struct {
	*statetest.Rack
	t *testing.T
}

// newRack returns a rack with a router, and with an app whose release has the given services.
func newRack(t *testing.T, services ...api.ServiceSpec) *rack {
	w := &rack{Rack: statetest.NewWith(t, statetest.Options{Now: time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)}), t: t}
	w.Must(state.CreateApp{App: api.App{Name: "shop"}})
	w.Must(state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Services: services}})
	w.router("n1")
	for _, s := range services {
		w.Must(state.SetWant{Key: api.ServiceKey{App: "shop", Service: s.Name}, Want: []api.Want{{Release: "R1", Count: 9}}})
	}
	return w
}

func (w *rack) router(id api.NodeID) {
	w.Must(state.RegisterNode{Node: api.Node{ID: id, Name: string(id), Router: true, Capacity: api.Amount{CPU: 4000, Memory: api.GiB}}})
}

// process adds a running process.
func (w *rack) process(id api.ProcessID, service api.ServiceName, health api.HealthState) {
	w.Must(state.CreateProcess{Process: api.Process{ID: id, App: "shop", Service: service, Kind: api.KindService, Release: "R1", Slot: int(id[0])}})
	w.Must(state.ApplyPlan{Assign: []api.Assign{{Process: id, Node: "n1"}}})
	w.report(id, health)
}

func (w *rack) report(id api.ProcessID, health api.HealthState) {
	o := api.ProcessStatus{State: api.StateRunning, Health: health, Addr: "10.0.0.1", Started: w.Now}
	if health == api.HealthHealthy {
		o.Healthy = w.Now
	}
	w.Must(state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{id: o}))
}

// step takes one step and applies it.
func (w *rack) step() (cmds []state.Command, wake time.Time) {
	w.t.Helper()
	cmds, wake = Step(w.View(), state.Everything(), steps.Input{Now: w.Now})
	for _, c := range cmds {
		w.Must(c)
	}
	return cmds, wake
}

// expectIdle checks that the step has nothing to do.
func (w *rack) expectIdle(why string) time.Time {
	w.t.Helper()
	cmds, wake := w.step()
	if len(cmds) > 0 {
		w.t.Fatalf("%s: %+v", why, cmds)
	}
	return wake
}

func (w *rack) ack(node api.NodeID, draining ...api.ProcessID) {
	w.Must(state.AckRoutes{Node: node, Version: w.View().RoutesVersion(), Draining: draining})
}

func (w *rack) get(id api.ProcessID) *api.Process {
	p, ok := w.View().Process(id)
	if !ok {
		w.t.Fatalf("process %s is gone", id)
	}
	return p
}

func web() api.ServiceSpec {
	return api.ServiceSpec{Name: "web", Port: api.Port{Number: 80, Scheme: api.SchemeHTTP}, Drain: 30 * time.Second}
}

func TestAProcessIsReadyWhenEveryRouterKnowsIt(t *testing.T) {
	w := newRack(t, web())
	w.router("n2")
	w.step()
	w.process("a", "web", api.HealthUnknown)
	w.expectIdle("not healthy yet")
	w.report("a", api.HealthHealthy)
	w.step()
	if n := len(w.View().Routes("shop")[0].Targets); n != 1 {
		t.Fatalf("%d targets, want 1", n)
	}
	w.expectIdle("no router has it")
	w.ack("n1")
	w.expectIdle("one of two routers has it")
	w.ack("n2")
	w.step()
	if !w.get("a").Ready {
		t.Fatal("both routers have it, it is not ready")
	}
	w.router("n3")
	w.expectIdle("a router that joins takes nothing back")
	w.report("a", api.HealthUnhealthy)
	w.step()
	if w.get("a").Ready || len(w.View().Routes("shop")[0].Targets) != 0 {
		t.Error("an unhealthy process is ready or a target")
	}
	w.expectIdle("settled")
}

func TestARouterThatIsDownIsNotWaitedFor(t *testing.T) {
	w := newRack(t, web())
	w.router("n2")
	w.process("a", "web", api.HealthHealthy)
	w.step()
	w.ack("n1")
	w.expectIdle("n2 is silent")
	w.Must(state.SetNodeStatus{Node: "n2", Status: api.NodeDown, Reason: "silent"})
	w.step()
	if !w.get("a").Ready {
		t.Error("a router that is down holds the process back")
	}
}

func TestAProcessWithoutACheckHasToStay(t *testing.T) {
	w := newRack(t, api.ServiceSpec{Name: "worker"})
	w.process("a", "worker", api.HealthHealthy)
	if wake := w.expectIdle("it has just started"); !wake.Equal(w.Now.Add(api.WatchDefault)) {
		t.Errorf("wakes at %s, want %s", wake, w.Now.Add(api.WatchDefault))
	}
	w.Now = w.Now.Add(api.WatchDefault)
	w.step()
	if !w.get("a").Ready {
		t.Error("it stayed, it is not ready")
	}
}

func TestAStopWaitsForRequestsInFlight(t *testing.T) {
	w := newRack(t, web())
	w.process("a", "web", api.HealthHealthy)
	w.process("b", "web", api.HealthHealthy)
	w.process("c", "web", api.HealthUnknown) // was never a target
	w.step()
	w.ack("n1")
	w.step()
	for _, id := range []api.ProcessID{"a", "b", "c"} {
		w.Must(state.StopProcess{Process: id, Reason: "scaled down"})
	}
	w.step() // removes the targets; c has no requests and can stop
	if got := w.get("c").Desired; got != api.DesiredStop {
		t.Errorf("the process without requests is to %s", got)
	}
	limit := w.Now.Add(30 * time.Second)
	last := limit.Add(drainSlack)
	if wake := w.expectIdle("the router serves the old table"); !wake.Equal(last) {
		t.Errorf("wakes at %s, want the end of the slack %s", wake, last)
	}
	w.ack("n1", "b")
	w.step()
	if a, b := w.get("a"), w.get("b"); a.Desired != api.DesiredStop || a.Forced || b.Desired != api.DesiredDrain {
		t.Errorf("a is to %s (forced %v), b to %s", a.Desired, a.Forced, b.Desired)
	}
	w.Now = limit
	w.expectIdle("the router may still say good-bye")
	w.Now = last
	w.step()
	if b := w.get("b"); b.Desired != api.DesiredStop || !b.Forced {
		t.Errorf("after the limit b is to %s, forced %v", b.Desired, b.Forced)
	}
	w.expectIdle("all are on their way")
}

// TestARouterEndsWhatIsLeftAtTheLimit: when the time to drain has passed, the router ends the remaining requests
// itself. Its time starts later than that of the servers, when it gets the new table. So the process must run a little
// longer.
func TestARouterEndsWhatIsLeftAtTheLimit(t *testing.T) {
	w := newRack(t, web())
	w.process("a", "web", api.HealthHealthy)
	w.step()
	w.ack("n1")
	w.step()
	w.Must(state.StopProcess{Process: "a", Reason: "scaled down"})
	w.step()
	w.ack("n1", "a")
	w.step()
	w.Now = w.Now.Add(web().Drain + time.Second)
	w.expectIdle("the router has a little time")
	w.ack("n1")
	w.step()
	if a := w.get("a"); a.Desired != api.DesiredStop || !a.Forced {
		t.Errorf("a is to %s, forced %v", a.Desired, a.Forced)
	}
}

// TestOtherAppsDoNotHoldUpAStop: a process can stop when the routers have acknowledged the table that removed it. They
// need not have the newest table, because in a busy rack there is always a newer one.
func TestOtherAppsDoNotHoldUpAStop(t *testing.T) {
	w := newRack(t, web())
	w.process("a", "web", api.HealthHealthy)
	w.step()
	w.ack("n1")
	w.step()
	w.Must(state.StopProcess{Process: "a", Reason: "scaled down"})
	w.step()
	w.ack("n1")
	w.Must(state.CreateApp{App: api.App{Name: "blog"}})
	w.Must(state.SetRoutes{App: "blog", Routes: []api.Route{{Key: api.ServiceKey{App: "blog", Service: "web"}, Hosts: []string{"blog.test"}}}})
	if v := w.View(); v.RoutesVersion() == v.RoutesChanged("shop") {
		t.Fatal("the other app has changed no table")
	}
	w.step()
	if a := w.get("a"); a.Desired != api.DesiredStop || a.Forced {
		t.Errorf("a is to %s, forced %v", a.Desired, a.Forced)
	}
}

func TestHosts(t *testing.T) {
	api8, admin := web(), web()
	api8.Name, admin.Name = "api", "admin"
	admin.Domains = []string{"Admin.Example.com", "admin.shop.rack.test"}
	inside := api.ServiceSpec{Name: "inside", Port: api.Port{Number: 90}, Internal: true}
	for name, c := range map[string]struct {
		services []api.ServiceSpec
		want     [][]string
	}{
		"the only one":  {[]api.ServiceSpec{api8, inside}, [][]string{{"api.shop.rack.test", "shop--api.rack.test", "shop.rack.test"}}},
		"web and other": {[]api.ServiceSpec{api8, web()}, [][]string{{"api.shop.rack.test", "shop--api.rack.test"}, {"web.shop.rack.test", "shop.rack.test"}}},
		"own domains": {[]api.ServiceSpec{api8, admin}, [][]string{
			{"admin.shop.rack.test", "admin.example.com", "shop--admin.rack.test"}, {"api.shop.rack.test", "shop--api.rack.test"},
		}},
		"none": {[]api.ServiceSpec{inside}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			w := newRack(t, c.services...)
			// The deployment makes the app the owner of its domains.
			w.Must(state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}})
			w.step()
			var got [][]string
			for _, r := range w.View().Routes("shop") {
				got = append(got, slices.Clone(r.Hosts))
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Error(diff)
			}
			w.Must(state.DeleteApp{App: "shop"})
			w.step()
			if n := len(w.View().Routes("shop")); n != 0 {
				t.Errorf("%d routes of an app that is deleted", n)
			}
		})
	}
}

// TestRoutesFollowTheReleaseAndNotTheCopies: if a release changes only how clients reach a service, its copies stay and
// the route changes. A rollback restores the route.
func TestRoutesFollowTheReleaseAndNotTheCopies(t *testing.T) {
	w := newRack(t, web())
	for id, domain := range map[api.ReleaseID]string{"R8": "old.test", "R9": "new.test"} {
		spec := web()
		spec.Domains = []string{domain}
		w.Must(state.CreateRelease{Release: api.Release{
			ID: id, App: "shop", Services: []api.ServiceSpec{spec}, ServiceDigests: map[api.ServiceName]string{"web": "same"},
		}})
	}
	d := api.Deployment{ID: "D8", App: "shop", Release: "R8", Status: api.DeploySucceeded}
	w.Must(state.CreateDeployment{Deployment: d})
	w.Must(state.UpdateDeployment{Deployment: d})
	w.Must(state.SetWant{Key: api.ServiceKey{App: "shop", Service: "web"}, Want: []api.Want{{Release: "R8", Count: 1}}})
	w.process("a", "web", api.HealthHealthy)
	reached := func(by string) {
		t.Helper()
		w.step()
		route := w.View().Routes("shop")[0]
		if !slices.Contains(route.Hosts, by) || len(route.Targets) != 1 || route.Targets[0].Process != "a" {
			t.Errorf("the route is %+v, want %s to lead to process a", route, by)
		}
	}
	reached("old.test")
	d = api.Deployment{ID: "D9", App: "shop", Release: "R9"}
	w.Must(state.CreateDeployment{Deployment: d})
	reached("new.test")
	d.Status = api.DeployRollingBack
	w.Must(state.UpdateDeployment{Deployment: d})
	reached("old.test")
}
