package state

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"slipway/api"
)

// wholeApp is the app shop with a database and a volume on n1.
type wholeApp struct {
	*State
	t   *testing.T
	now time.Time
}

func newWholeApp(t *testing.T) *wholeApp { return newWholeAppIn(t, FormatNewest) }

func newWholeAppIn(t *testing.T, format uint32) *wholeApp {
	w := &wholeApp{State: New(), t: t, now: time.Unix(1e9, 0)}
	data := []api.Volume{{Name: "data", Path: "/data"}}
	specs := []api.ServiceSpec{{Name: "resource-db", Resource: "postgres", Volumes: data}, {Name: "web", Volumes: data}}
	w.must(RaiseFormat{To: format}, CreateApp{App: api.App{Name: "shop"}},
		RegisterNode{Node: api.Node{ID: "n1", Name: "n1", Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}},
		CreateRelease{Release: api.Release{ID: "R1", App: "shop", Services: specs}},
		CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}},
		UpdateDeployment{Deployment: api.Deployment{ID: "D1", Status: api.DeploySucceeded}})
	for i, id := range []api.ProcessID{"pdb", "pweb"} {
		k := api.ServiceKey{App: "shop", Service: specs[i].Name}
		w.must(SetWant{Key: k, Want: []api.Want{{Release: "R1", Count: 1}}},
			ApplyPlan{Place: []api.Group{{Key: k, Release: "R1", Copies: []api.Copy{{ID: id, Slot: 1, Node: "n1"}}}}},
			Reporting("n1", map[api.ProcessID]api.ProcessStatus{id: {State: api.StateRunning, Health: api.HealthHealthy, Started: w.now}}),
			SetReady{Ready: []api.ProcessID{id}})
	}
	return w
}

func (w *wholeApp) try(c Command) *api.Error {
	w.now = w.now.Add(time.Minute)
	return w.Apply(w.View().Index()+1, Entry{At: w.now, Actor: "ann", Command: c}).Err
}

func (w *wholeApp) must(commands ...Command) {
	w.t.Helper()
	for _, c := range commands {
		if err := w.try(c); err != nil {
			w.t.Fatalf("%s: %v", c.Type(), err)
		}
	}
}

func (w *wholeApp) refuses(c Command, text string) {
	w.t.Helper()
	if err := w.try(c); err == nil || !strings.Contains(err.Message, text) {
		w.t.Errorf("%s: %v, want %q", c.Type(), err, text)
	}
}

func (w *wholeApp) record(id api.VolumeID) *api.VolumeRecord {
	r, _ := w.View().Volume("shop", id)
	return r
}

// backUp makes the backup id of the app. Its dump is proved, and its volumes end with a status.
func (w *wholeApp) backUp(id api.BackupID, files api.BackupStatus) {
	w.t.Helper()
	w.must(BeginAppBackup{App: "shop", Set: api.BackupSet{ID: id}, Parts: []api.BackupID{id + "db", id + "web"}})
	dump := *w.View().Backups("shop", "")[0]
	dump.Status = api.BackupProved
	w.must(PutBackup{Backup: dump}, EndVolumeBackup{App: "shop", Volume: "VWEB",
		Backup: api.VolumeBackup{ID: id + "web", Status: files, Created: dump.Created}})
}

func TestThePartsOfAnAppBackupStayTogether(t *testing.T) {
	w := newWholeApp(t)
	w.backUp("K0", api.BackupProved)
	for i := range 2 * api.BackupsDefault {
		b := api.Backup{ID: api.BackupID(fmt.Sprint("N", i)), App: "shop", Resource: "db", Author: "rack",
			Status: api.BackupRunning, Created: w.now}
		w.must(PutBackup{Backup: b}, BeginVolumeBackup{App: "shop", Volume: "VWEB", Backup: b.ID})
		b.Status = api.BackupProved
		w.must(PutBackup{Backup: b}, EndVolumeBackup{App: "shop", Volume: "VWEB",
			Backup: api.VolumeBackup{ID: b.ID, Status: api.BackupProved, Author: "rack", Created: w.now}})
		w.backUp("F"+b.ID, api.BackupFailed)
	}
	if b, err := w.View().AppBackup("shop", "K0"); err != nil || b.Status != api.BackupProved {
		t.Fatalf("after nightly and failed backups it is %+v, %v", b, err)
	}
	w.refuses(BeginAppRestore{App: "shop", From: "shop", Backup: "FN13", Suffixes: []string{"a", "b"}}, "is failed")
	w.refuses(DropBackup{App: "shop", Backup: "K0db"}, "slipway backups remove K0")
	w.refuses(DropVolumeBackup{App: "shop", Volume: "VWEB", Backup: "K0web"}, "slipway backups remove K0")
	for i := range api.AppBackupsKept {
		w.backUp(api.BackupID(fmt.Sprint("K", i+1)), api.BackupProved)
	}
	w.must(DropAppBackup{App: "shop", Backup: "K1"})
	const parts = api.BackupsDefault + api.AppBackupsKept - 1 + 2
	if _, err := w.View().AppBackup("shop", "K0"); err == nil || len(w.View().Backups("shop", "")) != parts ||
		len(w.record("VWEB").Backups) != parts {
		t.Errorf("there are %+v", w.View().AppBackups("shop"))
	}
}

