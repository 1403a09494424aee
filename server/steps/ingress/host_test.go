package ingress

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// hosts is a rack in which the tests begin and end each deployment themselves.
type hosts struct {
	state *state.State
	index uint64
	ids   int
}

func newHosts(format uint32, apps ...api.AppName) *hosts {
	h := &hosts{state: state.New()}
	if format > state.FormatFirst {
		h.do(state.RaiseFormat{To: format})
	}
	h.do(state.ConfigureRack{Rack: state.Rack{Domain: "rack.test"}})
	for _, a := range apps {
		h.do(state.CreateApp{App: api.App{Name: a}})
	}
	return h
}

// do applies a command, and then all decisions of the step at once, as the leader does.
func (h *hosts) do(c state.Command) error {
	h.index++
	at := time.Unix(int64(h.index), 0).UTC()
	r := h.state.Apply(h.index, state.Entry{At: at, Actor: "ann", Command: c})
	cmds, _ := Step(h.state.View(), r.Changes, steps.Input{Now: at})
	entries := make([]state.Entry, len(cmds))
	for i, cmd := range cmds {
		entries[i] = state.Entry{At: at, Actor: "rack", Command: cmd}
	}
	if len(entries) > 0 {
		h.index++
		h.state.ApplyAll(h.index, entries)
	}
	if r.Err != nil {
		return r.Err
	}
	return nil
}

// begin starts to deploy a release whose service web has the given domains.
func (h *hosts) begin(app api.AppName, domains ...string) error {
	h.ids++
	spec := web()
	spec.Domains = domains
	release := api.ReleaseID(fmt.Sprint("R", h.ids))
	if err := h.do(state.CreateRelease{Release: api.Release{ID: release, App: app, Services: []api.ServiceSpec{spec}}}); err != nil {
		return err
	}
	if err := h.do(state.CreateDeployment{Deployment: api.Deployment{ID: api.DeploymentID(fmt.Sprint("D", h.ids)), App: app, Release: release}}); err != nil {
		return err
	}
	return h.do(state.SetWant{Key: api.ServiceKey{App: app, Service: "web"}, Want: []api.Want{{Release: release, Count: 1}}})
}

// end ends the deployment in progress of an app.
func (h *hosts) end(app api.AppName, status api.DeploymentStatus) {
	a, ok := h.state.View().App(app)
	if !ok {
		return
	}
	d, ok := h.state.View().Deployment(a.Deployment)
	if !ok || d.Status.Ended() {
		return
	}
	next := *d
	if next.Status = status; status == api.DeploySucceeded {
		next.Receipt = &api.Receipt{Verified: true}
	} else {
		_ = h.do(state.SetWant{Key: api.ServiceKey{App: app, Service: "web"}, Want: []api.Want{{Release: d.Previous, Count: 1}}})
	}
	_ = h.do(state.UpdateDeployment{Deployment: next})
}

// deploy makes a deployment that succeeds.
func (h *hosts) deploy(app api.AppName, domains ...string) error {
	err := h.begin(app, domains...)
	if err == nil {
		h.end(app, api.DeploySucceeded)
	}
	return err
}

// leads returns the apps that get the requests for a host.
func (h *hosts) leads(host string) (apps []string) {
	for _, r := range h.state.View().RouteTable().Routes {
		if slices.Contains(r.Hosts, host) {
			apps = append(apps, string(r.Key.App))
		}
	}
	return apps
}

func (h *hosts) check(t *testing.T, when, host string, want ...string) {
	t.Helper()
	if got := h.leads(host); !slices.Equal(got, want) {
		t.Errorf("%s: %s leads to %q, want %q", when, host, got, want)
	}
	if broken := h.state.View().Check(); len(broken) > 0 {
		t.Errorf("%s: %q", when, broken)
	}
}

