package control_test

import (
	"context"
	"regexp"
	"slices"
	"testing"

	"slipway/api"
	"slipway/api/pb"
	"slipway/server/control"
)

// TestNotesNameTheVolumesOfAnImageThatAreNotKept: a volume below such a path, or with a similar name, does not keep it.
func TestNotesNameTheVolumesOfAnImageThatAreNotKept(t *testing.T) {
	r, s := newRacingStore(t, func(c *control.Config) {
		c.ImageVolumes = func(context.Context, api.Image) ([]string, error) {
			return []string{"/cache", "/data/", "/data/files", "/database", "/var/lib/postgresql"}, nil
		}
	})
	r.addBuild("B1", `
services:
  web:
    image: x
    volumes: [data:/data, pg:/var/lib/postgresql/data]
    volumeOptions: [{emptyDir: {id: a, mountPath: /cache}}]
`, map[api.ServiceName]api.Image{"web": {Digest: "sha256:1"}})
	info, err := s.GetRelease(t.Context(), &pb.ObjectRequest{App: "shop", Id: string(r.release(s, "B1", "A", "1"))})
	if err != nil {
		t.Fatal(err)
	}
	var named []string
	for _, note := range info.Notes {
		if m := regexp.MustCompile(`^service web: its image has VOLUME "(.*)", which is not kept`).FindStringSubmatch(note); m != nil {
			named = append(named, m[1])
		}
	}
	if err != nil || !slices.Equal(named, []string{"/database", "/var/lib/postgresql"}) {
		t.Errorf("notes: %q, %v", info.Notes, err)
	}
}
