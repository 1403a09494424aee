package troubles_test

import (
	"slices"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

var databaseKey = api.ServiceKey{App: "shop", Service: "resource-db"}

func (r *rack) record() *api.VolumeRecord { return r.State.View().VolumesOf(databaseKey)[0] }

// noteArchive records an archive whose window ends now.
func (r *rack) noteArchive(a api.Archive) {
	a.Windows = []api.Window{{From: r.Now().Add(-time.Hour), To: r.Now()}}
	r.apply(state.NoteArchive{App: "shop", Volume: r.record().ID, Archive: a})
}

func TestArchives(t *testing.T) {
	r := withData(t)
	r.noteArchive(api.Archive{Held: api.GiB, Stalled: &api.Setback{Since: r.Now(), Message: "the disk is full"}})
	r.want()
	r.do("run 61s")
	r.says(r.want("archive/shop/db stalled")[0], "the disk is full", "keeps up to 1 GiB of WAL", "history: 0")
	r.noteArchive(api.Archive{BaseFailed: &api.Setback{Since: r.Now(), Message: "it has a tablespace"}})
	r.says(r.want("archive/shop/db failed")[0], "it has a tablespace", "slipway backups create db --base -a shop")
	r.noteArchive(api.Archive{Base: &api.BaseBackup{ID: "K2", Status: api.BackupDamaged, Message: "a bad page"}})
	r.says(r.want("archive/shop/db damaged")[0], "base backup K2: a bad page")
	r.noteArchive(api.Archive{Shortened: r.Now(), Size: api.GiB})
	r.says(r.want("archive/shop/db shortened")[0], "the earliest restorable time", "uses 1 GiB")
	r.noteArchive(api.Archive{Base: &api.BaseBackup{ID: "K2", Status: api.BackupProved, Ended: r.Now().AddDate(0, 0, -29)}})
	r.want()                                                                               // an old base backup is not late
	r.noteArchive(api.Archive{Base: &api.BaseBackup{ID: "K3", Status: api.BackupUntried}}) // its proof is still to come
	r.want()

	r.do("down n1", "run 3m")
	lost := r.want("node/n1 away", "database/shop/db down < volume/shop/db", "volume/shop/db away < node/n1")[2]
	r.says(lost, "the archive has all commits up to", "slipway backups restore db -a shop")
}

// TestAHookWaitsForItsRestorePoint: but not for ever, and a point that comes after the hook is refused.
func TestAHookWaitsForItsRestorePoint(t *testing.T) {
	r := withData(t)
	r.noteArchive(api.Archive{})
	deploy := func(release api.ReleaseID, id api.DeploymentID) state.MarkArchive {
		first, _ := r.State.View().Release("R1")
		r.apply(state.CreateRelease{Release: api.Release{
			ID: release, App: "shop", ServiceDigests: first.ServiceDigests,
			Services: append(slices.Clone(first.Services), api.ServiceSpec{
				Name: "web", Resources: []string{"db"}, Hooks: []api.Hook{api.HookBefore},
			}),
		}}, state.CreateDeployment{Deployment: api.Deployment{ID: id, App: "shop", Release: release}})
		return state.MarkArchive{App: "shop", Volume: r.record().ID, Mark: api.Mark{Release: release, Deployment: id}}
	}
	hooked := func(id api.DeploymentID, after string, want bool) {
		t.Helper()
		r.do("run " + after)
		if _, ran := r.State.View().HookRun(id, api.ServiceKey{App: "shop", Service: "web"}, api.HookBefore); ran != want {
			t.Fatalf("after %s more, the hook of %s has run: %t", after, id, ran)
		}
	}
	mark := deploy("R2", "D2")
	hooked("D2", "20s", false)
	r.apply(mark)
	hooked("D2", "100ms", true)
	r.do("run 2m")

	late := deploy("R3", "D3")
	hooked("D3", "25s", false)
	hooked("D3", "25s", true)
	if err := r.Apply(late); err == nil || len(r.record().Archive.Marks) != 1 {
		t.Errorf("a restore point after the hook: %v, %+v", err, r.record().Archive.Marks)
	}
}

func TestAStalledArchiveNamesTheFullDiskOfItsDatabase(t *testing.T) {
	r := withData(t)
	r.noteArchive(api.Archive{Stalled: &api.Setback{Since: r.Now(), Message: "no answer"}})
	r.apply(reportDisk(api.DiskNearlyFull, api.GiB))
	r.do("run 61s")
	r.want("disk/n1 nearly-full", "archive/shop/db stalled")
	r.apply(reportDisk(api.DiskFull, 0))
	r.says(r.want("disk/n1 full", "archive/shop/db stalled < disk/n1")[1],
		"the disk on node n1 is full", "writes to db may hang or fail", "slipway rack disk --free")
}
