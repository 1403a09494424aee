package commands

import (
	"strings"
	"testing"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func TestRackDiskNamesTheAppsThatUseTheInodes(t *testing.T) {
	const space = `APP   KIND        SIZE   RECLAIMABLE
shop  volumes     4 GiB  -
blog  containers  1 GiB  -
`
	for free, want := range map[int64]string{
		500: "web1 (/data): 50% used, 5 GiB of 10 GiB free\n" + space,
		10: "web1 (/data): 50% used, 5 GiB of 10 GiB free; 99% of its inodes used, 10 of 1000 free\n" + space + `
This disk is running out of inodes. Each file or directory uses one, however small it is.
APP   KIND             INODES
blog  containers       400
shop  volumes          20
-     everything else  570
`,
	} {
		disk := api.DiskUsage{
			Machine: "web1", Path: "/data", Size: 10 * api.GiB, Free: 5 * api.GiB, Inodes: 1000, FreeInodes: free,
			Uses: []api.DiskUse{
				{App: "shop", Kind: api.DiskVolumes, Size: 4 * api.GiB, Inodes: 20},
				{App: "blog", Kind: api.DiskContainers, Size: api.GiB, Inodes: 400},
			},
		}
		var out strings.Builder
		err := New(shell.New(nil, &out, &out, nil)).printDisks(api.DiskReport{Disks: []api.MachineDisk{{DiskUsage: disk}}})
		if err != nil || out.String() != want {
			t.Errorf("%v:\n%s\nwant:\n%s", err, &out, want)
		}
	}
}
