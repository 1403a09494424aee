package bubble

import (
	"crypto/rand"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
	"slipway/internal/space"
	"slipway/server"
)

// serverDisk is a disk of 100 MiB that holds the files of the server's stores, and a ballast.
type serverDisk struct {
	*rack
	ballast atomic.Int64
}

const serverDiskSize = 100 * api.MiB

func onServerDisk(t *testing.T, nodes []string, test func(d *serverDisk)) {
	d := &serverDisk{}
	inBubbleWith(t, func(r *rack) {
		d.rack = r
		r.configure = func(c *server.Config) {
			c.MeasureDisk = func(string) (space.Disk, error) {
				return space.Disk{ID: "server", Size: serverDiskSize, Free: d.free()}, nil
			}
		}
	}, func(r *rack) {
		for _, name := range nodes {
			m := newMachine(r, name)
			m.startAgent()
			defer m.shutDown()
		}
		test(d)
	})
}

// stored returns the size of the stores. It also gives new files the virtual time, so that they age.
func (d *serverDisk) stored() (size api.Bytes) {
	for _, store := range []string{"registry", "sources", "vault"} {
		_ = filepath.Walk(filepath.Join(d.dir, "server", store), func(path string, info fs.FileInfo, err error) error {
			if err != nil || info.IsDir() {
				return nil
			}
			size += api.Bytes(info.Size())
			if info.ModTime().After(time.Now()) {
				_ = os.Chtimes(path, time.Now(), time.Now())
			}
			return nil
		})
	}
	return size
}

func (d *serverDisk) free() api.Bytes {
	return max(0, serverDiskSize-d.stored()-api.Bytes(d.ballast.Load()))
}

// leave fills the disk up to some free space, and lets time pass.
func (d *serverDisk) leave(free api.Bytes, wait time.Duration) {
	d.ballast.Store(int64(serverDiskSize - d.stored() - free))
	time.Sleep(wait) // virtual time
}

func randomMiB() string {
	data := make([]byte, api.MiB)
	rand.Read(data)
	return string(data)
}

func ofServer(report api.DiskReport) api.MachineDisk {
	return report.Disks[slices.IndexFunc(report.Disks, func(d api.MachineDisk) bool { return d.Server != "" })]
}

// shows checks the size of a use and its reclaimable part, in whole MiB.
func (d *serverDisk) shows(kind api.DiskKind, app api.AppName, size, reclaimable api.Bytes) {
	d.t.Helper()
	report, err := d.Disks(d.ctx, false)
	d.must(nil, err)
	if !slices.ContainsFunc(ofServer(report).Uses, func(u api.DiskUse) bool {
		return u.Kind == kind && u.App == app && u.Size/api.MiB == size && u.Reclaimable/api.MiB == reclaimable
	}) {
		d.t.Fatalf("want %d MiB of %s of %q, %d reclaimable: %+v", size, kind, app, reclaimable, ofServer(report))
	}
}

// backUpShop deploys an app with a volume, and makes backups that share nothing.
func (d *serverDisk) backUpShop(n int) (backups []api.BackupID) {
	succeeded(d.rack, d.deploy("shop", bare(1, volume)))
	for range n {
		d.write(d.volume(), "file", randomMiB())
		backups = append(backups, d.backUpVolume(d.volume()).ID)
	}
	return backups
}

func TestAFillingServerGivesUpTheLeastValuableDataFirst(t *testing.T) {
	onServerDisk(t, []string{"n1"}, func(d *serverDisk) {
		backups := d.backUpShop(4)
		d.must(d.CreateApp(d.ctx, "staging"))
		for range 5 {
			d.stage(d.Client, strings.Repeat("a", 40)+randomMiB(), bare(1, ""))
		}
		releases, err := d.Releases(d.ctx, "staging")
		d.must(nil, err)
		d.must(nil, d.DeleteVolumeBackup(d.ctx, "shop", d.volume().ID, backups[0]))
		d.shows(api.DiskGarbage, "", 1, 1)

		d.leave(0, 2*time.Minute)
		if d.free() < api.MiB {
			t.Errorf("the garbage is still there: %s are free", d.free())
		}
		d.shows(api.DiskImages, "staging", 5, 3) // a short spike loses nothing

		d.leave(6*api.MiB, 18*time.Minute)
		d.shows(api.DiskImages, "staging", 5, 3) // they could not end the shortage

		d.leave(14*api.MiB+api.MiB/2, 18*time.Minute)
		d.shows(api.DiskImages, "staging", 3, 1)
		for _, ref := range []string{"v1", string(releases[4].ID)} {
			_, err := d.Rollback(d.ctx, "staging", ref)
			says(t, err, "was deleted, because it was old or its disk space was needed")
		}

		d.leave(0, 2*time.Hour)
		d.shows(api.DiskBackups, "shop", 3, 0)
		d.stopServer()
		d.startServer()
		told := strings.Join(d.trouble("disk/rack", "pruned").Evidence, "\n")
		if !strings.Contains(told, "release v2") || strings.Contains(told, "backup") {
			t.Errorf("the status says:\n%s", told)
		}
		back, err := d.Rollback(d.ctx, "staging", "v4")
		d.must(nil, err)
		succeeded(d.rack, d.end("staging", back.ID))
		d.must(d.restoreVolume("shop", client.RestoreRequest{Volume: d.volume().ID}))
	})
}

