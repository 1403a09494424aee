package bubble

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
	manifests "slipway/manifest"
	"slipway/source/compose"
)

const composedApp = `services:
  web:
    image: busybox
    command: httpd -f -p 3000
    ports: ["3000"]
`

// deployFile deploys the text of a manifest or a Compose file, as the CLI does.
func (r *rack) deployFile(app api.AppName, name, text string) {
	r.t.Helper()
	if _, err := r.App(r.ctx, app); err != nil {
		r.must(r.CreateApp(r.ctx, app))
	}
	b := client.Build{Manifest: text, ManifestFile: name, Options: api.BuildOptions{Promote: true}}
	if compose.Is(name, text) {
		dir := r.t.TempDir()
		r.must(nil, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		converted, err := compose.Read(r.ctx, compose.Options{Dir: dir, File: name})
		r.must(nil, err)
		b.Manifest, b.Variables = converted.Manifest, converted.Set
	}
	created, err := r.CreateBuild(r.ctx, app, b)
	r.must(nil, err)
	r.awaitDeployed(app, created)
}

func (r *rack) awaitDeployed(app api.AppName, b api.BuildInfo) {
	r.t.Helper()
	r.await("deployment of the build", time.Minute, func() bool {
		var err error
		b, err = r.Build(r.ctx, app, string(b.ID))
		return err == nil && b.Deployment != ""
	})
	succeeded(r, r.end(app, b.Deployment))
}

// paste puts lines under the keys that a file has, as a user would.
func (r *rack) paste(file, lines string) string {
	var old, added map[string]any
	r.must(nil, yaml.Unmarshal([]byte(file), &old))
	r.must(nil, yaml.Unmarshal([]byte(lines), &added))
	text, err := yaml.Marshal(mergeKeys(old, added))
	r.must(nil, err)
	return string(text)
}

func mergeKeys(old, added map[string]any) map[string]any {
	merged := maps.Clone(old)
	for key, value := range added {
		if inner, ok := old[key].(map[string]any); ok {
			value = mergeKeys(inner, value.(map[string]any))
		}
		merged[key] = value
	}
	return merged
}

// TestEveryResourceCanBeAddedToEverySource: the lines are pasted and deployed, a few types at a time. In the end the
// app has all the resources and their URLs.
func TestEveryResourceCanBeAddedToEverySource(t *testing.T) {
	const plain = "services: {web: {image: app, port: 3000}}"
	var all []api.ManifestChange
	for _, kind := range manifests.Types() {
		all = append(all, api.ManifestChange{Kind: api.AddResource, Type: kind.Name, Name: api.ResourceName("my" + kind.Name)})
	}
	for name, text := range map[string]string{
		"held":                 "",
		"convox.yml":           plain,
		"composer/slipway.yml": plain,
		"compose.yaml":         composedApp,
		"stack.yml":            composedApp + "  my_worker:\n    image: app\n    depends_on: [web]\n",
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, []string{"n1"}, func(r *rack) {
				if text == "" {
					r.types("slipway deploy --image app --port 3000 -a shop")
				} else {
					r.deployFile("shop", name, text)
				}
				for changes := range slices.Chunk(all, need.Size(5, 1)) {
					result, err := r.ChangeManifest(r.ctx, "shop", changes...)
					r.must(nil, err)
					if text == "" {
						r.awaitDeployed("shop", *result.Build)
					} else {
						text = r.paste(text, result.Lines)
						r.deployFile("shop", name, text)
					}
					r.fails(api.CodeConflict, "another name")(r.ChangeManifest(r.ctx, "shop", changes[0]))
				}
				for _, kind := range manifests.Types() {
					r.mentions(kind.Name, r.variable("shop", "MY"+strings.ToUpper(kind.Name)+"_URL"), "://")
				}
			})
		})
	}
}

func TestLinesThatWouldNotWorkAreRefused(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.deployFile("shop", "compose.yaml", composedApp+"  redis: {image: redis}\n  resource-mail: {image: app}\n")
		for kind, want := range map[string]string{"redis": "another name", "smtp": "cannot be added", "s3": "add the lines"} {
			_, err := r.tries("slipway resources add -a shop " + kind)
			r.refused(err, want)
		}
	})
}
