package engines

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"slipway/e2e/need"
	"slipway/e2e/shellcheck"
	"slipway/internal/engines/engine"
	"slipway/internal/engines/postgres"
)

// joinedScripts returns every script of every family, as it runs.
func joinedScripts() map[string]string {
	scripts := map[string]string{}
	addCommand := func(name string, command []string) {
		if len(command) > 2 && command[0] == "sh" {
			scripts[name] = command[2]
		}
	}
	addCommand("pooler", postgres.PoolerCommand())
	addCommand("pooler-tls", postgres.PoolerWithTLS(postgres.PoolerCommand(), "key"))
	addCommand("after-files", postgres.Postgres().Archive.AfterFiles(nil))
	for _, e := range All() {
		if e.Type != e.Family { // its scripts differ only in the login, with which each begins
			scripts[e.Type+".Ready"] = e.Tools().Ready
			continue
		}
		tools := reflect.ValueOf(e.Tools())
		for i := range tools.NumField() {
			if name := tools.Type().Field(i).Name; tools.Field(i).Kind() == reflect.String && name != "LocksFlag" {
				scripts[e.Type+"."+name] = tools.Field(i).String()
			}
		}
		if e.Elsewhere != nil && e.Dump.Load == engine.ByScript {
			scripts[e.Type+".copy-between"], scripts[e.Type+".count-both"] = e.Tools().Between(true)
		}
		if e.Command != nil {
			addCommand(e.Type+".server", e.Command("secret", 1024))
		}
		if e.TLS.Can() {
			addCommand(e.Type+".tls", e.TLS.Command(nil, "key"))
		}
		if e.Statistics != nil {
			addCommand(e.Type+".statistics", e.Statistics(nil))
		}
	}
	return scripts
}

func TestShellCheck(t *testing.T) {
	need.Time(t)
	shellcheck.Check(t, joinedScripts(), "from", "keep", "no_rows", "disposable", "from_empty")
}

// TestEveryFileIsInAScript, so that none is unused, or escapes ShellCheck.
func TestEveryFileIsInAScript(t *testing.T) {
	joined := map[string]bool{}
	for _, script := range joinedScripts() {
		for line := range strings.Lines(script) {
			joined[strings.TrimSpace(line)] = true
		}
	}
	files, err := filepath.Glob("*/scripts/*.sh")
	if err != nil || len(files) == 0 {
		t.Fatalf("no scripts: %v", err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			if line = strings.TrimSpace(line); !strings.HasPrefix(line, "#") && !joined[line] {
				t.Errorf("%s is in no script of joinedScripts: %s", file, line)
				break
			}
		}
	}
}
