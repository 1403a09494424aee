package containers

import (
	"os"
	"testing"
)

func TestASubdirectoryStaysInItsVolume(t *testing.T) {
	volume := t.TempDir() + "/volume"
	dir, err := openSubdirectory(volume, "a/b", false)
	if err != nil || !exists(volume+"/a/b") {
		t.Fatal(err)
	}
	dir.Close()
	if err := os.Symlink(t.TempDir(), volume+"/link"); err != nil {
		t.Fatal(err)
	}
	for _, sub := range []string{"link", "link/below"} {
		if _, err := openSubdirectory(volume, sub, false); err == nil {
			t.Errorf("%s has led out of the volume", sub)
		}
	}
}
