package agent

import (
	"strings"
	"testing"

	"slipway/api"
)

func TestWorstWriter(t *testing.T) {
	nearly := api.Disk{Size: 100 * api.GiB, Free: 4 * api.GiB, Inodes: 1000, FreeInodes: 500, Level: api.DiskNearlyFull}
	filling, noInodes := nearly, nearly
	filling.Level, noInodes.FreeInodes = api.DiskFilling, 50
	small, big := writer{process: "small", size: 10 * api.GiB}, writer{process: "big", size: 30 * api.GiB}
	bigger := writer{process: "bigger", size: 40 * api.GiB}
	reserved := writer{process: "reserved", size: 45 * api.GiB, reserved: 50 * api.GiB}
	files := writer{process: "files", size: api.MiB, inodes: 400}
	for _, c := range []struct {
		name string
		disk api.Disk
		all  []writer
		want api.ProcessID
		why  string
	}{
		{"there is room", filling, []writer{big}, "", ""},
		{"others have filled the disk", nearly, []writer{small, reserved, files}, "", ""},
		{"one at a time", nearly, []writer{big, bigger, reserved}, "bigger", "written 40 GiB outside of volumes, and may keep 10 GiB"},
		{"many files", noInodes, []writer{small, files}, "files", "written 400 files outside of volumes, and may keep 100"},
	} {
		if got, why := worstWriter(&c.disk, c.all); got != c.want || !strings.Contains(why, c.why) {
			t.Errorf("%s: %q, because %q", c.name, got, why)
		}
	}
}
