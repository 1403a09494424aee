package develop

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"slipway/api/tree"
	"slipway/source"
)

// TestEachServiceGetsItsOwnFiles: what a change means depends on the build of each service.
func TestEachServiceGetsItsOwnFiles(t *testing.T) {
	dir := t.TempDir()
	const text = `
services:
  web: {build: {path: front, images: {a: base}}}
  base: {build: base}
  api: {build: {path: back, manifest: api.Dockerfile}}
  job: {build: jobs, develop: {restart: true}}
  proxy: {image: nginx}
`
	for name, content := range map[string]string{
		"slipway.yml": text, "front/Dockerfile": "FROM a\nCOPY . /web\n", "front/.dockerignore": "*.md\n",
		"back/api.Dockerfile": "FROM a AS development\nWORKDIR /api\nCOPY go.mod .\nRUN go mod download\nCOPY . .\nFROM a\nCOPY . /x\n",
		"jobs/Dockerfile":     "FROM a\nCOPY run /job/run\n",
		"base/Dockerfile":     "FROM a\nCOPY lib /lib\n",
	} {
		name = filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	m, err := source.ReadManifest(dir, "")
	if err != nil {
		t.Fatal(err)
	}
	files, err := source.OpenFiles(dir, m)
	if err != nil {
		t.Fatal(err)
	}
	p, err := readPlan(m, files, nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"front/page.html": "web:/web/page.html", "front/README.md": "", "back/main.go": "api:/api/main.go", "README": "",
		"front/Dockerfile": "build", "front/.dockerignore": "build", "back/go.mod": "build", "back/api.Dockerfile": "build",
		"slipway.yml": "build", "jobs/run": "build", "jobs/other": "", "base/lib": "build", "base/other": "",
	} {
		changes := []fileChange{{after: tree.Entry{Path: name, Type: tree.File}}}
		var got []string
		for _, i := range p.images {
			for _, f := range i.wanted(changes) {
				got = append(got, string(i.service)+":"+f.Path)
			}
		}
		if p.rebuild(changes) != "" {
			got = []string{"build"}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
	if err := os.Remove(filepath.Join(dir, "jobs/Dockerfile")); err != nil {
		t.Fatal(err)
	}
	if _, err := readPlan(m, files, nil); err == nil || !strings.Contains(err.Error(), "service job: there is no jobs/Dockerfile") {
		t.Errorf("without a Dockerfile: %v", err)
	}
}
