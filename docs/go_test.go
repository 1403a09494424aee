package docs

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"slipway/e2e/need"
)

// TestImportFromGo runs the commands in docs/reference/go.md, with this repository in place of the one that the page names.
func TestImportFromGo(t *testing.T) {
	need.Time(t)
	t.Parallel()
	page, err := os.ReadFile("reference/go.md")
	if err != nil {
		t.Fatal(err)
	}
	steps := regexp.MustCompile("(?s)```sh\n(.*?)```").FindSubmatch(page)
	if steps == nil {
		t.Fatal("go.md has no commands")
	}
	output := func(name string, args ...string) string {
		out, err := exec.Command(name, args...).Output()
		if err != nil {
			t.Fatalf("%s %v: %v", name, args, err)
		}
		return strings.TrimSpace(string(out))
	}
	commit, cache := output("git", "rev-parse", "HEAD"), output("go", "env", "GOMODCACHE")
	root, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":  "module example.com/tool\n\ngo 1.27\n",
		"main.go": "package main\n\nimport _ \"slipway/api/client\"\n\nfunc main() {}\n",
		"git":     "[url \"file://" + root + "\"]\n\tinsteadOf = https://git.example.com/ops/slipway.git\n\tinsteadOf = https://git.example.com/ops/slipway\n[safe]\n\tdirectory = *\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	script := "set -e\n" + strings.ReplaceAll(string(steps[1]), "COMMIT", commit) + "go list -deps ./...\n"
	c := exec.Command("sh", "-c", script)
	c.Dir = dir
	c.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL="+filepath.Join(dir, "git"), "GOMODCACHE="+filepath.Join(dir, "modules"),
		// Some modules are needed only for tests of others, so a fresh machine does not have them.
		"GOPROXY=file://"+cache+"/cache/download,"+output("go", "env", "GOPROXY"), "GOSUMDB=off",
		"GOFLAGS=-modcacherw", "GOWORK=off")
	out, err := c.CombinedOutput()
	if err != nil || !bytes.Contains(out, []byte("\nslipway/api/client\n")) {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestGoExampleCompiles builds the code in docs/reference/go.md, which later releases promise to keep compatible.
func TestGoExampleCompiles(t *testing.T) {
	need.Time(t)
	t.Parallel()
	page, err := os.ReadFile("reference/go.md")
	if err != nil {
		t.Fatal(err)
	}
	example := regexp.MustCompile("(?s)```go\n(.*?)```").FindSubmatch(page)
	if example == nil {
		t.Fatal("go.md has no example")
	}
	const frame = `package tool

import (
	"context"

	"slipway/api"
	"slipway/api/client"
)

func run(ctx context.Context, trust, token string, use func([]api.AppInfo, error) error) error {
%s
	return use(apps, err)
}
`
	file := filepath.Join(t.TempDir(), "tool.go")
	if err := os.WriteFile(file, fmt.Appendf(nil, frame, example[1]), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("go", "build", file).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
