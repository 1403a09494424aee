package releases

import (
	"testing"

	"slipway/api"
	"slipway/internal/upstream"
)

// TestImportedDefaultsKeepTheirNames: the name of an image must be that of the image in the archive.
func TestImportedDefaultsKeepTheirNames(t *testing.T) {
	const former, silent = "postgis/postgis:17-3.5", "resources: {geo: {type: postgis}}"
	current := upstream.DefaultImage("postgis/postgis")
	for name, c := range map[string]struct {
		manifest, digest string
		names            imageNames
		want             string
	}{
		"exported by 0.5":           {silent, "sha256:1", nil, former},
		"exported with its name":    {silent, "sha256:1", imageNames{"resource-geo": current}, current},
		"without its image":         {silent, "", nil, current},
		"a name that is no default": {silent, "sha256:1", imageNames{"resource-geo": "other"}, current},
		"named in the manifest":     {"resources: {geo: {type: postgis, image: '" + current + "'}}", "sha256:1", nil, current},
	} {
		b := &api.Build{
			Manifest: c.manifest, Services: []api.ServiceSpec{{Name: "resource-geo", Resource: "postgis", Image: current}},
		}
		NameImportedDefaults(b, map[api.ServiceName]api.Image{"resource-geo": {Digest: c.digest}}, c.names)
		if got := b.Services[0].Image; got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
