package build

import (
	"context"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/containerd/platforms"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"slipway/api"
	"slipway/e2e/need"
	internet "slipway/e2e/upstream"
	"slipway/e2e/virtual"
)

// warned reports whether the last pull was marked as unconfirmed, and checks that its log agrees.
func (x *pullTest) warned() bool {
	x.t.Helper()
	x.expect("a warning exactly if the pull is unconfirmed",
		strings.Contains(x.log, "may be out of date") == x.known[0].Unconfirmed)
	return x.known[0].Unconfirmed
}

// TestAStaleMirror: docker-registry as a pull-through cache serves its old copy while the origin is down.
func TestAStaleMirror(t *testing.T) {
	need.Time(t)
	x := newPullTest(t)
	mirror := x.StartMirror(t, valueOf(net.Listen("tcp", "127.0.0.1:0")))
	x.roots.AppendCertsFromPEM(mirror.CA)
	x.build.Pulls.Mirrors = map[string]string{x.Addr: mirror.Addr}
	first, second, third := someImage(), someImage(), someImage()
	var ref string
	for _, image := range []v1.Image{first, second} {
		ref = x.Push(t, "acme/shop:latest", image)
		x.gets("shop", "image", ref, image)
		x.expect("a confirmed image from the mirror", !x.warned() && mirror.Count().Bytes > layerSize)
	}

	x.Push(t, "acme/shop:latest", third)
	for _, status := range []int64{http.StatusServiceUnavailable, http.StatusTooManyRequests} {
		x.Status.Store(status)
		x.gets("shop", "image", ref, second)
		x.expect("a warning with the origin's answer", x.warned() && strings.Contains(x.log, "the registry says"))
	}
	x.gets("shop", "image", ref+"@"+valueOf(second.Digest()).String(), second)
	x.expect("no warning about a digest", !x.warned())
	mirror.Status.Store(http.StatusServiceUnavailable)
	x.fails("shop", "image", ref, api.CodeUnavailable, "the registry says")

	x.Status.Store(0)
	mirror.Status.Store(0)
	x.gets("shop", "image", ref, third)
	x.expect("no warning once the origin is back", !x.warned())
}

func imageFrom(year int) v1.Image {
	return valueOf(mutate.CreatedAt(someImage(), v1.Time{Time: time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)}))
}

func TestAMirrorNeverTakesAnAppBack(t *testing.T) {
	x := newPullTest(t)
	// The registry refuses this repository without a login, and the mirror serves it.
	login := []api.RegistryLogin{{Server: x.Addr, Username: internet.User, Password: internet.Password}}
	x.build.Pulls.Mirrors = map[string]string{x.Addr: x.Addr + "/cache"}
	runs := func(tag string, image v1.Image) string {
		x.build.Registries = login
		ref := x.Push(t, "private/app:"+tag, image)
		x.gets("shop", "image", ref, image)
		x.build.Registries = nil
		return ref
	}
	mirrors := func(tag string, image v1.Image) v1.Image {
		x.Push(t, "cache/private/app:"+tag, image)
		return image
	}

	live := imageFrom(2025)
	ref := runs("dated", live)
	mirrors("dated", imageFrom(2024))
	for _, use := range []string{"image", "image", "FROM"} {
		x.gets("shop", use, ref, live)
		x.expect("a note that the image was not confirmed", x.warned())
	}
	x.gets("shop", "image", ref, mirrors("dated", imageFrom(2026)))

	ref = runs("reproducible", imageFrom(1970))
	mirrors("reproducible", imageFrom(1970))
	x.fails("shop", "image", ref, api.CodeUnavailable, "may be older", "/cache/private/app:reproducible")

	bad := imageFrom(2026)
	runs("reverted", mirrors("reverted", bad))
	x.fails("shop", "image", runs("reverted", live), api.CodeUnavailable, "may be older")

	for range 3 { // a rack that has only its mirror
		x.gets("shop", "image", x.Addr+"/private/app:alone", mirrors("alone", imageFrom(1970)))
	}
}

func TestAMirrorThatIsBehind(t *testing.T) {
	x := newPullTest(t)
	current, behind := someImage(), someImage()
	x.build.Pulls.Mirrors = map[string]string{x.Addr: x.Addr + "/cache"}
	x.Push(t, "cache/team/app:1", behind)
	x.gets("shop", "image", x.Push(t, "team/app:1", current), current)
	x.expect("the origin's image", !x.warned() && strings.Contains(x.log, "the mirror cannot provide"))

	x.Push(t, "cache/private/app:1", behind)
	private := x.Push(t, "private/app:1", current)
	x.gets("shop", "image", private, behind)
	x.expect("a warning if only the mirror has the login", x.warned())
	x.build.Registries = []api.RegistryLogin{{Server: x.Addr, Username: internet.User, Password: internet.Password}}
	x.gets("shop", "image", private, current)
	x.expect("no warning with a login", !x.warned())
}

