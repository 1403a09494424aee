package console

import (
	"context"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/pb"
)

func (f *fakeRack) GetDisks(context.Context, *pb.DisksRequest) (*pb.Document, error) {
	disk := func(machine string, free api.Bytes) api.MachineDisk {
		return api.MachineDisk{DiskUsage: api.DiskUsage{
			Machine: machine, Path: "/var/lib/slipway/node", Size: 40 * api.GiB, Free: free, Uses: []api.DiskUse{
				{Kind: api.DiskVolumes, App: "shop", Size: 30*api.GiB - free},
				{Kind: api.DiskBuildCache, Size: 6 * api.GiB, Reclaimable: 6 * api.GiB},
				{Kind: api.DiskBackups, App: "shop", Size: 4 * api.GiB, Reclaimable: 3 * api.GiB},
			},
		}}
	}
	return pb.Doc(api.DiskReport{
		Measured: f.ago(time.Minute), Disks: []api.MachineDisk{disk("roomy", 25*api.GiB), disk("tight", 11*api.GiB)},
		Problems: []string{"node three is down"},
	}), nil
}

func TestOnlyAdminsSeeTheDisks(t *testing.T) {
	u, _ := newUser(t)
	page := u.get("nodes?wait=1").Body.String()
	for _, want := range []string{"11 GiB of 40 GiB free", "build-cache", "roomy", "node three is down"} {
		var found bool
		if _, page, found = strings.Cut(page, want); !found {
			t.Fatalf("%q is missing or out of order", want)
		}
	}
	u.secret = "viewer"
	if page := u.get("nodes?wait=1").Body.String(); strings.Contains(page, "Disks") {
		t.Errorf("a viewer sees:\n%s", page)
	}
}
