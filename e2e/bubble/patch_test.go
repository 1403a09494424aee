package bubble

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"testing"
	"time"

	"slipway/api"
	"slipway/runtime/fake"
)

// followTag returns what the build of an upgrade fetches, if the test has set that.
func (l *ledger) followTag(a *api.Assignment) (map[api.ServiceName]api.Image, error) {
	var tagged *api.Image
	if l != nil && len(a.Build.Services) == 1 {
		l.with(func() { tagged = l.tagged })
	}
	switch {
	case tagged == nil:
		return nil, nil
	case tagged.Digest == "":
		return nil, errors.New("429 Too Many Requests")
	}
	return map[api.ServiceName]api.Image{a.Build.Services[0].Name: *tagged}, nil
}

func (l *ledger) programOf(ref string) fake.Program {
	crashes := false
	l.with(func() { crashes = ref == l.crashing })
	if crashes {
		return func(context.Context, *fake.Process) int { return 1 }
	}
	return l.program
}

// publishPostgres points the database's tag to a new image, which it stores in the rack's registry.
func (s *ledgerApp) publishPostgres(version string) api.Image {
	var layer, image, archive bytes.Buffer
	s.tarOf(&layer, "app", version)
	s.tarOf(&image, "layer.tar", layer.String(), "manifest.json", `[{"Config":"config.json","Layers":["layer.tar"]}]`,
		"config.json", fmt.Sprintf(`{"config":{"Env":["PG_VERSION=%s"]},"rootfs":{"type":"layers","diff_ids":["sha256:%x"]}}`,
			version, sha256.Sum256(layer.Bytes())))
	described, _ := json.Marshal(map[string]string{"manifest": s.manifest})
	packed := gzip.NewWriter(&archive)
	s.tarOf(packed, "build.json", string(described), "web.B1.tar", image.String(), "uploads.B1.tar", image.String(),
		"resource-usual.B1.tar", s.imageOf("resource-usual"))
	s.must(nil, packed.Close())
	b, err := s.ImportBuild(s.ctx, "shop", &archive)
	s.must(nil, err)
	s.ledger.with(func() { s.ledger.tagged = new(b.Images["web"]) })
	return b.Images["web"]
}

// servesWith checks the version that the rack shows, the image that the primary was started with, and its data.
func (s *ledgerApp) servesWith(version string, image api.Image) api.ProcessID {
	s.t.Helper()
	s.awaitQuiet()
	r, err := s.Resource(s.ctx, "shop", "usual")
	s.must(nil, err)
	s.ledger.with(func() {
		if c := s.ledger.containers[r.Process]; c == nil || c.Image.Digest != image.Digest || r.Version != version {
			s.t.Errorf("process %q shows version %q; want %s and its image", r.Process, r.Version, version)
		}
	})
	s.hasAll("shop")
	if v := s.data("shop", true); v.Restore.Process != "" {
		s.t.Errorf("the data was reloaded by %s", v.Restore.Process)
	}
	return r.Process
}

const patchCommand = "slipway resources upgrade usual -y -a shop"

func TestADatabaseTakesItsPatchRelease(t *testing.T) {
	for _, copies := range []int{1, 3} {
		t.Run(fmt.Sprint(copies, " copies"), func(t *testing.T) { withLedger(t, copies, (*ledgerApp).takePatches) })
	}
}

func (s *ledgerApp) takePatches() {
	fails := func(flags, want string) {
		s.t.Helper()
		_, err := s.tries(patchCommand + flags)
		s.refused(err, want)
	}
	good := s.publishPostgres("17.6")
	s.types(patchCommand+" --version 17", "it now runs 17.6; backup ")
	primary := s.servesWith("17.6", good)

	s.types(patchCommand, "no newer image")
	fails(" --version 17", "runs postgres:17 already")
	s.ledger.with(func() { s.ledger.tagged = &api.Image{} })
	fails("", "429 Too Many Requests")
	s.publishPostgres("17.2")
	fails("", "older than 17.6")
	bad := s.publishPostgres("17.7")
	s.ledger.with(func() { s.ledger.dumpFailsAfter = time.Second })
	fails("", "its backup failed")
	s.ledger.with(func() { s.ledger.dumpFailsAfter, s.ledger.crashing = 0, bad.Ref() })
	s.deployImages("shop", s.manifest, "web", "uploads", "resource-usual")
	if s.servesWith("17.6", good) != primary {
		s.t.Error("the database has restarted without a patch")
	}

	fails("", "the new image does not start")
	s.servesWith("17.6", good)

	good = s.publishPostgres("17.8")
	begun, err := s.UpgradeResource(s.ctx, "shop", "usual", "", "")
	s.must(nil, err)
	s.restartServer()
	s.types("slipway operations watch " + string(begun.Restore.Course.ID))
	s.servesWith("17.8", good)
}
