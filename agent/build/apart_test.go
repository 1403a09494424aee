package build

import (
	"testing"
	"time"

	"slipway/api"
)

func TestWhoSharesTheCache(t *testing.T) {
	scope := func(app api.AppName, team *api.BuildTeam, fork bool) cacheScope {
		return (&Job{App: app, Build: api.BuildAssignment{Team: team, Fork: fork}}).cacheScope()
	}
	none, red, blue := &api.BuildTeam{}, &api.BuildTeam{Name: "red"}, &api.BuildTeam{Name: "blue"}
	laterRed := &api.BuildTeam{Name: "red", Created: time.Unix(1, 0)}
	for name, c := range map[string]struct {
		a, b        cacheScope
		app, shared bool
	}{
		"one app":               {scope("a", red, false), scope("a", red, false), true, true},
		"one team":              {scope("a", red, false), scope("b", red, false), false, true},
		"no team":               {scope("a", none, false), scope("b", none, false), false, true},
		"a team and no team":    {scope("a", red, false), scope("b", none, false), false, false},
		"a moved app":           {scope("a", red, false), scope("a", blue, false), false, false},
		"a team with that name": {scope("a", red, false), scope("b", laterRed, false), false, false},
		"a fork":                {scope("a", red, false), scope("b", red, true), false, false},
		"an older server":       {scope("a", nil, false), scope("b", nil, false), false, false},
	} {
		if app, shared := c.a.app == c.b.app, c.a.shared == c.b.shared; app != c.app || shared != c.shared {
			t.Errorf("%s: the same cache mounts: %t, the same steps: %t", name, app, shared)
		}
	}
}
