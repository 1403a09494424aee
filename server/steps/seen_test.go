package steps

import (
	"testing"

	"slipway/api"
)

func TestStrayAdviceFitsTheApp(t *testing.T) {
	spec := &api.ServiceSpec{Name: "web", Volumes: []api.Volume{{Name: "kept", Path: "/kept"}}}
	for _, c := range []struct {
		stray api.Stray
		held  bool
		want  string
	}{
		{api.Stray{Path: "/up"}, false, `Add this to service web and deploy: volumes: ["up:/up"]`},
		{api.Stray{Path: "/up"}, true, "To add a volume, run: slipway volumes add /up --service web -a shop"},
		{api.Stray{Path: "/my up"}, true, "To add a volume, run: slipway volumes add '/my up' --service web -a shop"},
		{api.Stray{Path: "/app/a.db", SQLite: true, Beside: true}, true,
			"Let the app open /data/a.db. To add a volume, run: slipway volumes add /data --service web -a shop"},
		{api.Stray{Path: "/kept/up"}, true, ""},
	} {
		if got := StrayAdvice("shop", spec, []api.Stray{c.stray}, c.held); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
