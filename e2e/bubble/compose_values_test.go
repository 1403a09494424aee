package bubble

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/pb"
	manifests "slipway/manifest"
)

const composeWithValues = `services:
  web:
    image: app
    ports: ["3000"]
    environment: {STRIPE_KEY: s3cret-VERSION}
    labels:
      - traefik.http.routers.web.middlewares=login
      - traefik.http.middlewares.login.basicauth.users=anna:$$2y$$05$$s3cretghijklmnopqrstuuABCDEFGHIJKLMNOPQRSTUVWXYZ01234
  worker:
    image: app
    environment: {STRIPE_KEY: s3cret-worker}
`

func composeVersion(version string) sourceFiles {
	return sourceFiles{"compose.yaml": strings.Replace(composeWithValues, "VERSION", version, 1)}
}

// stripeKeys returns the values that the services of an app's active release get.
func (r *rack) stripeKeys(app api.AppName) string {
	r.t.Helper()
	info, err := r.App(r.ctx, app)
	r.must(nil, err)
	diff, err := r.DiffReleases(r.ctx, app, "v1", string(info.Release), true)
	r.must(nil, err)
	env, _, err := r.Env(r.ctx, app, "v1")
	r.must(nil, err)
	for _, change := range diff.Env {
		env[change.Name] = change.To
	}
	m, err := manifests.Load(r.liveManifest(app), manifests.Options{Env: env})
	r.must(nil, err)
	return m.Services[0].Env["STRIPE_KEY"] + " " + m.Services[1].Env["STRIPE_KEY"]
}

func TestTheValuesOfAComposeFileStayWithItsBuild(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		runs := func(app api.AppName, version string) {
			t.Helper()
			r.types("slipway apps wait " + string(app))
			if got, want := r.stripeKeys(app), "s3cret-"+version+" s3cret-worker"; got != want {
				t.Errorf("%s runs with %q, want %q", app, got, want)
			}
		}
		r.deploySource("shop", composeVersion("one"))
		runs("shop", "one")
		r.deploySource("shop", composeVersion("two"))
		runs("shop", "two")
		r.must(r.RollbackCode(r.ctx, "shop", "previous"))
		runs("shop", "one")

		r.must(r.SetEnv(r.ctx, "shop", client.EnvChange{Set: map[string]string{"A": "b"}, Replace: true}))
		r.must(r.Promote(r.ctx, "shop", ""))
		runs("shop", "one")

		// Clones and promotions copy images, which only an imported build has here.
		env, _, err := r.Env(r.ctx, "shop", "v2")
		r.must(nil, err)
		r.must(r.CreateApp(r.ctx, "origin"))
		r.must(r.SetEnv(r.ctx, "origin", client.EnvChange{Set: env}))
		r.deployImages("origin", r.liveManifest("shop"), "web", "worker")
		r.types("slipway apps clone origin --name staging")
		runs("staging", "one")

		r.must(r.CreateApp(r.ctx, "live"))
		r.importImages("live", "services: {web: {image: app}, worker: {image: app}}\n", "web", "worker") // for the nodes
		r.must(r.PromoteFrom(r.ctx, "live", "origin", false))
		r.await("the promotion", time.Minute, func() bool {
			info, err := r.App(r.ctx, "live")
			return err == nil && info.Release != ""
		})
		runs("live", "one")
	})
}

func TestAViewerSeesNoWrittenValues(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		// The first manifest is what version 0.6.0 stored for a Compose file.
		r.deployFile("shop", "slipway.yml", "services: {web: {image: app, port: 3000, variables: {KEY: s3cret-old}}}\n")
		r.manifestHas("shop", "s3cret-old")
		viewer := r.person("vic", api.RoleViewer)
		sees := func(answer []byte, err error) {
			t.Helper()
			if err != nil || strings.Contains(string(answer), "s3cret") {
				t.Errorf("a viewer gets %s: %v", answer, err)
			}
		}
		known, err := viewer.Manifest(r.ctx, "shop")
		sees(pb.Marshal(known), err)

		r.deploySource("shop", composeVersion("one"))
		if stored := r.liveManifest("shop"); strings.Contains(stored, "s3cret") {
			t.Errorf("the rack stores\n%s", stored)
		}
		services, err := viewer.Services(r.ctx, "shop")
		sees(pb.Marshal(services), err)
		builds, err := viewer.Builds(r.ctx, "shop")
		sees(pb.Marshal(builds), err)
		all, err := viewer.Releases(r.ctx, "shop")
		sees(pb.Marshal(all), err)
		for _, listed := range all {
			release, err := viewer.Release(r.ctx, "shop", string(listed.ID))
			sees(pb.Marshal(release), err)
			diff, err := viewer.DiffReleases(r.ctx, "shop", "v1", string(listed.ID), false)
			sees(pb.Marshal(diff), err)
		}
	})
}
