package state

import (
	"fmt"
	"strings"
	"testing"

	"slipway/api"
)

func TestWhoGetsAUserNamespace(t *testing.T) {
	says := func(yes bool) api.ServiceSpec {
		return api.ServiceSpec{Security: api.SecurityContext{DisableHostUsers: &yes}}
	}
	plain, tuned := api.ServiceSpec{}, api.ServiceSpec{Sysctls: map[string]string{"net.core.somaxconn": "1"}}
	shop, fork := api.App{Name: "shop", Team: "red"}, api.App{Name: "shop-1", Team: "red", Preview: &api.PreviewOf{Fork: true}}
	for i, c := range []struct {
		rack api.UserNamespaces
		app  api.App
		spec api.ServiceSpec
		want string
	}{
		{"", shop, plain, "<nil>"},
		{"", shop, says(true), "&{team/red true}"},
		{"", fork, plain, "&{app/shop-1 false}"},
		{"", fork, tuned, "&{app/shop-1 false}"},
		{"", fork, says(false), "&{app/shop-1 false}"},
		{api.NamespacesDefault, shop, plain, "&{team/red false}"},
		{api.NamespacesDefault, api.App{Name: "blog"}, plain, "&{app/blog false}"},
		{api.NamespacesDefault, shop, says(false), "<nil>"},
		{api.NamespacesDefault, shop, tuned, "<nil>"},
		{api.NamespacesDefault, shop, api.ServiceSpec{Mounts: []api.Mount{{Share: "files:/x"}}}, "<nil>"},
		{api.NamespacesRequired, shop, says(false), "&{team/red true}"},
	} {
		s := newStory(t, FormatNewest)
		s.do("ann", PutSettings{Settings: api.RackSettings{UserNamespaces: c.rack}})
		if got := fmt.Sprint(s.View().NamespaceOf(&c.app, &c.spec)); got != c.want {
			t.Errorf("case %d: %s, want %s", i, got, c.want)
		}
	}
}

func TestAnUpgradeChangesNoUsers(t *testing.T) {
	for apps, want := range []api.UserNamespaces{api.NamespacesDefault, api.NamespacesAsked} {
		s := newStory(t, formatVolumes)
		s.do("rack", ConfigureRack{Rack: Rack{Name: "test", ClusterID: "c"}})
		for range apps {
			s.do("ann", CreateApp{App: api.App{Name: "shop"}})
		}
		s.do("ann", RaiseFormat{To: FormatNewest})
		s.do("rack", ConfigureRack{Rack: Rack{Name: "test", ClusterID: "c", Domain: "rack.test"}})
		s.do("ann", PutSettings{Settings: api.RackSettings{KeepReleases: 5}})
		if got := s.View().UserNamespaces(); got != want {
			t.Errorf("a rack with %d apps has %s", apps, got)
		}
	}
}

func TestRequiredUserNamespacesNeedEveryNode(t *testing.T) {
	node := func(has string) RegisterNode {
		return RegisterNode{Node: api.Node{ID: "n1", Name: "one", Capacity: api.Amount{CPU: 1, Memory: 1},
			Attributes: map[string]string{api.AttributeUserNamespaces: has}}}
	}
	s, require := newStory(t, FormatNewest), PutSettings{Settings: api.RackSettings{UserNamespaces: api.NamespacesRequired}}
	refused := func(cmd Command) {
		t.Helper()
		r := s.Apply(s.View().Index()+1, Entry{At: s.now, Command: cmd})
		if r.Err == nil || !strings.Contains(r.Err.Message, "node one, which has none") {
			t.Errorf("%s: %v", cmd.Type(), r.Err)
		}
	}
	s.do("rack", node("false"))
	refused(require)
	s.do("rack", node("true"))
	s.do("ann", require)
	refused(node(""))
}
