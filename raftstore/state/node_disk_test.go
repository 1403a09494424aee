package state

import (
	"testing"
	"time"

	"slipway/api"
)

// TestDiskMoved: the log gets what matters, and not every measurement of every node.
func TestDiskMoved(t *testing.T) {
	disk := func(change func(*api.Disk)) *api.Disk {
		d := &api.Disk{Size: 100 * api.GiB, Free: 50 * api.GiB, Inodes: 1000, FreeInodes: 500, Level: api.DiskFine,
			Oversized: []api.OversizedVolume{{App: "shop", Service: "db", Size: 2 * api.GiB, Reserved: api.GiB}}}
		change(d)
		return d
	}
	stored := disk(func(d *api.Disk) { d.Since, d.Oversized[0].Since = time.Unix(1, 0), time.Unix(1, 0) })
	for name, c := range map[string]struct {
		now  *api.Disk
		want bool
	}{
		"the same":          {disk(func(*api.Disk) {}), false},
		"a little more":     {disk(func(d *api.Disk) { d.Free -= 900 * api.MiB; d.FreeInodes -= 9; d.Oversized[0].Size += api.MiB }), false},
		"one percent":       {disk(func(d *api.Disk) { d.Free -= api.GiB }), true},
		"inodes":            {disk(func(d *api.Disk) { d.FreeInodes -= 10 }), true},
		"level":             {disk(func(d *api.Disk) { d.Level = api.DiskFilling }), true},
		"a volume grows":    {disk(func(d *api.Disk) { d.Oversized[0].Size = 3 * api.GiB }), true},
		"a volume fits":     {disk(func(d *api.Disk) { d.Oversized = nil }), true},
		"nothing is known ": {nil, true},
	} {
		if got := DiskMoved(stored, c.now); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
	if DiskMoved(nil, nil) || !DiskMoved(nil, stored) {
		t.Error("without a stored measurement, exactly a new one is news")
	}
}
