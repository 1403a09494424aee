package bubble

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"slipway/api"
	"slipway/internal/upstream"
)

// geoImages are the images of a PostGIS resource and its pooler.
type geoImages struct{ database, pooler string }

var (
	formerGeo  = geoImages{"postgis/postgis:17-3.5", "edoburu/pgbouncer:v1.24.1-p1"}
	currentGeo = geoImages{upstream.DefaultImage("postgis/postgis"), upstream.DefaultImage(upstream.Pooler)}
	// A pooler has no data, so a deployment gives it the current image.
	deployedGeo = geoImages{formerGeo.database, currentGeo.pooler}
)

const withoutGeo = "services: {web: {image: web, port: 8080}}\n"

// geoApp returns the manifest of an app with a PostGIS resource and a pooler. keys are more keys of the resource.
func geoApp(name, keys string) string {
	return fmt.Sprintf("resources: {%s: {type: postgis, options: {pooler: true, backups: 0, history: 0}, %s}}\n"+
		"services: {web: {image: web, port: 8080, resources: [%[1]s]}}\n", name, keys)
}

// withFormerDefaults runs a test with an app shop that has the default images of version 0.5, from one of its archives.
func withFormerDefaults(t *testing.T, test func(r *rack)) {
	withStaging(t, func(r *rack, _ *atomic.Int64) {
		r.must(r.CreateApp(r.ctx, "shop"))
		described, _ := json.Marshal(map[string]string{"manifest": geoApp("geo", "")})
		var archive bytes.Buffer
		packed := gzip.NewWriter(&archive)
		r.tarOf(packed, "build.json", string(described), "web.B1.tar", r.imageOf("web"),
			"resource-geo.B1.tar", r.imageOf(formerGeo.database), "resource-geo-pool.B1.tar", r.imageOf(formerGeo.pooler))
		r.must(nil, packed.Close())
		for _, name := range []string{"web", formerGeo.database, formerGeo.pooler} {
			r.digestOf(name)
		}
		r.deployArchive("shop", &archive)
		r.runsGeo("shop", formerGeo)
		test(r)
	})
}

// digestOf returns the digest of the image with a name, which the node can then run.
func (r *rack) digestOf(name string) string {
	r.t.Helper()
	image, err := r.buildImage("shop", api.ServiceSpec{Image: name})
	r.must(nil, err)
	return image.Digest
}

func (r *rack) deployArchive(app api.AppName, archive io.Reader) {
	r.t.Helper()
	imported, err := r.ImportBuild(r.ctx, app, archive)
	r.must(nil, err)
	succeeded(r, r.promote(app, string(imported.Release)))
}

// runsGeo checks the images in an app's active release, and returns the processes of its resource geo and the pooler.
func (r *rack) runsGeo(app api.AppName, want geoImages) (processes [2]api.ProcessID) {
	r.t.Helper()
	time.Sleep(time.Minute) // virtual time, in which replaced processes end
	a, err := r.App(r.ctx, app)
	r.must(nil, err)
	release, err := r.Release(r.ctx, app, string(a.Release))
	r.must(nil, err)
	b, err := r.Build(r.ctx, app, string(release.Build))
	r.must(nil, err)
	images := [2]string{want.database, want.pooler}
	for i, service := range []api.ServiceName{"resource-geo", "resource-geo-pool"} {
		if b.Images[service].Digest != r.digestOf(images[i]) {
			r.t.Fatalf("%s of %s does not have the image %s", service, app, images[i])
		}
		for _, p := range r.live(app) {
			if p.Service == service {
				processes[i] = p.ID
			}
		}
		if processes[i] == "" {
			r.t.Fatalf("%s of %s does not run", service, app)
		}
	}
	if all, err := r.Resources(r.ctx, app); err != nil || all[0].Image != want.database || all[0].Status != "running" {
		r.t.Fatalf("the resources of %s are %+v, want a running %s: %v", app, all, want.database, err)
	}
	return processes
}

func TestDeploymentsKeepDefaultImages(t *testing.T) {
	withFormerDefaults(t, func(r *rack) {
		images, before := formerGeo, r.runsGeo("shop", formerGeo)
		keeps := func(after string) {
			t.Helper()
			if now := r.runsGeo("shop", images); now != before {
				t.Errorf("%s has replaced %s by %s", after, before, now)
			}
		}
		r.restartServer()
		keeps("a restart of the server")
		succeeded(r, r.set("shop", map[string]string{"VERSION": "two"}))
		keeps("a change of the environment")
		r.types("slipway releases rollback v1 -a shop")
		keeps("a rollback")

		succeeded(r, r.deploy("shop", geoApp("geo", "")))
		images, before[1] = deployedGeo, r.runsGeo("shop", deployedGeo)[1]
		keeps("a deployment")

		succeeded(r, r.deploy("staging", geoApp("geo", "")))
		r.runsGeo("staging", currentGeo)
		r.types(promoteStaging)
		keeps("a promotion")

		var archive bytes.Buffer
		built, err := r.Builds(r.ctx, "staging")
		r.must(nil, err)
		r.must(nil, r.ExportBuild(r.ctx, "staging", string(built[0].ID), &archive))
		r.deployArchive("shop", &archive)
		keeps("an imported build")

		succeeded(r, r.deploy("shop", geoApp("maps", "renamedFrom: geo")))
		r.runsGeo("shop", deployedGeo)
	})
}

