package containerd

import (
	"testing"

	"github.com/containerd/continuity/fs"

	"slipway/e2e/need"
	"slipway/runtime/runtimetest"
)

// TestRemovingAnImageFreesItsLayersAtOnce: the agent measures the disk right afterwards, to see what else must go.
func TestRemovingAnImageFreesItsLayersAtOnce(t *testing.T) {
	need.Rack(t)
	m := newMachine(t)
	ref := m.push(t, runtimetest.Image{})
	if _, err := m.engine.Pull(t.Context(), ref, nil); err != nil {
		t.Fatal(err)
	}
	stored := func() int64 {
		usage, err := fs.DiskUsage(t.Context(), m.dir+"/root/io.containerd.snapshotter.v1.overlayfs/snapshots")
		if err != nil {
			t.Fatal(err)
		}
		return usage.Size
	}
	layers, err := m.engine.ImageLayers(t.Context(), ref)
	if err != nil {
		t.Fatal(err)
	}
	var size int64
	for _, layer := range layers {
		size += int64(layer)
	}
	before := stored()
	err = m.engine.RemoveImage(t.Context(), ref)
	if freed := before - stored(); err != nil || size == 0 || freed < size || freed > 2*size {
		t.Errorf("its layers have %d bytes, and %d were freed: %v", size, freed, err)
	}
}
