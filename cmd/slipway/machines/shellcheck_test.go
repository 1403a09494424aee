package machines

import (
	"strings"
	"testing"

	"slipway/e2e/need"
	"slipway/e2e/shellcheck"
)

func TestShellCheck(t *testing.T) {
	need.Time(t)
	files, err := scriptFiles.ReadDir("scripts")
	if err != nil {
		t.Fatal(err)
	}
	scripts := map[string]string{}
	for _, file := range files {
		s := script{name: strings.TrimSuffix(file.Name(), ".sh")}
		scripts[s.name] = s.String()
	}
	delete(scripts, "prelude")
	for _, s := range []script{planScript, installScript, upgradeScript, uninstallScript} {
		scripts[s.name] = s.String()
		for _, used := range s.uses {
			delete(scripts, used)
		}
	}
	shellcheck.Check(t, scripts, strings.Fields("addresses boot dir domain flags keep name network sum toward version")...)
}
