package manifest_test

import (
	"strings"
	"testing"

	"slipway/manifest"
)

func TestWrongDependenciesHaveTheirLine(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"services:\n  a:\n    dependsOn: [b]\n  b:\n    dependsOn:\n      - c\n      - a\n  c: {}\n": "line 7: services wait",
		"services:\n  a:\n    dependsOn:\n      b: started\n      x: healthy\n  b: {}\n":             "line 5: service a depends",
	} {
		if _, err := manifest.Load(text, manifest.Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}
