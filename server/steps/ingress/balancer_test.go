package ingress

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"slipway/api"
	"slipway/raftstore/state"
)

// balanced returns a service without a port for requests, behind some ports of the rack.
func balanced(name api.ServiceName, ports ...int) api.ServiceSpec {
	s := api.ServiceSpec{Name: name, Drain: web().Drain}
	for _, p := range ports {
		s.Balancers = append(s.Balancers, api.Balancer{Name: "raw", Port: p, Protocol: api.TCP, Target: p + 1})
	}
	return s
}

// release starts to deploy an app with some services.
func (h *hosts) release(app api.AppName, services ...api.ServiceSpec) error {
	h.ids++
	id := api.ReleaseID(fmt.Sprint("R", h.ids))
	if err := h.do(state.CreateRelease{Release: api.Release{ID: id, App: app, Services: services}}); err != nil {
		return err
	}
	return h.do(state.CreateDeployment{Deployment: api.Deployment{ID: api.DeploymentID(fmt.Sprint("D", h.ids)), App: app, Release: id}})
}

// TestAPortBelongsToOneApp: a deployment cannot take a port that another app, the rack or a host port has. The error says
// who has it, and what to do. An app gives a port up when a release without it is active, or when it is deleted.
func TestAPortBelongsToOneApp(t *testing.T) {
	h := newHosts(state.FormatNewest, "shop", "blog")
	h.must(t, h.do(state.ConfigureRack{Rack: state.Rack{Domain: "rack.test", HTTPPort: 80, HTTPSPort: 443}}))
	fixed := api.ServiceSpec{Name: "dns", HostPorts: []api.HostPort{{Host: 53, Port: 53, Protocol: api.TCP}}}
	h.must(t, h.release("shop", balanced("db", 5432), fixed))
	for port, want := range map[int]string{
		5432: "port 5432/tcp belongs to app shop (service db); choose another port in the manifest of app blog, or take it out of the manifest of app shop and deploy that first",
		53:   "port 53/tcp belongs to app shop (service dns)",
		443:  "port 443/tcp belongs to the rack, for HTTPS; choose another port for balancer raw",
		7420: "port 7420/tcp belongs to the rack, for its API",
	} {
		if err := h.release("blog", balanced("db", port)); api.CodeOf(err) != api.CodeConflict || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("port %d: %v\nwant %s", port, err, want)
		}
	}
	h.must(t, h.release("blog", fixed)) // two host ports are on different nodes
	h.end("shop", api.DeploySucceeded)
	h.must(t, h.release("shop", balanced("db", 5433)))
	if err := h.release("blog", balanced("db", 5432)); err == nil {
		t.Error("blog takes a port before shop has given it up")
	}
	h.end("shop", api.DeploySucceeded)
	h.must(t, h.release("blog", balanced("db", 5432)))
	h.must(t, h.do(state.DeleteApp{App: "shop"}))
	h.must(t, h.release("blog", balanced("db", 5433)))
}

// TestBalancedCopies: a copy of a service that has only balancers is ready when routers know it, and drains. While a
// release with another target port is deployed, each copy gets connections on the port of its own release.
func TestBalancedCopies(t *testing.T) {
	w := newRack(t, balanced("db", 5432))
	w.process("a", "db", api.HealthHealthy)
	w.step()
	r := w.View().Routes("shop")[0]
	if len(r.Hosts) != 0 || r.Scheme != api.SchemeTCP || len(r.Targets) != 1 || r.Targets[0].Addr != "10.0.0.1:0" || r.Balancers[0].PortOf("a") != 5433 {
		t.Fatalf("route %+v", r)
	}
	if p, _ := w.View().Process("a"); p.Ready {
		t.Error("the copy is ready before a router knows it")
	}

	next := balanced("db", 5432)
	next.Balancers[0].Target = 9000
	w.Must(state.CreateRelease{Release: api.Release{ID: "R2", App: "shop", Services: []api.ServiceSpec{next}}})
	key := api.ServiceKey{App: "shop", Service: "db"}
	w.Must(state.SetWant{Key: key, Want: []api.Want{{Release: "R2", Count: 1}, {Release: "R1", Count: 1}}})
	w.step()
	if r := w.View().Routes("shop")[0]; r.Balancers[0].Target != 9000 || r.Balancers[0].PortOf("a") != 5433 || r.Balancers[0].PortOf("b") != 9000 {
		t.Errorf("balancer %+v", r.Balancers[0])
	}
}

// TestEachPortHasOneOwner: in whatever order apps are deployed and deleted, a port never leads to two services.
func TestEachPortHasOneOwner(t *testing.T) {
	apps := []api.AppName{"a", "b", "c"}
	rapid.Check(t, func(t *rapid.T) {
		h := newHosts(state.FormatNewest, apps...)
		for range rapid.IntRange(1, 30).Draw(t, "steps") {
			app := rapid.SampledFrom(apps).Draw(t, "app")
			switch rapid.IntRange(0, 6).Draw(t, "what") {
			case 0, 1, 2:
				ports := rapid.SliceOfNDistinct(rapid.IntRange(1, 4), 2, 2, rapid.ID).Draw(t, "ports")
				if h.release(app, balanced("x", ports[0]), balanced("y", ports[1])) != nil {
					continue
				}
				for _, s := range []api.ServiceName{"x", "y"} {
					_ = h.do(state.SetWant{Key: api.ServiceKey{App: app, Service: s}, Want: []api.Want{{Release: api.ReleaseID(fmt.Sprint("R", h.ids)), Count: 1}}})
				}
			case 3, 4:
				a, _ := h.state.View().App(app)
				if a == nil {
					continue
				}
				d, ok := h.state.View().Deployment(a.Deployment)
				if !ok || d.Status.Ended() {
					continue
				}
				next := *d
				if next.Status = rapid.SampledFrom([]api.DeploymentStatus{api.DeploySucceeded, api.DeployFailed}).Draw(t, "status"); next.Status == api.DeploySucceeded {
					next.Receipt = &api.Receipt{Verified: true}
				} else {
					for _, s := range []api.ServiceName{"x", "y"} {
						_ = h.do(state.SetWant{Key: api.ServiceKey{App: app, Service: s}, Want: []api.Want{{Release: d.Previous, Count: 1}}})
					}
				}
				_ = h.do(state.UpdateDeployment{Deployment: next})
			case 5:
				_ = h.do(state.DeleteApp{App: app})
				_ = h.do(state.Reap{Apps: []api.AppName{app}})
			default:
				_ = h.do(state.CreateApp{App: api.App{Name: app}})
			}
			owners := map[int]string{}
			for _, r := range h.state.View().RouteTable().Routes {
				for _, b := range r.Balancers {
					if other := owners[b.Port]; other != "" {
						t.Fatalf("port %d leads to %s and to %s", b.Port, other, r.Key)
					}
					owners[b.Port] = r.Key.String()
				}
			}
		}
	})
}
