package main

import (
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestACommandStartsOnlyWithItsFiles: neither silence nor a failed sync lets it run.
func TestACommandStartsOnlyWithItsFiles(t *testing.T) {
	file := filepath.Join(t.TempDir(), "synced")
	if err := awaitSynced(file, 3*syncEvery); err == nil || !strings.Contains(err.Error(), "did not arrive") {
		t.Errorf("without a report: %v", err)
	}
	for _, problem := range []string{"the file system is read-only", ""} {
		if err := reportSynced(file, problem); err != nil {
			t.Fatal(err)
		}
		err := awaitSynced(file, time.Minute)
		if (err == nil) != (problem == "") || err != nil && err.Error() != problem {
			t.Errorf("after the report %q: %v", problem, err)
		}
	}
}