func TestCopiesOfAnAppKeepDefaultImages(t *testing.T) {
	withFormerDefaults(t, func(r *rack) {
		r.types("slipway apps clone shop --name staging")
		r.runsGeo("staging", formerGeo)
		succeeded(r, r.deploy("staging", geoApp("geo", "")))
		r.runsGeo("staging", deployedGeo)
		r.remove("staging")

		r.remove("shop")
		r.types("slipway apps undelete shop")
		succeeded(r, r.deploy("shop", geoApp("geo", "")))
		r.runsGeo("shop", deployedGeo)

		r.types("slipway apps rename shop staging")
		succeeded(r, r.deploy("staging", geoApp("geo", "")))
		r.runsGeo("staging", deployedGeo)
	})
}

func TestKeptDataKeepsItsDefaultImage(t *testing.T) {
	withFormerDefaults(t, func(r *rack) {
		succeeded(r, r.deployAnyway("shop", withoutGeo))
		succeeded(r, r.deploy("shop", geoApp("geo", "")))
		r.runsGeo("shop", deployedGeo)

		succeeded(r, r.deployAnyway("shop", withoutGeo))
		time.Sleep(time.Minute) // virtual time, in which the database stops
		r.must(nil, r.DeleteResource(r.ctx, "shop", "geo"))
		time.Sleep(time.Minute) // virtual time, in which its node deletes the data
		succeeded(r, r.deploy("shop", geoApp("geo", "")))
		r.runsGeo("shop", currentGeo)
	})
}

func TestStatusMentionsAnEndOfSupport(t *testing.T) {
	withFormerDefaults(t, func(r *rack) {
		upgrade := "slipway resources upgrade geo --image " + currentGeo.database + " -a shop"
		const update = "The app's next deployment updates it."
		r.types("slipway status", "Nothing is wrong", upgrade, update)
		r.types("slipway status -a shop", "Nothing is wrong", upgrade, update)

		chosen := "pooler: true, poolerImage: '" + formerGeo.pooler + "'"
		succeeded(r, r.deploy("shop", strings.Replace(geoApp("geo", ""), "pooler: true", chosen, 1)))
		r.runsGeo("shop", formerGeo)
		r.types("slipway status", "poolerImage: "+currentGeo.pooler)

		succeeded(r, r.deploy("shop", geoApp("geo", "")))
		r.runsGeo("shop", deployedGeo)
		if said, err := r.tries("slipway status"); err != nil || strings.Contains(said, "pooler") {
			t.Errorf("status after the update of the pooler: %v\n%s", err, said)
		}
	})
}

// TestAPoolerKeepsAPushedImage: a rack without a registry could not get the current default.
func TestAPoolerKeepsAPushedImage(t *testing.T) {
	withFormerDefaults(t, func(r *rack) {
		r.must(r.PushImage(r.ctx, []string{formerGeo.pooler}, strings.NewReader(r.imageOf(formerGeo.pooler))))
		before := r.runsGeo("shop", formerGeo)
		succeeded(r, r.deploy("shop", geoApp("geo", "")))
		if now := r.runsGeo("shop", formerGeo); now != before {
			t.Errorf("a deployment has replaced %s by %s", before, now)
		}
		r.must(r.PushImage(r.ctx, []string{currentGeo.pooler}, strings.NewReader(r.imageOf(currentGeo.pooler))))
		succeeded(r, r.deploy("shop", geoApp("geo", "")))
		r.runsGeo("shop", deployedGeo)
	})
}

func TestAPromotionUpdatesThePooler(t *testing.T) {
	withFormerDefaults(t, func(r *rack) {
		succeeded(r, r.deploy("staging", geoApp("geo", "")))
		r.types(promoteStaging)
		r.runsGeo("shop", deployedGeo)
	})
}

// TestAResourceKeepsItsTag: without a version in the manifest, it does not move to the default.
func TestAResourceKeepsItsTag(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		const app = "resources: {db: {type: postgres%s}}\nservices: {web: {image: web, port: 8080, resources: [db]}}\n"
		succeeded(r, r.deploy("shop", fmt.Sprintf(app, ", options: {version: 15}")))
		succeeded(r, r.deploy("shop", fmt.Sprintf(app, "")))
		succeeded(r, r.deploy("blog", fmt.Sprintf(app, "")))
		r.types("slipway resources info db -a shop", "postgres:15")
		r.types("slipway resources info db -a blog", "postgres:18")
	})
}
