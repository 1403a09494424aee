package source

import (
	"strings"
	"testing"
)

// TestDataAndVariablesOfComposeAreNotSent: only a build whose context has an env file gets it, as from Compose.
func TestDataAndVariablesOfComposeAreNotSent(t *testing.T) {
	dir := writeTree(t, t.TempDir(), map[string]string{
		"compose.yaml": "services:\n  web: {build: app, env_file: [.env, app/own.env], volumes: [./app/data:/data]}\n",
		".env":         "A=b", "app/own.env": "C=d", "app/Dockerfile": "FROM scratch", "app/data/big": "x",
		"app/data/.gitignore": "*",
	})
	m, err := Read(t.Context(), &Silent{}, Request{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	src, err := open(dir, m, nil)
	if err != nil {
		t.Fatal(err)
	}
	headers, _ := sentOf(t, src)
	if got := strings.Join(filesOf(headers), " "); got != "app/Dockerfile app/own.env" {
		t.Errorf("sent %s", got)
	}
}