func TestOldBackupsAreDeletedOnlyByName(t *testing.T) {
	onServerDisk(t, []string{"n1"}, func(d *serverDisk) {
		backups := d.backUpShop(3)
		d.leave(0, 8*time.Minute)
		report, err := d.Disks(d.ctx, false)
		d.must(nil, err)
		d.must(d.FreeDisks(d.ctx, report.Deleted)) // all that a client of version 0.5 asks for
		d.shows(api.DiskBackups, "shop", 3, 0)
		if len(report.OldBackups) != 2 || !strings.Contains(report.OldBackups[1].Summary, string(backups[0])) {
			t.Fatalf("want all but the newest backup: %+v", report.OldBackups)
		}

		// The second backup is now the newest one, so an earlier list must not remove it.
		d.must(nil, d.DeleteVolumeBackup(d.ctx, "shop", d.volume().ID, backups[2]))
		after, err := d.FreeDisks(d.ctx, report.OldBackups)
		d.must(nil, err)
		if left := d.volume().Backups; len(left) != 1 || left[0].ID != backups[1] || len(after.Problems) > 0 {
			t.Errorf("%+v is left: %q", left, after.Problems)
		}
		d.shows(api.DiskBackups, "shop", 1, 0)
	})
}

func TestFreeingDisksRemovesOnlyWhatWasShown(t *testing.T) {
	onServerDisk(t, []string{"n1"}, func(d *serverDisk) {
		d.backUpShop(2)
		replaced := d.dataOf(d.volume())
		d.must(d.restoreVolume("shop", client.RestoreRequest{Volume: d.volume().ID}))
		current := d.dataOf(d.volume())
		show := func() []api.DeletedData {
			report, err := d.Disks(d.ctx, false)
			if err != nil || len(report.Deleted) != 1 {
				t.Fatalf("%+v, %v", report, err)
			}
			return report.Deleted
		}
		generation := show()
		d.must(d.FreeDisks(d.ctx, nil))
		d.must(os.Stat(replaced))
		d.must(d.FreeDisks(d.ctx, generation))
		_, err := os.Stat(replaced)
		says(t, err, "no such file")

		d.must(nil, d.DeleteApp(d.ctx, "shop"))
		d.leave(0, 8*time.Minute)
		d.must(d.FreeDisks(d.ctx, generation))
		d.shows(api.DiskDeleted, "shop", 2, 0) // neither a full disk nor an earlier list has removed the app
		d.must(os.Stat(current))
		after, err := d.FreeDisks(d.ctx, show())
		if err != nil || ofServer(after).Freed/api.MiB != 2 || len(after.Deleted)+len(after.Problems) > 0 {
			t.Errorf("%+v, %v", after, err)
		}
		_, err = os.Stat(current)
		says(t, err, "no such file")
	})
}

func TestAGrowingDiskIsReportedDaysAhead(t *testing.T) {
	need.Time(t)
	onServerDisk(t, nil, func(d *serverDisk) {
		quiet := func(when string) {
			if all, err := d.Troubles(d.ctx, ""); err != nil || slices.ContainsFunc(all,
				func(t api.Trouble) bool { return t.Kind == api.TroubleDisk }) {
				t.Errorf("%s: %+v, %v", when, all, err)
			}
		}
		for _, free := range []api.Bytes{70, 60, 50} {
			quiet("before the second day of growth")
			d.stopServer()
			d.leave(free*api.MiB, 23*time.Hour)
			d.startServer()
			time.Sleep(time.Hour) // virtual time
		}
		if got := d.trouble("disk/", "growing"); got.Urgent || !strings.Contains(got.Summary, "within 4 days") {
			t.Errorf("%+v", got)
		}
		d.leave(80*api.MiB, 65*time.Minute)
		quiet("after data was deleted")
	})
}
