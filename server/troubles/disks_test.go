package troubles_test

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps/reclaim"
)

func reportDisk(level api.DiskLevel, free api.Bytes, over ...api.OversizedVolume) state.ReportDisk {
	return state.ReportDisk{Node: "n1",
		Disk: &api.Disk{Path: "/var/lib/slipway/node", Size: 10 * api.GiB, Free: free, Level: level, Oversized: over}}
}

func TestDiskFills(t *testing.T) {
	r := running(t)
	r.apply(reportDisk(api.DiskFine, 5*api.GiB))
	r.want()
	r.apply(reportDisk(api.DiskFilling, 2*api.GiB))
	filling := r.want("disk/n1 filling")[0]
	r.says(filling, "80% used, 2 GiB of 10 GiB free", "slipway rack disk --free", "slipway nodes info n1")
	r.apply(reportDisk(api.DiskNearlyFull, api.GiB))
	if nearly := r.want("disk/n1 nearly-full")[0]; filling.Urgent || !nearly.Urgent {
		t.Errorf("urgent: %+v, then %+v", filling, nearly)
	}
	r.apply(reportDisk(api.DiskFull, 0))
	r.crash(r.copyOf("web", 1))
	r.says(r.want("disk/n1 full", "service/shop/web down < disk/n1")[1], "the disk on node n1 is full")
	r.apply(reportDisk(api.DiskFine, 5*api.GiB))
	r.do("run 40s")
	r.want()
}

func TestARestoreWindowIsAboutToShrink(t *testing.T) {
	r := running(t)
	r.in.Disks.Warnings = reclaim.Warnings{"shop": r.Now(), "deleted": r.Now()}
	warning := r.want("disk/shop/restore_window at-risk")[0]
	r.says(warning, "history will be deleted", r.Now().Add(time.Hour).UTC().Format("15:04"), "slipway rack disk --free")
	if !warning.Urgent {
		t.Errorf("the warning is not urgent: %+v", warning)
	}
	r.in.Disks.Warnings = nil
	r.want()
}

func TestDatabaseTakesMoreThanItsStorage(t *testing.T) {
	r := running(t)
	r.deploy(func(next *api.Release) {
		db := next.Services[0]
		db.Name, db.Resource, db.Port = "resource-db", "memcached", api.Port{}
		next.Services = append(next.Services, db)
	})
	over := api.OversizedVolume{App: "shop", Service: "resource-db", Size: 2 * api.GiB, Reserved: api.GiB}
	gone := api.OversizedVolume{App: "shop", Service: "resource-old", Size: 2 * api.GiB, Reserved: api.GiB}
	r.apply(reportDisk(api.DiskFine, 5*api.GiB, over, gone))
	r.says(r.want("disk/shop/db oversized")[0], "it uses 2 GiB on node n1, and its storage is set to 1 GiB", "slipway resources info db -a shop")
	over.Size, over.Limited = 850*api.MiB, true
	r.apply(reportDisk(api.DiskFine, 5*api.GiB, over))
	r.says(r.want("disk/shop/db filling")[0], "this is a hard limit")
	over.Size = api.GiB
	r.apply(reportDisk(api.DiskFine, 5*api.GiB, over))
	r.says(r.want("disk/shop/db full")[0], "has run out of storage")
	r.apply(reportDisk(api.DiskFine, 5*api.GiB))
	r.want()
}
