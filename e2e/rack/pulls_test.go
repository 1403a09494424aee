package rack

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/crane"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"slipway/cmd/slipwayd/images"
	"slipway/e2e/bench"
	"slipway/e2e/need"
	"slipway/e2e/upstream"
)

// startWithRegistry starts a rack, and a registry outside it whose certificate the rack trusts.
func startWithRegistry(t *testing.T) (*rack, *upstream.Registry) {
	need.Containers(t)
	l, _ := upstream.Listen(t)
	registry := upstream.Start(t, l)
	ca := filepath.Join(t.TempDir(), "ca.pem")
	writeFile(t, ca, string(registry.CA))
	t.Setenv("SSL_CERT_FILE", ca)
	return start(t), registry
}

// siteImage returns a web server that takes a second to start, and answers with a text.
func siteImage(t *testing.T, text string) v1.Image {
	t.Helper()
	image, err := images.Busybox()
	if err != nil {
		t.Fatal(err)
	}
	page, err := crane.Layer(map[string][]byte{"index.html": []byte(text)})
	if err == nil {
		image, err = mutate.AppendLayers(image, page)
	}
	if err == nil {
		image, err = mutate.Config(image, v1.Config{Cmd: []string{"sh", "-c", "sleep 1; exec httpd -f -p 3000 -h /"},
			Env: []string{"PATH=/bin:/usr/bin"}})
	}
	if err != nil {
		t.Fatal(err)
	}
	return image
}

// sourceOnRegistry writes an app that takes its base image, a file and its database from a registry.
func sourceOnRegistry(t *testing.T, registry *upstream.Registry) (dir string) {
	t.Helper()
	need.Program(t, "redis-server")
	redis, version, err := images.Service("redis", t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	dir = t.TempDir()
	writeFile(t, filepath.Join(dir, "Dockerfile"), fmt.Sprintf(
		"# syntax=%s/no/frontend\nARG BASE=%s\nFROM $BASE\nCOPY --from=%s /index.html /tool.html\n", registry.Addr,
		registry.Push(t, "team/base:1", siteImage(t, "old base")), registry.Push(t, "team/tool:1", siteImage(t, "tool"))))
	writeFile(t, filepath.Join(dir, "slipway.yml"), fmt.Sprintf(`resources:
  cache: {type: redis, image: %q}
services:
  web: {build: ., port: 3000, resources: [cache]}
`, registry.Push(t, "team/redis:"+version, redis)))
	return dir
}

func TestImagesFromARegistry(t *testing.T) {
	need.Long(t)
	r, registry := startWithRegistry(t)
	t.Run("base images and a database", func(t *testing.T) { basesOutlastAnOutage(t, r.on(t), registry) })
	t.Run("an image that is deployed", func(t *testing.T) { onlyDeploymentsFollowTags(t, r.on(t), registry) })
}

func basesOutlastAnOutage(t *testing.T, r *rack, registry *upstream.Registry) {
	dir := sourceOnRegistry(t, registry)
	registry.Stalls.Store(1)
	out := r.Must("deploy", dir, "-a", "shop")
	t.Log(out)
	if !strings.Contains(out, "resuming at") {
		t.Error("the stalled download was not resumed")
	}
	r.answers("shop", "/tool.html", "tool")
	registry.Count()
	for _, app := range []string{"shop", "blog"} {
		r.Must("deploy", dir, "-a", app)
		if counts := registry.Count(); counts.Pulls+counts.Blobs > 0 {
			t.Errorf("%s pulled images that the rack has: %+v", app, counts)
		}
	}

	registry.Push(t, "team/base:1", siteImage(t, "new base"))
	registry.Status.Store(http.StatusServiceUnavailable)
	out = r.Must("deploy", dir, "-a", "shop")
	registry.Status.Store(0)
	if strings.Count(out, "last known version") != 2 || strings.Contains(out, "/v2/team/redis") {
		t.Errorf("want a warning for both base images, and no request for the database's image:\n%s", out)
	}
	r.Must("deploy", dir, "-a", "shop")
	r.answers("shop", "/", "new base")
}

func onlyDeploymentsFollowTags(t *testing.T, r *rack, registry *upstream.Registry) {
	r.ResourceImage("smtp")
	image := registry.Push(t, "team/site:latest", siteImage(t, "old code"))
	deploy := []string{"deploy", "--image", image, "--port", "3000", "-a", "site"}
	r.Must(deploy...)
	registry.Push(t, "team/site:latest", siteImage(t, "new code"))
	registry.Count()
	r.Must("resources", "add", "smtp", "-a", "site")
	if counts := registry.Count(); counts.Requests > 0 {
		t.Errorf("adding a mailbox asked the registry: %+v", counts)
	}
	r.answers("site", "/", "old code")

	registry.Status.Store(http.StatusTooManyRequests)
	if out, code := r.Slipway(deploy...); code == 0 || !strings.Contains(out, "slipway rack registries add") {
		t.Errorf("exit code %d while the registry answers 429:\n%s", code, out)
	}
	registry.Status.Store(0)
	r.Must(deploy...)
	r.answers("site", "/", "new code")

	registry.Push(t, "cache/team/site:latest", siteImage(t, "from the mirror"))
	file := filepath.Join(t.TempDir(), "rack.yml")
	writeFile(t, file, fmt.Sprintf("version: 1\nsettings:\n  registry_mirrors: {%q: %q}\n", registry.Addr, registry.Addr+"/cache"))
	r.Must("rack", "apply", file)
	r.Must(deploy...)
	r.answers("site", "/", "new code") // the image's own registry says which image the tag names
}

// TestBenchPulls counts what deployments request from a registry. The rows go to the file in SLIPWAY_BENCH_PULLS.
func TestBenchPulls(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_PULLS")
	r, registry := startWithRegistry(t)
	dir := sourceOnRegistry(t, registry)
	manifest := filepath.Join(dir, "slipway.yml")
	site := registry.Push(t, "team/site:1", siteImage(t, "site"))
	writeFile(t, manifest, fmt.Sprintf("%s  site: {image: %q, port: 3000}\n", readFile(t, manifest), site))
	deploy := func(app string) upstream.Counts {
		r.Must("deploy", dir, "-a", app)
		return registry.Count()
	}
	first, unchanged, second := deploy("shop"), deploy("shop"), deploy("blog")
	rows.Add("pulls_unchanged", float64(unchanged.Pulls), "pulls", "the first deployment", float64(first.Pulls),
		"manifest GET requests of an unchanged deployment with two base images, a service's image and a database")
	rows.Add("layers_second_app", float64(second.Blobs), "downloads", "the first app", float64(first.Blobs),
		"layers and configurations that a second app with the same public images downloads")
}
