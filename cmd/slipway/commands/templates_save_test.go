package commands

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"slipway/api"
	"slipway/source/compose"
	"slipway/source/templates"
)

func TestARefusedTemplateCanBeSavedAndCorrected(t *testing.T) {
	const socket, value = "/var/run/docker.sock:/s", "a \"b\" 'c' $D ${E} \\n #f\ng\\"
	template := api.Template{Name: "ours/a", Format: api.Coolify, Refusal: "it wants the Docker socket", Files: []api.TemplateFile{{
		Text: "services: {a: {image: a, environment: ['KEY=${KEY}'], volumes: ['data:/data', " + socket + "]}}",
	}}}
	if _, err := templates.Convert(template, templates.Options{}); err == nil || !strings.Contains(err.Error(), "--save") {
		t.Fatalf("the refusal is %v", err)
	}
	p, err := templates.Convert(template, templates.Options{ForEditing: true, Set: map[string]string{"KEY": value}})
	if err != nil || len(p.Warnings) != 1 {
		t.Fatalf("%v, %+v", err, p)
	}
	dir := filepath.Join(t.TempDir(), "new")
	if err := p.Save(dir); err != nil {
		t.Fatal(err)
	}
	if err := p.Save(dir); api.CodeOf(err) != api.CodeConflict {
		t.Errorf("saving over the files: %v", err)
	}
	if _, err := compose.Read(t.Context(), compose.Options{Dir: dir, App: "a"}); err == nil {
		t.Error("the socket was accepted")
	}
	edited := strings.Replace(p.Compose, "- "+socket, "", 1)
	if err := os.WriteFile(filepath.Join(dir, "compose.yaml"), []byte(edited), 0o600); err != nil {
		t.Fatal(err)
	}
	read, err := compose.Read(t.Context(), compose.Options{Dir: dir, App: "a"})
	if err != nil || read.Env["KEY"] != value {
		t.Errorf("%v, %+v", err, read)
	}
}
