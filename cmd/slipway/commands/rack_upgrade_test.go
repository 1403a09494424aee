package commands

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"slipway/api"
)

func TestAnUpgradeOverwritesNoBackup(t *testing.T) {
	path := filepath.Join(t.TempDir(), "before.backup")
	for _, want := range []string{path, path + ".2", path + ".3"} {
		if got := unusedPath(path); got != want {
			t.Fatalf("the backup goes to %s, want %s", got, want)
		}
		if err := os.WriteFile(want, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAnOutdatedRackIsToldHowToUpgrade(t *testing.T) {
	for version, outdated := range map[string]bool{
		"0.5.0": true, "v0.4.1-12-gabc": true, "0.6.0": false, "0.6.0-20270101.7.gabc": false, "0.10.0": false, "dev": false,
	} {
		note := outdatedNote([]api.Server{{Name: "a", Version: api.OldestVersion}, {Name: "b", Version: version}})
		if strings.Contains(note, "runs "+version) != outdated || (note != "") != outdated {
			t.Errorf("%s: %q", version, note)
		}
	}
}
