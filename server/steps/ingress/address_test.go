package ingress

import (
	"fmt"
	"strings"
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
)

// serve deploys an app with some routed services.
func (h *hosts) serve(t *testing.T, app api.AppName, names ...api.ServiceName) api.ReleaseID {
	t.Helper()
	h.ids++
	r := api.Release{ID: api.ReleaseID(fmt.Sprint("R", h.ids)), App: app}
	for _, name := range names {
		spec := web()
		spec.Name = name
		r.Services = append(r.Services, spec)
	}
	h.must(t, h.do(state.CreateRelease{Release: r}))
	h.must(t, h.do(state.CreateDeployment{Deployment: api.Deployment{ID: api.DeploymentID(fmt.Sprint("D", h.ids)), App: app, Release: r.ID}}))
	for _, name := range names {
		h.must(t, h.do(state.SetWant{Key: api.ServiceKey{App: app, Service: name}, Want: []api.Want{{Release: r.ID, Count: 1}}}))
	}
	h.end(app, api.DeploySucceeded)
	return r.ID
}

// prints checks a service's address, and that this and the long name lead to its app alone.
func (h *hosts) prints(t *testing.T, app api.AppName, service api.ServiceName, labels string) {
	t.Helper()
	key := api.ServiceKey{App: app, Service: service}
	if got := h.state.View().ActiveAddress(key); got != labels+".rack.test" {
		t.Errorf("%s has the address %s, want %s.rack.test", key, got, labels)
	}
	h.check(t, "the address", labels+".rack.test", string(app))
	h.check(t, "the long name", state.LongLabels(key)+".rack.test", string(app))
}

func refused(t *testing.T, err error, text string) {
	t.Helper()
	if api.CodeOf(err) != api.CodeConflict || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want a conflict with %q", err, text)
	}
}

func TestNewAppsHaveOneLabel(t *testing.T) {
	long := api.AppName(strings.Repeat("x", api.NameMax-len("--api")))
	h := newHosts(state.FormatV05-1, "old")
	h.serve(t, "old", "web", "api")
	before := h.state.View().RoutesVersion()
	h.must(t, h.do(state.RaiseFormat{To: state.FormatV05}))
	if h.state.View().RoutesVersion() != before {
		t.Error("the upgrade has changed the routes")
	}
	for _, app := range []api.AppName{"old", "shop", "shop-api", "ab", "one--two", long} {
		_ = h.do(state.CreateApp{App: api.App{Name: app}}) // old exists
		h.serve(t, app, "web", "api", "admin")
	}
	h.prints(t, "old", "web", "web.old")
	h.prints(t, "old", "api", "api.old")
	h.prints(t, "shop", "web", "shop")
	h.prints(t, "shop", "api", "shop--api")
	h.prints(t, "shop-api", "web", "shop-api")
	h.prints(t, "ab", "api", "api.ab")
	h.prints(t, "one--two", "web", "one--two")
	h.prints(t, "one--two", "api", "api.one--two")
	h.prints(t, long, "api", string(long)+"--api")
	h.prints(t, long, "admin", "admin."+string(long))
}

func TestNoAppTakesTheLabelOfAnother(t *testing.T) {
	h := newHosts(state.FormatNewest, "shop", "blog", "shop--docs")
	h.serve(t, "shop--docs", "web")
	h.serve(t, "shop", "web", "api", "docs")
	h.prints(t, "shop--docs", "web", "shop--docs")
	h.prints(t, "shop", "docs", "docs.shop")

	const taken = "is an address of service api of app shop"
	refused(t, h.do(state.CreateApp{App: api.App{Name: "shop--api"}}), taken)
	refused(t, h.do(state.BeginRename{App: "blog", Rename: api.Rename{To: "shop--api"}}), taken)
	refused(t, h.begin("blog", "shop--api.rack.test"), "belongs to app shop (service api)")
	blog := api.ServiceKey{App: "blog", Service: "web"}
	refused(t, h.do(state.AddDomains{Key: blog, Hosts: []string{"shop--later.rack.test"}}), "belongs to app shop")

	h.must(t, h.do(state.DeleteApp{App: "shop--docs"}))
	h.must(t, h.do(state.Reap{Apps: []api.AppName{"shop--docs"}}))
	h.prints(t, "shop", "docs", "docs.shop")
	h.must(t, h.do(state.UndeleteApp{App: "shop--docs", Deployment: "D0"}))
	h.remove(t, "shop--docs")
	h.purge(t, "shop--docs")
	h.prints(t, "shop", "docs", "shop--docs")

	h.serve(t, "shop", "web")
	refused(t, h.do(state.CreateApp{App: api.App{Name: "shop--api"}}), taken) // a rollback brings it back

	h.must(t, h.deploy("blog", "news--api.rack.test"))
	refused(t, h.do(state.CreateApp{App: api.App{Name: "news"}}), "host news--api.rack.test belongs to app blog")
	refused(t, h.do(state.BeginRename{App: "shop", Rename: api.Rename{To: "news"}}), "belongs to app blog")
	h.must(t, h.deploy("blog"))
	h.must(t, h.do(state.CreateApp{App: api.App{Name: "news"}}))
	h.serve(t, "news", "web", "api")
	h.prints(t, "news", "api", "news--api")
}

func TestLabelsFollowTheDomain(t *testing.T) {
	h := newHosts(state.FormatNewest, "shop", "blog")
	h.serve(t, "shop", "api")
	h.prints(t, "shop", "api", "shop--api") // not shop, which it would lose with a second service
	h.check(t, "the only service keeps its label", "shop--api.rack.test", "shop")
	h.must(t, h.do(state.SetDomain{Domain: "new.test"}))
	h.serve(t, "shop", "api", "web")
	want := api.Redirect{From: "shop--api.rack.test", To: "shop--api.new.test", Status: 307}
	if got := fmt.Sprint(h.state.View().Routes("shop")[0].Redirects); !strings.Contains(got, fmt.Sprint(want)) {
		t.Errorf("the redirects are %s", got)
	}
	refused(t, h.begin("blog", "shop--api.rack.test"), "belongs to app shop")
}

// TestALinkFollowsTheMainService: a process is not kept if the URL of its link leads to another service afterwards.
func TestALinkFollowsTheMainService(t *testing.T) {
	for format, kept := range map[uint32]bool{state.FormatV05 - 1: true, state.FormatV05: false} {
		h := newHosts(format, "shop")
		front := web()
		front.Name, front.Paths = "front", []api.HostPath{{Path: "/"}}
		worker := api.ServiceSpec{Name: "worker", Links: []api.ServiceLink{{Service: "web", Routed: true}}}
		h.must(t, h.do(state.CreateBuild{Build: api.Build{ID: "B1", App: "shop"}}))
		for id, services := range map[api.ReleaseID][]api.ServiceSpec{"R1": {web(), worker}, "R2": {front, web(), worker}} {
			h.must(t, h.do(state.CreateRelease{Release: api.Release{ID: id, App: "shop", Build: "B1", Services: services,
				ServiceDigests: map[api.ServiceName]string{"worker": "same"}}}))
		}
		if got := h.state.View().SameProcesses("R1", "R2", "worker"); got != kept {
			t.Errorf("format %d: the worker is kept: %t", format, got)
		}
	}
}
