package manifest

import (
	"testing"

	"slipway/api"
	"slipway/internal/upstream"
)

func TestWhichDefaultImageAResourceGets(t *testing.T) {
	const former = "postgis/postgis:17-3.5"
	current := upstream.DefaultImage("postgis/postgis")
	for name, c := range map[string]struct {
		keys, kept string
		want       string
	}{
		"a new one":                   {want: current},
		"an existing one":             {kept: former, want: former},
		"it had another type":         {kept: "postgres:17", want: current},
		"it had another tag":          {kept: "postgis/postgis:16-3.4", want: "postgis/postgis:16-3.4"},
		"it had an image of its own":  {kept: "own/postgis:16", want: current},
		"the manifest names a tag":    {keys: "options: {version: 16-3.4}", kept: former, want: "postgis/postgis:16-3.4"},
		"the manifest names an image": {keys: "image: own", kept: former, want: "own"},
	} {
		text := "resources: {geo: {type: postgis, " + c.keys + "}}"
		m, err := Load(text, Options{KeptDefaults: map[api.ServiceName]string{"resource-geo": c.kept}})
		if err != nil {
			t.Fatal(err)
		}
		if got := m.Resources[0].Service.Spec.Image; got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
		if left := LeavesImages(text); left["resource-geo"] != (c.keys == "") || !left["resource-geo-pool"] {
			t.Errorf("%s: the manifest leaves %v", name, left)
		}
	}
}
