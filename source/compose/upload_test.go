package compose

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestAnUploadIsNotJudgedByTheServer: the answer is the same, whatever the machine has at a path outside the source.
func TestAnUploadIsNotJudgedByTheServer(t *testing.T) {
	for text, want := range map[string]string{
		"volumes: [OUT:/data]":                 "Mount a named volume at /data instead, or use slipway deploy",
		"build: {context: ., dockerfile: OUT}": "runs its image",
	} {
		dir, out := t.TempDir(), filepath.Join(t.TempDir(), "data")
		text = "services:\n  web:\n    image: shop:1\n    " + strings.ReplaceAll(text, "OUT", out) + "\n"
		if err := os.WriteFile(filepath.Join(dir, "compose.yaml"), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		read := func() string {
			app, err := Read(t.Context(), Options{Dir: dir, Upload: true})
			if err != nil {
				return err.Error()
			}
			return fmt.Sprint(app.Notes)
		}
		missing := read()
		if !strings.Contains(missing, want) {
			t.Errorf("the answer is %q, want %q", missing, want)
		}
		for _, create := range []func() error{
			func() error { return os.Mkdir(out, 0o755) },
			func() error { return os.WriteFile(out, nil, 0o644) },
			func() error { return os.Symlink(dir, out) },
		} {
			if err := create(); err != nil {
				t.Fatal(err)
			}
			if got := read(); got != missing {
				t.Errorf("the answer is %q, and without the path %q", got, missing)
			}
			if err := os.Remove(out); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestAnUploadKeepsTheVolumeOfAHostPath(t *testing.T) {
	dir := t.TempDir()
	text := "services:\n  web:\n    image: shop:1\n    volumes: [" + t.TempDir() + ":/data]\n"
	if err := os.WriteFile(filepath.Join(dir, "compose.yaml"), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	first, err := Read(t.Context(), Options{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	next, err := Read(t.Context(), Options{Dir: dir, Upload: true, Previous: first.Manifest})
	if err != nil || next.Manifest != first.Manifest {
		t.Errorf("the upload is %+v: %v", next, err)
	}
}
