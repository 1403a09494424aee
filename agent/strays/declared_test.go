package strays

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"slipway/api"
)

// TestAnyFileInAVolumeOfTheImageIsAStray, even from before the process served, but not beside the image's own files.
func TestAnyFileInAVolumeOfTheImageIsAStray(t *testing.T) {
	l := Layer{
		Image: []string{writeAll(t, map[string]string{"app/main.py": "x"})}, Declared: []string{"/app", "/data", "/idle"},
		Written: writeAll(t, map[string]string{"data/base/1": "x", "data/state": "x", "app/main.pyo": "x", "database/a": "x"}),
	}
	if all, got := find(t, l, time.Now().Add(time.Hour)); !slices.Equal(got, []string{"/data"}) || all[0].Files != 2 {
		t.Errorf("strays: %+v", all)
	}
}

func TestUseOfAVolume(t *testing.T) {
	image := writeAll(t, map[string]string{"srv/files/readme": "hello"})
	built := time.Now().Add(-time.Hour)
	date := func(file string) {
		if err := os.Chtimes(file, built, built); err != nil {
			t.Fatal(err)
		}
	}
	date(filepath.Join(image, "srv/files/readme"))
	filled := writeAll(t, map[string]string{"readme": "hello", "mount-point": ""})
	date(filepath.Join(filled, "readme"))
	for name, c := range map[string]struct {
		dir  string
		want api.VolumeUse
	}{
		"empty":             {t.TempDir(), api.VolumesUnused},
		"the image's files": {filled, api.VolumesUnused},
		"a changed file":    {writeAll(t, map[string]string{"readme": "HELLO"}), api.VolumesUsed},
		"a new file":        {writeAll(t, map[string]string{"a/b/.c": "x"}), api.VolumesUsed},
		"unreadable":        {filepath.Join(filled, "gone"), api.VolumesUsed},
	} {
		if got := UseOf(c.dir, "/srv/files", []string{t.TempDir(), image}); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