// TestASilentOriginDelaysABuildOnce: as behind a firewall that drops packets.
func TestASilentOriginDelaysABuildOnce(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		mirror, _ := upstreamWithRedis(t)
		job := &Job{App: "shop", Log: func(string, string) {}}
		job.Build.Pulls.Mirrors = map[string]string{"docker.io": "mirror.test"}
		p := &puller{job: job, rack: newFakeRegistry(), dir: t.TempDir(), silence: silenceMax, patience: confirmMax,
			upstream: roundTrip(func(req *http.Request) (*http.Response, error) {
				if req.URL.Host == "mirror.test" {
					return mirror.RoundTrip(req)
				}
				<-req.Context().Done()
				return nil, req.Context().Err()
			})}
		began := time.Now()
		for range 3 {
			if _, err := p.pull(t.Context(), wanted{ref: valueOf(parseImage("shop", "redis:7"))}); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(began); took != confirmMax || !p.pulls()[0].Unconfirmed {
			t.Errorf("the pulls took %s: %+v", took, p.pulls())
		}
	})
}

func TestLoginsAreExchangedWhenNeeded(t *testing.T) {
	x := newPullTest(t)
	var exchanges atomic.Int64
	var failure error
	password := internet.Password
	x.exchange = func(_ context.Context, server string) (api.RegistryLogin, error) {
		exchanges.Add(1)
		return api.RegistryLogin{Server: server, Username: internet.User, Password: password}, failure
	}
	image := someImage()
	x.build.Registries = []api.RegistryLogin{{Server: "other.test", Username: api.RoleKey, Exchange: true}}
	x.gets("shop", "image", x.Push(t, "team/app:1", image), image)
	x.expect("no exchange for another registry", exchanges.Load() == 0)

	x.build.Registries[0].Server = x.Addr
	ref := x.Push(t, "private/app:1", image)
	for _, use := range []string{"image", "FROM"} {
		x.gets("shop", use, ref, image)
	}
	x.expect("an exchange for each pull, and a private image", exchanges.Load() == 2 && !x.known[0].Public)
	password = "has no access"
	x.fails("shop", "image", ref, api.CodeInvalid, "ecr:BatchGetImage")
	failure = api.Errorf(api.CodeInvalid, "AWS refuses the key")
	x.fails("shop", "FROM", ref, api.CodeInvalid, "AWS refuses the key")
	failure = api.Errorf(api.CodeUnavailable, "AWS is down")
	x.fails("shop", "image", ref, api.CodeUnavailable, "AWS is down")
	x.gets("shop", "FROM", ref, image)
}

// artifact returns a manifest with one layer, and the given media types.
func artifact(config, layer types.MediaType) v1.Image {
	image := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), config)
	return valueOf(mutate.AppendLayers(image, static.NewLayer([]byte("{}"), layer)))
}

func TestServicesAndDockerfilesChooseTheSameImage(t *testing.T) {
	x := newPullTest(t)
	arch := platforms.DefaultSpec().Architecture
	entry := func(add mutate.Appendable, arch, variant string) mutate.IndexAddendum {
		if arch == "" {
			return mutate.IndexAddendum{Add: add}
		}
		return mutate.IndexAddendum{Add: add,
			Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: arch, Variant: variant}}}
	}
	want, other := someImage(), someImage()
	sbom := artifact(types.OCIConfigJSON, "application/vnd.in-toto+json")
	newer := map[string]string{"amd64": "v4", "arm64": "v9"}[arch]
	for tag, entries := range map[string][]mutate.IndexAddendum{
		"newer-first":  {entry(other, arch, newer), entry(want, arch, "")},
		"newer-only":   {entry(other, "s390x", ""), entry(want, arch, newer)},
		"sbom-first":   {entry(sbom, "", ""), entry(want, arch, "")},
		"sbom-posing":  {entry(sbom, arch, ""), entry(want, arch, "")},
		"no-platforms": {entry(sbom, "", ""), entry(want, "", "")},
		"nested":       {entry(indexOf(other, "s390x"), "", ""), entry(indexOf(want, arch), "", "")},
	} {
		ref := x.Push(t, "team/app:"+tag, mutate.AppendManifests(empty.Index, entries...))
		for _, x.build.Platforms = range [][]string{nil, {"linux/" + arch, "linux/riscv64"}} {
			for _, use := range []string{"image", "FROM"} {
				x.known = nil
				x.gets("shop", use, ref, want)
			}
		}
	}
	chart := artifact("application/vnd.cncf.helm.config.v1+json", "application/vnd.cncf.helm.chart.content.v1.tar+gzip")
	for _, use := range []string{"image", "FROM"} {
		x.fails("shop", use, x.Push(t, "team/chart:1", chart), api.CodeInvalid, "not a container image", "helm")
		x.fails("shop", use, x.Push(t, "team/sbom:1", sbom), api.CodeInvalid, "not a container image", "in-toto")
		x.fails("shop", use, x.Push(t, "team/sbom:2", indexOf(sbom, arch)), api.CodeInvalid, "not a container image")
	}
}
