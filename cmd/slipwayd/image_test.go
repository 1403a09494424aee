package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestImagePushWithoutARack: without a rack, `image push` fails and creates no directory.
func TestImagePushWithoutARack(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "rack")
	for name, want := range map[string]string{"postgres": "no rack runs in", "node:24": "slipway rack images push node:24"} {
		c := imageCommand()
		c.SilenceErrors, c.SilenceUsage = true, true
		c.SetArgs([]string{"push", "--dir", dir, name})
		if err := c.ExecuteContext(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", name, err, want)
		}
	}
	if _, err := os.Stat(dir); err == nil {
		t.Errorf("%s is left", dir)
	}
}

func TestVersionTags(t *testing.T) {
	t.Parallel()
	for in, want := range map[string][]string{"golang 1.26.1": {"1.26", "1.26.1"}, "golang 1.26": {"1", "1.26"}, "postgres 15.14": {"15", "15.14"}, "busybox ": nil} {
		name, version, _ := strings.Cut(in, " ")
		if got := versionTags(name, version); !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", in, got, want)
		}
	}
}
