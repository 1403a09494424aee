package edit_test

import (
	"strings"
	"testing"

	"slipway/api"
	"slipway/manifest"
	"slipway/source/edit"
)

const twoServices = `# the shop
services:
  web:
    build: .
    port: 3000 # as in the Dockerfile
  worker:
    build: .
`

// TestAChosenVersionOutlastsTheSource: the source asks for the database, and the user for its version.
func TestAChosenVersionOutlastsTheSource(t *testing.T) {
	t.Parallel()
	const derived = "services:\n  web:\n    resources: [database]\nresources:\n  database:\n    type: postgres\n"
	add := api.ManifestChange{Kind: api.AddResource, Type: "postgres"}
	version := api.ManifestChange{Kind: api.SetResourceImage, Type: "postgres", Version: "15"}
	held, err := edit.Change(api.Held{Manifest: derived, Derived: derived}, add, version)
	if err == nil {
		held, _, err = edit.Rebase(held, derived+"    options: {mem: 512}\n")
	}
	if err != nil || !strings.Contains(held.Manifest, `version: "15"`) || !strings.Contains(held.Manifest, "mem: 512") {
		t.Errorf("%v:\n%s", err, held.Manifest)
	}
	if _, err := edit.Apply(derived+"    image: own\n", version); api.CodeOf(err) != api.CodeInvalid {
		t.Errorf("a version beside an image gives %v", err)
	}
}

func TestApply(t *testing.T) {
	t.Parallel()
	got, err := edit.Apply(twoServices,
		api.ManifestChange{Kind: api.AddResource, Type: "postgres"},
		api.ManifestChange{Kind: api.SetPort, Port: 8080},
		api.ManifestChange{Kind: api.AddVolume, Service: "worker", Path: "/srv/${HOME}/"},
		api.ManifestChange{Kind: api.AddVariables, Variables: []string{"API_KEY"}})
	const want = `# the shop
services:
  web:
    build: .
    port: 8080 # as in the Dockerfile
    resources: [database]
  worker:
    build: .
    resources: [database]
    volumes: ['/srv/$${HOME}']
resources:
  database:
    type: postgres
environment: [API_KEY]
`
	if got != want || err != nil {
		t.Errorf("%v:\n%s", err, got)
	}
}

func TestAnImageGetsWhatTheAppHas(t *testing.T) {
	t.Parallel()
	text, err := edit.Apply("", api.ManifestChange{Kind: api.AddResource, Type: "redis"},
		api.ManifestChange{Kind: api.SetImage, Image: "nginx"}, api.ManifestChange{Kind: api.SetPort, Port: 80})
	if err != nil {
		t.Fatal(err)
	}
	m, err := manifest.Load(text, manifest.Options{Env: map[string]string{"KEY": "value"}})
	if err != nil {
		t.Fatal(err)
	}
	if web := m.Services[0]; web.Env["KEY"] == "" || web.Env["REDIS_URL"] == "" || !web.Spec.Health.TCP {
		t.Errorf("web has %v:\n%s", web.Env, text)
	}
}

func TestRefusals(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		text   string
		change api.ManifestChange
		want   string
	}{
		{"resources: {redis: {type: redis}}", api.ManifestChange{Kind: api.AddResource, Type: "redis"}, "already"},
		{twoServices, api.ManifestChange{Kind: api.SetPort, Service: "wbe", Port: 80}, `did you mean "web"`},
		{twoServices, api.ManifestChange{Kind: api.SetPort, Port: 70000}, "is no port"},
		{twoServices, api.ManifestChange{Kind: api.AddVolume, Path: "/etc:/host"}, "no path for a volume"},
		{"services: {web: &a {build: .}, api: *a}", api.ManifestChange{Kind: api.SetPort, Port: 80}, "anchor"},
		{"services: [", api.ManifestChange{Kind: api.SetPort, Port: 80}, "correct its text"},
	} {
		if _, err := edit.Apply(c.text, c.change); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v, want %q", c.change, err, c.want)
		}
	}
}

func TestLines(t *testing.T) {
	t.Parallel()
	services, redis := []api.ServiceName{"web"}, api.ManifestChange{Kind: api.AddResource, Type: "redis"}
	got, err := edit.Lines("services: {web: {volumes: [/data]}}", services, redis)
	if want := "services:\n  web:\n    resources: [redis]\nresources:\n  redis:\n    type: redis\n"; got != want {
		t.Errorf("%v:\n%s", err, got)
	}
	got, err = edit.Lines("services: {web: {resources: [database], volumes: [/data]}}", services, redis,
		api.ManifestChange{Kind: api.AddVolume, Path: "/cache"})
	if want := "    resources: [database, redis]\n    volumes: [/data, /cache]\n"; !strings.Contains(got, want) {
		t.Errorf("lists lose what they have (%v):\n%s", err, got)
	}
	got, err = edit.Lines("x-all: &all {resources: [database]}\nservices: {web: {<<: *all}}", services, redis)
	if !strings.Contains(got, "resources: [database, redis]") {
		t.Errorf("a list behind an anchor loses what it has (%v):\n%s", err, got)
	}
	got, err = edit.ComposeLines("services: {web: {image: app}}", services, redis, api.ManifestChange{Kind: api.SetImage, Image: "b"})
	if want := "services:\n  web:\n    image: b\nx-slipway:\n  services:\n    web:\n      resources: [redis]\n" +
		"  resources:\n    redis:\n      type: redis\n"; got != want {
		t.Errorf("%v:\n%s", err, got)
	}
}

// FuzzApply checks that the texts of users stay text: they add no service, whatever they are.
func FuzzApply(f *testing.F) {
	f.Add(twoServices, "/data")
	f.Add("services: {web: {image: a}}", "/a\nservices: {b: {image: c}}")
	f.Fuzz(func(t *testing.T, text, value string) {
		changed, err := edit.Apply(text, api.ManifestChange{Kind: api.AddVolume, Path: value})
		before, invalid := manifest.Load(text, manifest.Options{})
		if err != nil || invalid != nil {
			return
		}
		if after, err := manifest.Load(changed, manifest.Options{}); err == nil && len(after.Services) != len(before.Services) {
			t.Fatalf("the volume %q has changed the services:\n%s", value, changed)
		}
	})
}