func (h *hosts) must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestAnAppCannotTakeTheDomainOfAnother: an app cannot take a domain of another app, for example with a copy of its
// manifest. Nor can it take an address of another app, or a wildcard that includes one. The error says which app has
// the name, and what the user can do.
func TestAnAppCannotTakeTheDomainOfAnother(t *testing.T) {
	h := newHosts(state.FormatNewest, "shop", "a-copy", "blog")
	h.must(t, h.deploy("shop", "www.example.com", "*.tenants.example.com"))
	for _, c := range []struct{ host, want string }{
		{"www.example.com", "host www.example.com belongs to app shop (service web); take it out of the manifest of app a-copy, or hand it over: slipway domains move www.example.com a-copy"},
		{"web.shop.rack.test", "host web.shop.rack.test belongs to app shop (service web)"},
		{"shop.rack.test", "host shop.rack.test belongs to app shop"},
		{"*.shop.rack.test", "host *.shop.rack.test belongs to app shop"},
		{"*.rack.test", "host *.rack.test meets blog.rack.test of app blog; take it out of the manifest of app a-copy, or hand it over: slipway domains move '*.rack.test' a-copy"},
		{"*.example.com", "host *.example.com meets www.example.com of app shop (service web)"},
		{"one.tenants.example.com", "host one.tenants.example.com meets *.tenants.example.com of app shop (service web)"},
	} {
		if err := h.begin("a-copy", c.host); api.CodeOf(err) != api.CodeConflict || !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%s: %v\nwant %s", c.host, err, c.want)
		}
	}
	h.check(t, "after that", "www.example.com", "shop")
	h.check(t, "after that", "shop.rack.test", "shop")
	h.must(t, h.deploy("a-copy", "copy.example.com", "two.one.tenants.example.com"))
	h.must(t, h.deploy("shop", "www.example.com"))

	h.must(t, h.deploy("blog", "docs.rack.test", "one.tenants.example.com")) // shop has given up the wildcard
	if err := h.do(state.CreateApp{App: api.App{Name: "docs"}}); api.CodeOf(err) != api.CodeConflict || !strings.Contains(err.Error(), "host docs.rack.test belongs to app blog") {
		t.Errorf("an app whose address another one has: %v", err)
	}
	h.must(t, h.do(state.DeleteApp{App: "shop"}))
	h.check(t, "shop was deleted", "www.example.com")
	h.must(t, h.deploy("a-copy", "www.example.com"))
	h.check(t, "its names are free", "www.example.com", "a-copy")
}

// TestADomainMovesWhenTheOtherAppIsReady: a domain moves to another app when the release of that app is active. Until
// then, and if the deployment fails, the old app gets the requests.
func TestADomainMovesWhenTheOtherAppIsReady(t *testing.T) {
	const host = "www.example.com"
	h := newHosts(state.FormatNewest, "new", "old")
	h.must(t, h.deploy("old", host))
	h.must(t, h.do(state.MoveHost{Host: host, App: "new"}))
	h.check(t, "the move is intended", host, "old")
	h.must(t, h.begin("new", host))
	h.check(t, "the new app starts", host, "old")
	h.end("new", api.DeployFailed)
	h.check(t, "it failed", host, "old")
	h.must(t, h.begin("new", host))
	h.end("new", api.DeploySucceeded)
	h.check(t, "it is active", host, "new")

	h.must(t, h.deploy("old", host)) // its manifest still has the domain, and the deployment succeeds without it
	h.check(t, "the old app is deployed once more", host, "new")
	h.must(t, h.deploy("new"))
	h.check(t, "the new app lets go", host, "old")
	h.must(t, h.deploy("old"))
	h.check(t, "nobody asks for it", host)
	if err := h.do(state.MoveHost{Host: host, App: "new"}); err == nil || !strings.Contains(err.Error(), "belongs to nobody") {
		t.Errorf("a free name is moved: %v", err)
	}
}

// TestDomainsOfAnOldRackStayWhereTheyAre: in the first format, two apps can have the same domain, and the one whose
// name sorts first gets the requests. It keeps the domain when the upgrade is finished, and both apps can still be
// deployed.
func TestDomainsOfAnOldRackStayWhereTheyAre(t *testing.T) {
	h := newHosts(state.FormatFirst, "alpha", "beta", "web")
	h.must(t, h.deploy("beta", "www.example.com", "web.web.rack.test"))
	h.must(t, h.deploy("alpha", "www.example.com"))
	h.must(t, h.deploy("web"))
	h.check(t, "before", "www.example.com", "alpha", "beta")
	h.must(t, h.do(state.RaiseFormat{To: state.FormatNewest}))
	h.check(t, "after", "www.example.com", "alpha")
	h.check(t, "after", "web.web.rack.test", "beta")
	h.check(t, "after", "web.rack.test", "web")
	h.must(t, h.deploy("beta", "www.example.com", "web.web.rack.test"))
	h.must(t, h.deploy("alpha", "www.example.com"))
	h.check(t, "both deployed", "www.example.com", "alpha")
	h.must(t, h.do(state.MoveHost{Host: "web.web.rack.test", App: "web"}))
	h.check(t, "its own address", "web.web.rack.test", "web")
	h.must(t, h.do(state.DeleteApp{App: "alpha"}))
	h.check(t, "alpha is gone", "www.example.com", "beta")
}

