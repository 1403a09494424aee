package control

import (
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
)

func TestATeamCannotNameItsWayToARepository(t *testing.T) {
	h := &state.GitHost{GitHost: api.GitHost{Allow: []string{"acme/shop=shop-*", "web/*=team:web"}}}
	for _, c := range []struct {
		repository string
		app        api.App
		want       bool
	}{
		{"Acme/Shop", api.App{Name: "shop-x"}, true},
		{"acme/shop", api.App{Name: "shop-x", Team: "web"}, false},
		{"web/site", api.App{Name: "site", Team: "web"}, true},
		{"web/site", api.App{Name: "site", Team: "other"}, false},
		{"web/site", api.App{Name: "site"}, false},
	} {
		if h.Allows(c.repository, &c.app) != c.want {
			t.Errorf("%+v", c)
		}
	}
}
