package agent

import (
	"testing"

	"slipway/api"
)

func TestLevel(t *testing.T) {
	const fine, filling, nearly, full = api.DiskFine, api.DiskFilling, api.DiskNearlyFull, api.DiskFull
	for _, c := range []struct {
		name         string
		disk         api.Disk
		before, want api.DiskLevel
	}{
		{"79 %", api.Disk{Size: 100 * api.GiB, Free: 21 * api.GiB}, fine, fine},
		{"80 %", api.Disk{Size: 100 * api.GiB, Free: 20 * api.GiB}, fine, filling},
		{"back at 79 %", api.Disk{Size: 100 * api.GiB, Free: 21 * api.GiB}, filling, filling},
		{"back at 75 %", api.Disk{Size: 100 * api.GiB, Free: 25 * api.GiB}, full, fine},
		{"90 % of a small disk", api.Disk{Size: 30 * api.GiB, Free: 3 * api.GiB}, fine, nearly},
		{"97 % of a large disk", api.Disk{Size: 2 * api.TiB, Free: 60 * api.GiB}, fine, filling},
		{"4 GiB of a large disk", api.Disk{Size: 2 * api.TiB, Free: 4 * api.GiB}, fine, nearly},
		{"nothing free", api.Disk{Size: api.GiB}, fine, full},
		{"no inodes", api.Disk{Size: api.GiB, Free: api.GiB, Inodes: 65536, FreeInodes: 3}, fine, full},
		{"no limit of inodes", api.Disk{Size: api.GiB, Free: api.GiB}, "", fine},
		{"no size", api.Disk{}, "", fine},
	} {
		if got := diskLevel(&c.disk, c.before); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

func TestFullestLeavesOutWhatDoesNotExist(t *testing.T) {
	dir := t.TempDir()
	all, err := new(Disks).fileSystems(dir)
	d := fullest(all, "")
	if err != nil || d.Path != dir || d.Size <= 0 || d.Free > d.Size {
		t.Errorf("%+v, %v", d, err)
	}
}
