package containerd

import (
	"testing"

	"github.com/containerd/containerd/v2/core/leases"
	"github.com/containerd/errdefs"

	"slipway/e2e/need"
	"slipway/runtime"
	"slipway/runtime/runtimetest"
)

// TestTheLeaseOfSnapshots: when it expires, containers keep their snapshots, one without a container goes, and the
// next container gets a new lease.
func TestTheLeaseOfSnapshots(t *testing.T) {
	need.Rack(t)
	m, ctx := newMachine(t), t.Context()
	e, ref := m.engine, m.push(t, runtimetest.Image{})
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	_, err := e.Pull(ctx, ref, nil)
	check(err)
	image, err := e.image(ctx, ref)
	check(err)
	check(e.Create(ctx, runtime.Spec{ID: "pwhole", Image: ref, Command: []string{"true"}}))
	_, err = e.newSnapshot(ctx, "pbegun", image.layers)
	check(err)
	store, snapshots := e.client.LeasesService(), e.client.SnapshotService(snapshotter)

	other, err := store.Create(ctx, leases.WithRandomID())
	check(err)
	check(store.Delete(ctx, other, leases.SynchronousDelete)) // collects garbage
	_, err = snapshots.Stat(ctx, "pbegun")
	check(err)

	expiring, err := store.List(ctx, `labels."containerd.io/gc.expire"`)
	check(err)
	for _, lease := range expiring {
		check(store.Delete(ctx, lease, leases.SynchronousDelete))
	}
	if _, err := snapshots.Stat(ctx, "pbegun"); !errdefs.IsNotFound(err) {
		t.Errorf("a snapshot without a container outlasts the lease: %v", err)
	}
	_, err = snapshots.Stat(ctx, "pwhole")
	check(err)
	check(e.Remove(ctx, "pwhole"))
	check(e.Create(ctx, runtime.Spec{ID: "pnext", Image: ref, Command: []string{"true"}}))
	check(e.Remove(ctx, "pnext"))
}
