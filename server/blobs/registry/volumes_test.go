package registry

import (
	"slices"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"slipway/api"
)

func TestVolumesOfAnImage(t *testing.T) {
	r := newTestRegistry(t, nil)
	img, err := mutate.Config(randomImage(t, 1), v1.Config{
		Volumes: map[string]struct{}{"/var/www": {}, "/data": {}, "/tmp": {}}, Labels: map[string]string{"slipway.volumes": "/data/"},
	})
	if err != nil {
		t.Fatal(err)
	}
	index := mutate.AppendManifests(empty.Index, mutate.IndexAddendum{Add: img})
	if err := remote.WriteIndex(r.ref(t, "shop:all"), index, as("admin")); err != nil {
		t.Fatal(err)
	}
	both := []api.Volume{{Path: "/data", FromImage: true}, {Path: "/var/www", FromImage: true, Inherited: true}}
	for digest, want := range map[string][]api.Volume{
		r.push(t, "shop:one", img): both, digestOf(t, index): both, r.push(t, "shop:none", randomImage(t, 1)): nil,
	} {
		got, err := r.Volumes(t.Context(), api.Image{Repository: "shop", Digest: digest})
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s has %v, want %v; %v", digest, got, want, err)
		}
	}
	for _, digest := range []string{digestOf(t, randomImage(t, 1)), "sha256:1", ""} {
		if got, err := r.Volumes(t.Context(), api.Image{Repository: "shop", Digest: digest}); err == nil {
			t.Errorf("image %q, which is not there, has %v", digest, got)
		}
	}
}