func TestAppBackupsFromTheFuturePushOutNoNewOne(t *testing.T) {
	w := newWholeApp(t)
	w.now = w.now.AddDate(1, 0, 0)
	for i := range api.AppBackupsKept {
		w.backUp(api.BackupID(fmt.Sprint("F", i)), api.BackupProved)
	}
	w.now = w.now.AddDate(-1, 0, 0)
	w.backUp("K1", api.BackupProved)
	if _, err := w.View().AppBackup("shop", "K1"); err != nil || len(w.View().AppBackups("shop")) != api.AppBackupsKept {
		t.Errorf("there are %+v: %v", w.View().AppBackups("shop"), err)
	}
}

func TestAnAppSwitchesAllOrNothing(t *testing.T) {
	for name, c := range map[string]struct {
		last []Command
		want int32
	}{
		"both are filled": {[]Command{EndRestore{App: "shop", Volume: "VDB", Generation: 2}}, 2},
		"the last fails":  {[]Command{EndRestore{App: "shop", Volume: "VDB", Generation: 2, Failure: "no"}}, 1},
		"the node of the first is cordoned": {[]Command{UpdateNode{Node: "n2", Cordoned: new(true)},
			EndRestore{App: "shop", Volume: "VDB", Generation: 2}}, 2},
		"the node of the first is down": {[]Command{SetNodeStatus{Node: "n2", Status: api.NodeDown},
			EndRestore{App: "shop", Volume: "VDB", Generation: 2}}, 1},
	} {
		w := newWholeApp(t)
		w.backUp("K1", api.BackupProved)
		w.must(RegisterNode{Node: api.Node{ID: "n2", Name: "n2", Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}},
			BeginAppRestore{App: "shop", From: "shop", Backup: "K1", Suffixes: []string{"a", "b"}},
			StartFileRestore{App: "shop", Volume: "VWEB", Into: "shop@b", Node: "n2"},
			EndFileRestore{App: "shop", Volume: "VWEB", Into: "shop@b"},
			FillVolume{Volume: "VDB", Generation: 2, Process: api.Process{ID: "pfill", App: "shop", Service: "resource-db",
				Kind: api.KindRun, Release: "R1", Run: &api.RunSpec{Restore: "K1db"}}},
			ApplyPlan{Assign: []api.Assign{{Process: "pfill", Node: "n1"}}},
			Reporting("n1", map[api.ProcessID]api.ProcessStatus{"pfill": {State: api.StateExited}}))
		w.refuses(DropAppBackup{App: "shop", Backup: "K1"}, "is being restored")
		if r := w.record("VWEB"); r.Current.Number != 1 {
			t.Errorf("%s: the volume is in use before the database is", name)
		}
		w.must(c.last...)
		for _, id := range []api.VolumeID{"VDB", "VWEB"} {
			if r := w.record(id); r.Current.Number != c.want || r.Restoring() || len(r.Older) != 1 {
				t.Errorf("%s: %+v, %+v", name, r, r.Restore)
			}
		}
	}
}

func TestOnlyANewCloneGetsTheBackupOfAnother(t *testing.T) {
	w := newWholeApp(t)
	w.backUp("K1", api.BackupProved)
	w.must(CreateApp{App: api.App{Name: "other", Origin: "shop"}})
	w.refuses(BeginAppRestore{App: "other", From: "shop", Backup: "K1", Suffixes: []string{"a", "b"}}, "only a new clone")
}

func TestTheLastProvedAppBackupStays(t *testing.T) {
	w := newWholeApp(t)
	w.backUp("K0", api.BackupProved)
	for i := range api.AppBackupsKept + 1 {
		w.backUp(api.BackupID(fmt.Sprint("U", i)), api.BackupUntried)
	}
	if _, err := w.View().AppBackup("shop", "K0"); err != nil || len(w.View().AppBackups("shop")) != api.AppBackupsKept+1 {
		t.Fatalf("after untried ones: %+v", w.View().AppBackups("shop"))
	}
	w.backUp("K1", api.BackupProved)
	if _, err := w.View().AppBackup("shop", "K0"); err == nil {
		t.Error("it stays after another proved one")
	}
}
