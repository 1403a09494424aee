package agent

import (
	"os"
	"path/filepath"
	"testing"

	"slipway/agent/strays"
	"slipway/api"
	"slipway/internal/space"
)

func TestKeptFilesStayUntilADiskIsNearlyFull(t *testing.T) {
	for free, kept := range map[api.Bytes]bool{8 * api.GiB: true, 3 * api.GiB: false} {
		k := &strayKeeper{store: strays.Store(t.TempDir())}
		layer := strays.Layer{Written: t.TempDir()}
		if err := os.WriteFile(filepath.Join(layer.Written, "state.json"), []byte("{}"), 0o644); err != nil {
			t.Fatal(err)
		}
		k.save(t.Context(), "shop", "p1", layer, nil)
		k.noteSpace([]fileSystem{{Disk: space.Disk{Size: 40 * api.GiB, Free: free}}})
		if err := k.store.Place("shop/p1", "/", t.TempDir()); (err == nil) != kept {
			t.Errorf("with %s free, restoring the file returns %v", free, err)
		}
	}
}