// TestEachHostHasOneOwner: in whatever order apps are deployed and deleted, and domains moved, a host never leads to
// more than one app. It belongs to no app only if no active release asks for it, or if a deleted app keeps it.
func TestEachHostHasOneOwner(t *testing.T) {
	apps := []api.AppName{"a", "b", "c"}
	names := []string{"x.test", "*.test", "y.test", "web.a.rack.test", "b.rack.test", "*.rack.test", "c.rack.test"}
	rapid.Check(t, func(t *rapid.T) {
		h := newHosts(uint32(rapid.IntRange(state.FormatFirst, state.FormatNewest).Draw(t, "format")), apps...)
		for range rapid.IntRange(1, 40).Draw(t, "steps") {
			app := rapid.SampledFrom(apps).Draw(t, "app")
			domains := rapid.SliceOfNDistinct(rapid.SampledFrom(names), 0, 3, rapid.ID).Draw(t, "domains")
			switch rapid.IntRange(0, 7).Draw(t, "what") {
			case 0, 1, 2:
				_ = h.begin(app, domains...)
			case 3, 4:
				h.end(app, rapid.SampledFrom([]api.DeploymentStatus{api.DeploySucceeded, api.DeployFailed}).Draw(t, "status"))
			case 5:
				_ = h.do(state.MoveHost{Host: rapid.SampledFrom(names).Draw(t, "name"), App: app})
			case 6:
				_ = h.do(state.DeleteApp{App: app})
				_ = h.do(state.Reap{Apps: []api.AppName{app}})
			default:
				_ = h.do(state.CreateApp{App: api.App{Name: app}})
				_ = h.do(state.RaiseFormat{To: state.FormatNewest})
			}
			v := h.state.View()
			if broken := v.Check(); len(broken) > 0 {
				t.Fatalf("%q", broken)
			}
			if v.Format() >= state.FormatNewest {
				h.owned(t, names)
			}
		}
	})
}

func (h *hosts) owned(t *rapid.T, names []string) {
	v := h.state.View()
	for _, host := range names {
		leads := h.leads(host)
		if len(leads) > 1 {
			t.Fatalf("%s leads to %q", host, leads)
		}
		for a := range v.Apps() {
			r, ok := v.Release(a.Release)
			if ok && !a.Deleting && slices.Contains(state.HostsOf(r.Services), host) && v.Host(host).App == "" &&
				len(v.KeptFrom(a.Name, host)) == 0 {
				t.Fatalf("%s is asked for by the active release of %s, and belongs to nobody: %+v", host, a.Name, v.Host(host))
			}
		}
	}
}

// TestUndeleteTakesNoNameFromAWildcard: the app comes back and is deployed without the name. It gets it when the
// wildcard is given up, or by a move.
func TestUndeleteTakesNoNameFromAWildcard(t *testing.T) {
	const host, wildcard = "shop.example.com", "*.example.com"
	for then, c := range map[string]struct {
		do    func(*hosts) error
		owner []string
	}{
		"it is deployed again": {func(h *hosts) error { return h.deploy("shop", host) }, nil},
		"the wildcard goes":    {func(h *hosts) error { return h.deploy("blog") }, []string{"shop"}},
		"its app goes":         {func(h *hosts) error { return h.do(state.DeleteApp{App: "blog"}) }, []string{"shop"}},
		"its app names it":     {func(h *hosts) error { return h.deploy("blog", wildcard, host) }, []string{"blog"}},
		"the name is moved":    {func(h *hosts) error { return h.do(state.MoveHost{Host: host, App: "shop"}) }, []string{"shop"}},
	} {
		h := newHosts(state.FormatNewest, "shop", "blog")
		h.must(t, h.deploy("shop", host, "shop.test"))
		h.must(t, h.do(state.DeleteApp{App: "shop"}))
		h.must(t, h.do(state.Reap{Apps: []api.AppName{"shop"}}))
		h.must(t, h.deploy("blog", wildcard))
		h.must(t, h.do(state.UndeleteApp{App: "shop", Deployment: "DBACK"}))
		h.end("shop", api.DeploySucceeded)
		h.check(t, "undeleted", host)
		h.check(t, "undeleted", wildcard, "blog")
		h.check(t, "undeleted", "shop.test", "shop")
		h.must(t, c.do(h))
		h.check(t, then, host, c.owner...)
	}
}
