package server

import (
	"path/filepath"
	"testing"

	"github.com/cockroachdb/datadriven"

	"slipway/server/steps/stepstest"
)

// TestStories plays whole deployments of the usual app with all steps of the leader. stepstest.Rack.Play describes the
// commands. -rewrite writes the current behaviour to the files.
func TestStories(t *testing.T) {
	paths, err := filepath.Glob("testdata/stories/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("%d stories: %v", len(paths), err)
	}
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			r := stepstest.NewUsual(new(Decider).Decide)
			datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string { return r.Play(t, d) })
		})
	}
}
