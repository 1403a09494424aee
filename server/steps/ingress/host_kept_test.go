package ingress

import (
	"os"
	"reflect"
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

const reserved = "is reserved for a deleted app"

func (h *hosts) create(t *testing.T, app api.AppName, team api.TeamName) {
	t.Helper()
	if _, ok := h.state.View().Team(team); !ok && team != "" {
		h.must(t, h.do(state.PutTeam{Team: api.Team{Name: team}, New: true}))
	}
	h.must(t, h.do(state.CreateApp{App: api.App{Name: app, Team: team}}))
}

func (h *hosts) remove(t *testing.T, app api.AppName) {
	t.Helper()
	h.must(t, h.do(state.DeleteApp{App: app}))
	h.must(t, h.do(state.Reap{Apps: []api.AppName{app}}))
}

func (h *hosts) purge(t *testing.T, app api.AppName) {
	t.Helper()
	for d := range h.state.View().DeletedAppsNamed(app) {
		h.must(t, h.do(state.PurgeApp{ID: d.ID}))
	}
}

func TestADeletedAppKeepsItsNamesUntilItIsPurged(t *testing.T) {
	names := []string{"shop.rack.test", "web.shop.rack.test", "shop--new.rack.test", "*.shop.rack.test", "*.rack.test",
		"www.example.com", "*.example.com", "one.tenants.test", "*.tenants.test"}
	for _, format := range []uint32{state.FormatV05, state.FormatV06} {
		for _, host := range names {
			h := newHosts(format)
			h.create(t, "shop", "red")
			h.create(t, "blog", "blue")
			h.must(t, h.deploy("shop", "www.example.com", "*.tenants.test"))
			h.must(t, h.do(state.DeleteApp{App: "shop"}))
			if format == state.FormatV06 { // the log of an older format must replay as it was written
				refused(t, h.begin("blog", host), reserved)
				h.must(t, h.do(state.Reap{Apps: []api.AppName{"shop"}}))
				refused(t, h.begin("blog", host), reserved)
				h.purge(t, "shop")
			}
			h.must(t, h.deploy("blog", host))
			h.check(t, "the name is free", host, "blog")
		}
	}
}

// TestAWaitingAppGetsNoNameOfADeletedOne: blog has had the address of shop, and its manifest still asks for it.
func TestAWaitingAppGetsNoNameOfADeletedOne(t *testing.T) {
	const host = "shop.rack.test"
	for then, c := range map[string]struct {
		do    func(*hosts)
		owner string
	}{
		"created again": {func(h *hosts) { h.create(t, "shop", ""); h.serve(t, "shop", "web") }, "shop"},
		"undeleted": {func(h *hosts) {
			h.must(t, h.do(state.UndeleteApp{App: "shop", Deployment: "DBACK"}))
			h.end("shop", api.DeploySucceeded)
		}, "shop"},
		"purged": {func(h *hosts) { h.purge(t, "shop") }, "blog"},
		"moved":  {func(h *hosts) { h.must(t, h.do(state.MoveHost{Host: host, App: "blog"})) }, "blog"},
	} {
		h := newHosts(state.FormatNewest, "shop", "blog")
		h.serve(t, "shop", "web")
		h.must(t, h.do(state.MoveHost{Host: host, App: "blog"}))
		h.must(t, h.deploy("blog", host))
		h.must(t, h.do(state.MoveHost{Host: host, App: "shop"}))
		h.remove(t, "shop")
		h.must(t, h.deploy("blog", host))
		h.check(t, "shop is deleted", host)
		c.do(h)
		h.check(t, then, host, c.owner)
	}
}

func TestTheRackDomainTakesNoName(t *testing.T) {
	for _, host := range []string{"shop--api.new.test", "shop.new.test", "web.gone.new.test", "gone--api.new.test"} {
		h := newHosts(state.FormatNewest, "shop", "blog", "gone")
		h.serve(t, "gone", "web", "api")
		h.remove(t, "gone")
		h.must(t, h.deploy("blog", host))
		refused(t, h.do(state.SetDomain{Domain: "new.test"}), "host "+host+" belongs to app blog")
		refused(t, h.do(state.ConfigureRack{Rack: state.Rack{Domain: "new.test"}}), "belongs to app blog")
	}

	h := newHosts(state.FormatNewest, "shop", "blog")
	h.serve(t, "shop", "web")
	refused(t, h.do(state.SetDomain{Domain: "shop.rack.test"}), "would clash")
	h.must(t, h.do(state.SetDomain{Domain: "test"}))
	refused(t, h.do(state.CreateApp{App: api.App{Name: "rack"}}), "would clash")
	refused(t, h.begin("blog", "shop.rack.test"), "belongs to app shop")
}

// TestAnUpgradeChangesNoAddress opens a state that version 0.5.0 wrote, with every clash that it allowed:
//
//   - bb took two addresses of later while that was deleted, and later was undeleted.
//   - bb had news--api before the app news was created.
//   - The service docs of shop got its label when the app shop--docs was deleted.
//   - bb took the address and the domain of gone, which is still deleted.
func TestAnUpgradeChangesNoAddress(t *testing.T) {
	stored, err := os.Open("../../../raftstore/state/testdata/released/0.5.0-hosts.snapshot")
	if err != nil {
		t.Fatal(err)
	}
	defer stored.Close()
	h := &hosts{ids: 1000}
	h.state, err = state.Decode(stored)
	h.must(t, err)
	h.index = h.state.View().Index()
	routes := h.state.View().RouteTable().Routes
	unchanged := func(when string) {
		t.Helper()
		v := h.state.View()
		for key, want := range map[api.ServiceKey]string{
			{App: "later", Service: "web"}: "web.later", {App: "later", Service: "api"}: "later--api",
			{App: "news", Service: "web"}: "news", {App: "news", Service: "api"}: "api.news",
			{App: "shop", Service: "docs"}: "shop--docs", {App: "bb", Service: "web"}: "bb",
		} {
			if got := v.ActiveAddress(key); got != want+".rack.test" {
				t.Errorf("%s: %s has the address %s, want %s.rack.test", when, key, got, want)
			}
		}
		if cmds, _ := Step(v, state.Everything(), steps.Input{}); len(cmds) > 0 {
			t.Errorf("%s: the leader changes the routes: %+v", when, cmds)
		}
		if now := v.RouteTable().Routes; !reflect.DeepEqual(now, routes) {
			t.Errorf("%s: the routes are\n%+v\nand were\n%+v", when, now, routes)
		}
	}
	unchanged("with the new program")
	h.must(t, h.do(state.RaiseFormat{To: state.FormatNewest}))
	unchanged("after the upgrade")

	taken := []string{"later.rack.test", "api.later.rack.test", "news--api.rack.test", "gone.rack.test", "www.gone.test"}
	h.must(t, h.deploy("bb", taken...))
	h.must(t, h.do(state.UndeleteApp{App: "gone", Deployment: "DBACK"}))
	h.remove(t, "news")
	h.create(t, "news", "red")
	for _, host := range taken {
		h.check(t, "every app can still be deployed", host, "bb")
	}
}
