package source

import (
	"strings"
	"testing"
)

// TestConfigsAreSent: .dockerignore does not hide them. If nothing is built, nothing else is sent.
func TestConfigsAreSent(t *testing.T) {
	dir := writeTree(t, t.TempDir(), map[string]string{
		".dockerignore": "deploy\nshared\n", "deploy/conf/sub/id_rsa": "k", "deploy/conf/link": "->../../shared/a",
		"deploy/conf/.git/HEAD": "x", "deploy/other": "x", "shared/a": "a", "shared/b": "b", "data/big": "x",
		"deploy/out": "->../../outside",
	})
	const configs = "deploy/conf/link deploy/conf/sub/id_rsa shared/a"
	for service, want := range map[string]string{
		"image: app": ".dockerignore " + configs, "build: .": ".dockerignore data/big " + configs,
		"image: '${IMAGE}', port: 'x${PORT}'": ".dockerignore data/big " + configs,
	} {
		src, err := open(dir, ManifestFile{Name: "slipway.yml", Text: "configs: [{id: a, file: deploy/conf}]\nservices: {web: {" + service + "}}"}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if headers, _ := sentOf(t, src); strings.Join(filesOf(headers), " ") != want {
			t.Errorf("%s: sent %q", service, filesOf(headers))
		}
	}
	for file, want := range map[string]string{"deploy/out": "leads out of the source", "shared/a/b": "the source has no"} {
		err := ManifestFile{Text: "configs: [{id: a, file: " + file + "}]"}.CheckConfigs(dir)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", file, err)
		}
	}
}
