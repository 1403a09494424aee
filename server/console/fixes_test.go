package console

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"slipway/api"
	"slipway/api/pb"
)

var fixButton = regexp.MustCompile(`<a class="do button[^"]*" href="/console/([^"]*)">([^<]*)</a>`)

// fixesOn returns the labels and the addresses of the buttons in a page's troubles.
func fixesOn(u user, address string) (labels string, addresses []string) {
	_, list, _ := strings.Cut(u.get(address).Body.String(), `<ul class="troubles">`)
	list, _, _ = strings.Cut(list, "</ul>")
	for _, m := range fixButton.FindAllStringSubmatch(list, -1) {
		labels, addresses = labels+m[2]+";", append(addresses, m[1])
	}
	return labels, addresses
}

func TestATroubleHasTheButtonThatFixesIt(t *testing.T) {
	u, f := newUser(t)
	back := &api.TroubleUndo{Release: "R11", Number: 11}
	for _, c := range []struct {
		want    string
		trouble api.Trouble
	}{
		{"Roll back to v11;", api.Trouble{Kind: api.TroubleRequests, Object: "web", Undo: back}},
		{"Cancel deployment;", api.Trouble{Kind: api.TroubleRequests, Undo: &api.TroubleUndo{Cancel: true}}},
		{"Roll back to v11;Add memory;",
			api.Trouble{Kind: api.TroubleService, Object: "web", Reason: api.ReasonOutOfMemory, Undo: back}},
		{"Restart;", api.Trouble{Kind: api.TroubleService, Object: "web", Reason: api.ReasonUnhealthy}},
		{"Set port;", api.Trouble{Kind: api.TroublePort, Object: "web", State: "wrong"}},
		{"", api.Trouble{Kind: api.TroublePort, Object: "shop/protection", State: "unprotected"}},
		{"Run again;", api.Trouble{Kind: api.TroubleTimer, Object: "invoices", State: "failed"}},
		{"Back up now;", api.Trouble{Kind: api.TroubleBackup, Object: "database", State: "late"}},
		{"", api.Trouble{Kind: api.TroubleBackup, Object: "web", State: "late"}},
		{"", api.Trouble{Kind: api.TroubleTimer, Object: "invoices", State: "waiting"}},
		{"", api.Trouble{Kind: api.TroubleService, Object: "web", Reason: api.ReasonUnhealthy, Cause: "node/n3"}},
		{"", api.Trouble{Kind: api.TroubleRequests, Object: "web", Advice: "roll back with: slipway rollback v11",
			Next: []string{"slipway rollback v11 -a shop"}}},
	} {
		c.trouble.App = "shop"
		f.troubles = []api.Trouble{c.trouble}
		for _, page := range []string{"", "apps/shop"} {
			labels, addresses := fixesOn(u, page)
			if labels != c.want {
				t.Errorf("page %q offers %q, want %q, for %+v", page, labels, c.want, c.trouble)
			}
			for _, address := range addresses {
				answers(t, u.get(address), http.StatusOK, "<form")
			}
		}
	}
}

func TestOnlyWhoMayRollBackGetsTheButton(t *testing.T) {
	users, f := guarded(t)
	f.troubles = []api.Trouble{{App: "shop", Kind: api.TroubleRequests, Object: "web", Summary: "requests are failing",
		Undo: &api.TroubleUndo{Release: "R11", Number: 11}}}
	answers(t, users["viewer"].get("apps/shop"), http.StatusOK, "requests are failing", "!rollback?")
	answers(t, users["viewer"].get(""), http.StatusOK, "requests are failing", "!rollback?")

	u := users["deployer-of-shop"]
	_, addresses := fixesOn(u, "apps/shop")
	if len(addresses) != 1 {
		t.Fatalf("the buttons lead to %q", addresses)
	}
	answers(t, u.post(addresses[0], filled(u.get(addresses[0]), url.Values{})), http.StatusSeeOther)
	if r := calls(t, f, "Rollback")[0].request.(*pb.ObjectRequest); r.GetId() != "R11" {
		t.Errorf("the rollback is %v", r)
	}
}

func TestButtonsFollowTheRoleForEachApp(t *testing.T) {
	u, f := newUser(t)
	f.tokens = map[string]api.Token{"admin": {Role: api.RoleDeployer, Apps: []api.AppName{"shop", "blog"},
		Also: []api.Access{{Role: api.RoleViewer}}}}
	f.listed = []api.AppInfo{{Name: "shop", Role: api.RoleViewer}, {Name: "blog", Role: api.RoleDeployer}}
	f.troubles = []api.Trouble{{App: "shop", Kind: api.TroublePort, State: "wrong"},
		{App: "blog", Kind: api.TroublePort, State: "wrong"}}
	if _, addresses := fixesOn(u, ""); len(addresses) != 1 || !strings.HasPrefix(addresses[0], "apps/blog/") {
		t.Errorf("the buttons lead to %q", addresses)
	}
}
