package rack

import (
	"crypto/rand"
	"slices"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/powercut"
	"slipway/e2e/rig"
)

// TestAnAdminFreesAFullDisk removes a backup and its app at zero free bytes, and gets their space back at once.
func TestAnAdminFreesAFullDisk(t *testing.T) {
	need.Rack(t)
	need.Long(t)
	r := startWith(t, rig.Config{Place: rig.InOneProcess, Data: []string{powercut.NewDisk(t).Dir}})
	r.Must("deploy", r.source("shop", 1, "    volumes:\n      - /data\n"), "-a", "shop")
	const size = 48 * api.MiB
	data := make([]byte, size)
	rand.Read(data)
	file := t.TempDir() + "/upload"
	writeFile(t, file, string(data))
	r.Must("cp", file, string(r.settled("shop", 1)[0].ID)+":/data/upload", "-a", "shop")
	r.Must("volumes", "backup", "-a", "shop")
	records, err := r.VolumeRecords(t.Context(), "shop")
	if err != nil {
		t.Fatal(err)
	}
	ballast := r.ballast()
	defer ballast.remove()
	ballast.fill()
	t.Log(r.Must("rack", "disk"))
	report := document[api.DiskReport](r, "rack", "disk", "--json")
	for _, kind := range []api.DiskKind{api.DiskVolumes, api.DiskBackups} {
		if len(report.Disks) != 1 || !slices.ContainsFunc(report.Disks[0].Uses, func(u api.DiskUse) bool {
			return u.Kind == kind && u.App == "shop" && u.Size >= size
		}) {
			t.Fatalf("want one disk with the app's %s: %+v", kind, report)
		}
	}

	r.Must("volumes", "backups", "remove", string(records[0].Backups[0].ID), "-a", "shop", "--yes")
	r.Must("apps", "delete", "shop", "--yes")
	r.Await("the deleted app", time.Minute, func() (string, bool) {
		return "", len(document[api.DiskReport](r, "rack", "disk", "--json").Deleted) == 1
	})
	out, _ := r.Slipway("rack", "disk", "--free", "--deleted")
	contains(t, "without --yes", out, "PERMANENTLY", "the deleted app shop", "needs confirmation")
	ballast.fill()
	out = r.Must("rack", "disk", "--free", "--deleted", "--yes")
	t.Log(out)
	contains(t, "rack disk --free", out, "Freed ")
	after := document[api.DiskReport](r, "rack", "disk", "--json").Disks[0]
	if after.Free < size || slices.ContainsFunc(after.Uses, func(u api.DiskUse) bool {
		return u.Size >= size && (u.App == "shop" || u.Kind == api.DiskGarbage || u.Kind == api.DiskDeleted)
	}) {
		t.Errorf("the volume or its backup is still there: %+v", after)
	}
}
