package containerd

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/containerd/containerd/v2/core/mount"

	"slipway/e2e/need"
	"slipway/e2e/powercut"
	"slipway/runtime"
	"slipway/runtime/runtimetest"
)

// restart kills the daemon, calls meanwhile, and starts the daemon and a new engine.
func (m *machine) restart(t *testing.T, meanwhile func()) {
	t.Helper()
	m.engine.Close()
	m.kill()
	meanwhile()
	m.launch(t)
	m.engine = m.open(t)
}

// hasFiles checks the content of some files in an unpacked image.
func (m *machine) hasFiles(t *testing.T, ref string, files []runtimetest.File) error {
	image, err := m.engine.image(t.Context(), ref)
	if err != nil {
		return err
	}
	mounts, err := m.engine.newSnapshot(t.Context(), "plook", image.layers)
	if err != nil {
		return err
	}
	defer m.engine.Remove(t.Context(), "plook")
	return mount.WithReadonlyTempMount(t.Context(), mounts, func(root string) error {
		for _, f := range files {
			if got, err := os.ReadFile(filepath.Join(root, f.Name)); err != nil || string(got) != f.Text {
				return fmt.Errorf("%s has %q instead of %q: %v", f.Name, got, f.Text, err)
			}
		}
		return nil
	})
}

func TestAnImageIsCompleteAfterAPowerCut(t *testing.T) {
	need.Rack(t)
	disk := powercut.NewDisk(t)
	m := newMachine(t)
	m.restart(t, func() {
		if err := os.RemoveAll(m.dir + "/root"); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(disk.Dir, m.dir+"/root"); err != nil {
			t.Fatal(err)
		}
	})
	page := runtimetest.File{Name: "w/index.html", Text: "three"}
	link := runtimetest.File{Name: "w/link", Link: "index.html", Text: page.Text}
	var many []runtimetest.File
	for i := range 2 * smallLayerMax {
		many = append(many, runtimetest.File{Name: fmt.Sprint("many/", i), Text: fmt.Sprint("file ", i)})
	}
	for _, c := range []struct {
		name  string
		image runtimetest.Image
	}{
		{"a small layer", runtimetest.Image{Files: []runtimetest.File{page}}},
		{"a layer with a link", runtimetest.Image{Files: []runtimetest.File{page, link}}},
		{"a large layer", runtimetest.Image{Files: many}},
		{"only a new configuration", runtimetest.Image{Files: many, ImageInfo: runtime.ImageInfo{WorkDir: "/many"}}},
	} {
		ref := m.push(t, c.image)
		if _, err := m.engine.Pull(t.Context(), ref, nil); err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		disk.Cut()
		m.restart(t, disk.Restore)
		_, err := m.engine.Pull(t.Context(), ref, nil)
		if err == nil {
			err = m.hasFiles(t, ref, c.image.Files)
		}
		if err != nil {
			t.Errorf("%s, after the power cut: %v", c.name, err)
		}
	}
}
