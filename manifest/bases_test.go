package manifest_test

import (
	"slices"
	"strings"
	"testing"

	"slipway/api"
	"slipway/manifest"
)

func TestBuildsFromOtherServices(t *testing.T) {
	t.Parallel()
	const start = "services:\n  a:\n    build:\n      args: [A=1]\n      images:\n        "
	m, err := manifest.Load(start+"shop/base:1: b\n  b: {}", manifest.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if got := m.Builds()[0].Build.Images; !slices.Equal(got, []api.BaseImage{{Name: "shop/base:1", Service: "b"}}) {
		t.Errorf("stored as %q", got)
	}
	for rest, want := range map[string]string{
		"x: b":                  "line 6: service a is built from a service that does not exist: b",
		"x:":                    "line 6: service a is built from a service that does not exist",
		"x: b\n  b: {image: c}": "line 6: service a is built from service b, which is not built",
		"x=y: b\n  b: {}":       "line 6: service a: a build cannot use an image under the name",
		"scratch: b\n  b: {}":   "line 6: service a: a build cannot use an image under the name",
		"x: a":                  "line 6: services are built from each other in a circle: a → a",

		"x: b\n  b: {build: {images: {x: a}}}": "line 7: services are built from each other in a circle: a → b → a",
	} {
		if _, err := manifest.Load(start+rest, manifest.Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", rest, err, want)
		}
	}
}
