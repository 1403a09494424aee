package manifest_test

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"slipway/manifest"
)

const withFiles = `
services:
  web:
    configMounts: [{id: nginx, dir: /etc/nginx, filename: nginx.conf}]
    secrets: [TOKEN, PASSWORD]
    environment: [PASSWORD=default]
  worker: {}
configs:
  - {id: nginx, value: "token ${TOKEN};\n"}
  - {id: lost, value: x}
`

// TestFilesAreSecret: the content of files is in the secrets of a manifest, and nowhere else.
func TestFilesAreSecret(t *testing.T) {
	t.Parallel()
	env := map[string]string{"TOKEN": "c4n4ry\n"}
	m, err := manifest.Load(withFiles, manifest.Options{Env: env})
	if err != nil {
		t.Fatal(err)
	}
	secrets := m.Secrets(env)
	configs, values := secrets.FilesOf(&m.Services[0].Spec)
	if !maps.Equal(configs, map[string]string{"nginx": "token c4n4ry\n;\n"}) || !maps.Equal(values, map[string]string{"TOKEN": "c4n4ry\n", "PASSWORD": "default"}) {
		t.Errorf("the files have %q and %q", configs, values)
	}
	if _, has := secrets.Configs["lost"]; has {
		t.Error("a text that nobody gets is kept")
	}
	if configs, values = secrets.FilesOf(&m.Services[1].Spec); configs != nil || values != nil {
		t.Errorf("a service without files gets %q and %q", configs, values)
	}
	if shown, err := json.Marshal(m); err != nil || strings.Contains(string(shown), "c4n4ry") {
		t.Errorf("the manifest is shown as %s, %v", shown, err)
	}
	if notes := m.Undelivered(); len(notes) > 0 {
		t.Errorf("a variable that is a file reaches nobody: %q", notes)
	}
	if got := m.RequiredEnv(); !slices.Equal(got, []string{"TOKEN"}) {
		t.Errorf("required are %q", got)
	}
	var said []string
	for _, w := range m.Warnings {
		said = append(said, w.Message)
	}
	if all := strings.Join(said, "\n"); !strings.Contains(all, "the value of TOKEN ends with a newline") || !strings.Contains(all, "configs[1] is mounted by no service") {
		t.Errorf("warnings:\n%s", all)
	}
}
