package compose

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestNoNewPrivilegesCanBeTurnedOff(t *testing.T) {
	for value, want := range map[string]bool{":false": true, "=false": true, ":true": false, "": false} {
		dir := t.TempDir()
		text := "services: {a: {image: a, security_opt: ['no-new-privileges" + value + "']}}"
		if err := os.WriteFile(filepath.Join(dir, "compose.yaml"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := Read(t.Context(), Options{Dir: dir, App: "a"})
		if err != nil || strings.Contains(got.Manifest, "allowPrivilegeEscalation: true") != want {
			t.Errorf("%q: %v, %+v", value, err, got)
		}
	}
}
