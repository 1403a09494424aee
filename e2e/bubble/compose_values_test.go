package bubble

import (
	"bytes"
	"cmp"
	"slices"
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
	env, err := r.EnvWithFileValues(r.ctx, app, string(info.Release))
	r.must(nil, err)
	m, err := manifests.Load(r.liveManifest(app), manifests.Options{Env: env})
	r.must(nil, err)
	return m.Services[0].Env["STRIPE_KEY"] + " " + m.Services[1].Env["STRIPE_KEY"]
}

// importWithValues deploys the live build of another app as an import, whose images can be cloned and promoted.
func (r *rack) importWithValues(app, from api.AppName) {
	r.t.Helper()
	env, err := r.EnvWithFileValues(r.ctx, from, "")
	r.must(nil, err)
	r.must(r.CreateApp(r.ctx, app))
	described := pb.Marshal(struct {
		Manifest string            `json:"manifest"`
		Values   map[string]string `json:"values"`
	}{r.liveManifest(from), env})
	succeeded(r, r.promote(app, string(r.importDescribed(app, described, "web", "worker").Release)))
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

		env, _, err := r.Env(r.ctx, "shop", "")
		release, failed := r.Release(r.ctx, "shop", "")
		if r.must(nil, cmp.Or(err, failed)); len(env) != 1 || len(release.EnvNames) != 1 {
			t.Errorf("the app's variables are %v, with the names %v", env, release.EnvNames)
		}
		const name = "COMPOSE_VALUE_WEB_STRIPE_KEY"
		for _, change := range []client.EnvChange{{Set: map[string]string{name: "x"}}, {Unset: []string{name}}} {
			_, err := r.SetEnv(r.ctx, "shop", change)
			r.mentions("the refusal", err, "change it in the Compose file")
		}

		// Clones and promotions copy images, which only an imported build has here.
		r.importWithValues("origin", "shop")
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

		var archive bytes.Buffer
		r.must(nil, r.ExportBuild(r.ctx, "origin", "", &archive))
		r.must(r.CreateApp(r.ctx, "other"))
		b, err := r.ImportBuild(r.ctx, "other", &archive)
		r.must(nil, err)
		env, err = r.EnvWithFileValues(r.ctx, "other", string(b.Release))
		if err != nil || env[name] != "s3cret-one" {
			t.Errorf("the imported build has %v: %v", env, err)
		}
	})
}

func TestAFailedBuildOfAComposeFileChangesNothing(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		deploy := func(image, version string) error {
			_, err := r.tries("slipway deploy --update-env -a shop " + sourceFiles{
				".env": "PASSWORD=" + version + "\n",
				"compose.yaml": "services:\n  web:\n    image: " + image + "\n    ports: ['3000']\n" +
					"    environment: {PASSWORD: '${PASSWORD}', KEY: " + version + "}\n",
			}.dir(r))
			return err
		}
		has := func(version string, releases int) {
			t.Helper()
			all, err := r.Releases(r.ctx, "shop")
			got := strings.Fields(r.variable("shop", "PASSWORD") + " " + r.variable("shop", "KEY"))
			if err != nil || len(all) != releases || !slices.Equal(got, []string{version, version}) {
				t.Errorf("shop has %q and %d releases, want %s and %d: %v", got, len(all), version, releases, err)
			}
		}
		r.must(nil, deploy("app", "one"))
		has("one", 1)
		if deploy(brokenImage, "two") == nil {
			t.Fatal("the build has not failed")
		}
		succeeded(r, r.set("shop", map[string]string{"Q": "1"}))
		has("one", 2)
		r.must(nil, deploy("app", "two"))
		has("two", 3)
	})
}

func TestNetworksWaitForTheEndOfAnUpgrade(t *testing.T) {
	withStoredMachine(t, "0.6.0", func(s *storedRack) {
		dir := sourceFiles{".env": "A=1\n", "compose.yaml": `services:
  web: {image: app, ports: ["3000"], networks: [front], environment: {A: "${A}", KEY: s3cret}}
  worker: {image: app, networks: [back]}
networks: {front: {}, back: {}}
`}.dir(s.rack)
		s.refusesLine("slipway deploy -a split "+dir, "networks in compose.yaml need the rack's upgrade to be finished")
		if all, err := s.Releases(s.ctx, "split"); err != nil || len(all) > 0 {
			t.Errorf("the refused build has left %+v: %v", all, err)
		}
	})
}

func TestACloneKeepsItsPlaceholdersForWrittenMailSettings(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		files := sourceFiles{"compose.yaml": `services:
  web: {image: app, ports: ["3000"], environment: {SMTP_HOST: smtp.example.org, SMTP_PASSWORD: s3cret}}
  worker: {image: app}
`}
		sends := func(app api.AppName, want string) {
			t.Helper()
			r.types("slipway apps wait " + string(app))
			got := strings.Fields(r.variable(app, "SMTP_HOST") + " " + r.variable(app, "SMTP_PASSWORD"))
			if strings.Join(got, " ") != want {
				t.Errorf("%s sends mail with %q, want %q", app, got, want)
			}
		}
		r.deploySource("shop", files)
		r.importWithValues("origin", "shop")
		r.types("slipway apps clone origin --name staging")
		sends("staging", "mail.invalid withheld")
		r.deploySource("staging", files)
		sends("staging", "mail.invalid withheld")
		sends("origin", "smtp.example.org s3cret")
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
