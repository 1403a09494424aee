package state

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
)

var (
	database = api.ServiceKey{App: "shop", Service: "resource-db"}
	uploads  = api.ServiceKey{App: "shop", Service: "web"}
	numbered = api.ServiceKey{App: "shop", Service: "log"}
)

// shop is a rack of three nodes. Its app has a database, a service with a volume, and one with a volume for each copy.
type shop struct {
	*State
	t      *testing.T
	now    time.Time
	events []string
	made   int
}

func newShop(t *testing.T, format uint32) *shop { return newShopOf(t, format, api.App{Name: "shop"}) }

func newShopOf(t *testing.T, format uint32, app api.App) *shop {
	s := &shop{State: New(), t: t, now: time.Unix(1_000_000, 0).UTC()}
	s.must(RaiseFormat{To: format}, CreateApp{App: app})
	for _, id := range []api.NodeID{"n1", "n2", "n3"} {
		s.must(RegisterNode{Node: api.Node{ID: id, Name: "host-" + string(id), Capacity: api.Amount{CPU: 4000, Memory: api.GiB}}})
	}
	s.deploy("R1", 0)
	return s
}

func (s *shop) deploy(id api.ReleaseID, backups int) {
	s.t.Helper()
	data := []api.Volume{{Name: "data", Path: "/data"}}
	s.must(CreateRelease{Release: api.Release{ID: id, App: "shop", Services: []api.ServiceSpec{
		{Name: database.Service, Resource: "postgres", Singleton: true, Volumes: data, Backups: backups},
		{Name: uploads.Service, Volumes: data},
		{Name: numbered.Service, Volumes: []api.Volume{{Name: "data", Path: "/data", PerCopy: true}}},
	}}}, CreateDeployment{Deployment: api.Deployment{ID: "D" + api.DeploymentID(id), App: "shop", Release: id}},
		UpdateDeployment{Deployment: api.Deployment{ID: "D" + api.DeploymentID(id), Status: api.DeploySucceeded, Receipt: &api.Receipt{Verified: true}}})
	for _, k := range []api.ServiceKey{database, uploads, numbered} {
		s.must(SetWant{Key: k, Want: []api.Want{{Release: "R1", Count: 2}}})
	}
}

// apply applies a command a second after the last, and checks that a snapshot has all of the state.
func (s *shop) apply(cmd Command) Result {
	s.t.Helper()
	s.now = s.now.Add(time.Second)
	r := s.Apply(s.View().Index()+1, Entry{At: s.now, Actor: "ann", Command: cmd})
	for _, e := range r.Events {
		s.events = append(s.events, e.Type)
	}
	if broken := s.View().Check(); len(broken) > 0 {
		s.t.Fatalf("%s: %q", cmd.Type(), broken)
	}
	read, err := Decode(bytes.NewReader(bytesOf(s.t, s.State)))
	if err != nil {
		s.t.Fatal(err)
	}
	s.State = read
	return r
}

func (s *shop) must(commands ...Command) {
	s.t.Helper()
	for _, cmd := range commands {
		if r := s.apply(cmd); r.Err != nil || len(r.Dropped) > 0 {
			s.t.Fatalf("%s: %v %q", cmd.Type(), r.Err, r.Dropped)
		}
	}
}

func (s *shop) refuses(cmd Command, text string) {
	s.t.Helper()
	if r := s.apply(cmd); !strings.Contains(fmt.Sprint(r.Err, r.Dropped), text) {
		s.t.Errorf("%s: %v %q, want %q", cmd.Type(), r.Err, r.Dropped, text)
	}
}

func (s *shop) plan(k api.ServiceKey, slot int, node api.NodeID) (api.ProcessID, ApplyPlan) {
	s.made++
	id := api.ProcessID(fmt.Sprint("p", s.made))
	return id, ApplyPlan{Place: []api.Group{{Key: k, Release: "R1", Copies: []api.Copy{{ID: id, Slot: slot, Node: node}}}}}
}

// start places a copy, and lets it become healthy.
func (s *shop) start(k api.ServiceKey, slot int, node api.NodeID) api.ProcessID {
	s.t.Helper()
	id, plan := s.plan(k, slot, node)
	s.must(plan)
	s.report(id, api.ProcessStatus{State: api.StateRunning, Started: s.now, Health: api.HealthHealthy})
	return id
}

func (s *shop) report(id api.ProcessID, status api.ProcessStatus) {
	s.t.Helper()
	p, _ := s.View().Process(id)
	s.must(Reporting(p.Node, map[api.ProcessID]api.ProcessStatus{id: status}))
}

func (s *shop) end(id api.ProcessID) {
	s.t.Helper()
	s.report(id, api.ProcessStatus{State: api.StateExited, Started: s.now})
}

func (s *shop) record(k api.ServiceKey) *api.VolumeRecord { return s.View().VolumesOf(k)[0] }

// has compares the records of a service, each as its generation in use and then the older ones: "2@n2[data] 1@n1[data]".
func (s *shop) has(k api.ServiceKey, want string) {
	s.t.Helper()
	var records []string
	for _, r := range s.View().VolumesOf(k) {
		var all []string
		for _, g := range append([]api.Generation{r.Current}, r.Older...) {
			all = append(all, fmt.Sprintf("%d@%s%v", g.Number, g.Node, g.Used))
		}
		records = append(records, strings.Join(all, " "))
	}
	if got := strings.Join(records, "; "); got != want {
		s.t.Errorf("%s has %q, want %q", k, got, want)
	}
}

// backUp makes a proved backup.
func (s *shop) backUp(id api.BackupID, author string, before api.BackupID) {
	s.t.Helper()
	b := api.Backup{ID: id, App: "shop", Resource: "db", Status: api.BackupRunning, Author: author, Before: before, Created: s.now}
	s.must(PutBackup{Backup: b})
	b.Status, b.Ended = api.BackupProved, s.now
	s.must(PutBackup{Backup: b})
}

// fill begins a restore, whose database runs on a node. It returns that process, and the command that ends the restore.
func (s *shop) fill(backup api.BackupID, node api.NodeID) (api.ProcessID, EndRestore) {
	s.t.Helper()
	s.made++
	s.must(BeginRestore{Key: database, Backup: backup, Suffix: fmt.Sprint("s", s.made)})
	r, id := s.record(database), api.ProcessID(fmt.Sprint("p", s.made))
	s.must(FillVolume{Volume: r.ID, Generation: r.Restore.Into.Number, Process: api.Process{
		ID: id, App: "shop", Service: database.Service, Kind: api.KindRun, Release: "R1", Run: &api.RunSpec{Restore: backup},
	}}, ApplyPlan{Assign: []api.Assign{{Process: id, Node: node}}})
	s.report(id, api.ProcessStatus{State: api.StateRunning, Started: s.now, Health: api.HealthHealthy})
	return id, EndRestore{App: "shop", Volume: r.ID, Generation: r.Restore.Into.Number}
}

// purges lists the directories that nodes are told to remove.
func (s *shop) purges() string {
	var all []string
	for p := range s.View().ProcessesOf(api.ServiceKey{}) {
		all = append(all, string(p.Node)+":"+p.Run.Purge)
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func (s *shop) next(k api.ServiceKey, want ...string) {
	s.t.Helper()
	var got []string
	if loss := s.View().LossOf(s.record(k)); loss != nil {
		got = loss.Next
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("the way back for %s is %q, want %q", k, got, want)
	}
}

// TestVolumesAreAdoptedWhereTheyAre: the upgrade changes no process and no directory, and before it, the state has
// nothing that an older server does not know.
func TestVolumesAreAdoptedWhereTheyAre(t *testing.T) {
	s := newShop(t, formatVolumes-1)
	s.start(database, 1, "n1")
	s.end(s.start(uploads, 1, "n2"))
	s.start(numbered, 1, "n1")
	s.start(numbered, 2, "n3")
	s.backUp("K1", "rack", "")
	before, id := slices.Collect(s.View().Processes()), s.record(database).ID
	for _, word := range []string{`"volume"`, `"generation"`, `"keep"`} {
		if bytes.Contains(bytesOf(t, s.State), []byte(word)) {
			t.Errorf("the snapshot of the old format has %s", word)
		}
	}
	s.must(RaiseFormat{To: formatVolumes})
	s.has(database, "1@n1[data]")
	s.has(uploads, "1@n2[data]")
	s.has(numbered, "1@n1[data@1]; 1@n3[data@2]")
	if r := s.record(database); r.ID != id || r.Current.Directory != "shop" {
		t.Errorf("the record is %+v, and had the ID %s", r, id)
	}
	for _, p := range before {
		if now, _ := s.View().Process(p.ID); now.Desired != p.Desired || now.Generation != 0 {
			t.Errorf("process %+v was %+v", now, p)
		}
	}
	s.must(Reap{Processes: []api.ProcessID{"p2"}})
	_, elsewhere := s.plan(uploads, 1, "n1")
	s.refuses(elsewhere, "its volume is on node host-n2")
}

// TestADatabaseHasDataOnceItWasReady: before that, its node may empty the volume.
func TestADatabaseHasDataOnceItWasReady(t *testing.T) {
	s := newShop(t, formatVolumes)
	id, plan := s.plan(database, 1, "n1")
	s.must(plan)
	s.has(database, "")
	s.report(id, api.ProcessStatus{State: api.StateRunning, Started: s.now})
	s.has(database, "1@n1[]")
	s.report(id, api.ProcessStatus{State: api.StateRunning, Started: s.now, Health: api.HealthHealthy})
	s.has(database, "1@n1[data]")
}

// TestARestoreSwitchesOnlyAtItsEnd: whatever goes wrong before, the old data stay in use.
func TestARestoreSwitchesOnlyAtItsEnd(t *testing.T) {
	for name, spoil := range map[string]func(*shop, api.ProcessID, *EndRestore){
		"the load fails":          func(_ *shop, _ api.ProcessID, end *EndRestore) { end.Failure = "no such role" },
		"its database still runs": func(*shop, api.ProcessID, *EndRestore) {},
		"its node is lost":        func(s *shop, _ api.ProcessID, _ *EndRestore) { s.must(SetNodeStatus{Node: "n2", Status: api.NodeDown}) },
		"its node is lost at last": func(s *shop, p api.ProcessID, _ *EndRestore) {
			s.end(p)
			s.must(SetNodeStatus{Node: "n2", Status: api.NodeDown})
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShop(t, formatVolumes)
			old := s.start(database, 1, "n1")
			s.backUp("K1", "rack", "")
			filler, end := s.fill("K1", "n2")
			s.has(database, "1@n1[data]")
			s.refuses(BeginRestore{Key: database, Backup: "K1", Suffix: "x"}, "is being restored")
			s.refuses(DropBackup{App: "shop", Backup: "K1"}, "is being restored")
			spoil(s, filler, &end)
			s.must(end)
			end.Failure = ""
			s.refuses(end, "has ended") // of a leader that was cut off
			s.has(database, "1@n1[data] 2@n2[data]")
			r := s.record(database)
			if p, _ := s.View().Process(old); p.Desired != api.DesiredRun {
				t.Errorf("the database is %+v", p)
			}
			if more, err := r.AwaitRestore(2, true, s.now); more || err == nil {
				t.Errorf("the restore is called a success: %+v", r.Restore)
			}
			s.refuses(RevertVolume{App: "shop", Volume: r.ID, Generation: 2}, "no older generation 2")
		})
	}
}

func TestARestoreKeepsTheOldGenerationForADay(t *testing.T) {
	s := newShop(t, formatVolumes)
	old := s.start(database, 1, "n1")
	s.backUp("K1", "rack", "")
	filler, end := s.fill("K1", "n2")
	s.end(filler)
	_, stale := s.plan(database, 1, "n1")
	s.must(end)
	s.has(database, "2@n2[data] 1@n1[data]")
	if p, _ := s.View().Process(old); p.Desired == api.DesiredRun {
		t.Error("the database on the old data goes on")
	}
	s.end(old)
	s.refuses(stale, "its volume is on node host-n2")
	restored := s.start(database, 1, "n2")
	if p, _ := s.View().Process(restored); p.Generation != 2 {
		t.Errorf("the next copy has generation %d", p.Generation)
	}

	id := s.record(database).ID
	s.must(RevertVolume{App: "shop", Volume: id, Generation: 1})
	s.has(database, "1@n1[data] 2@n2[data]")
	if r := s.record(database); r.Older[0].Since.IsZero() || !r.Current.Since.After(r.Older[0].Since) {
		t.Errorf("a node cannot tell which came into use last: %+v", r)
	}
	s.end(restored)
	s.must(RevertVolume{App: "shop", Volume: id, Generation: 2})
	drop := DropGeneration{App: "shop", Volume: id, Generation: 1, Processes: []api.ProcessID{"q1"}}
	s.refuses(drop, "kept")
	s.now = s.now.Add(api.KeptGeneration)
	s.refuses(DropGeneration{App: "shop", Volume: id, Generation: 2, Processes: []api.ProcessID{"q1"}}, "in use")
	since := s.record(database).Older[0].Since
	s.must(drop)
	s.has(database, "2@n2[data]")
	if p, _ := s.View().Process("q1"); since.IsZero() || !p.Run.PurgeSince.Equal(since) {
		t.Errorf("the node is not told that the generation came into use at %s: %+v", since, p.Run)
	}
	if got := s.purges(); got != "n1:shop/resource-db" {
		t.Errorf("nodes remove %q", got)
	}
	s.deploy("R2", 0) // it does not wait for that
}

func TestLostVolumesHaveAWayBack(t *testing.T) {
	s := newShop(t, formatVolumes)
	s.start(database, 1, "n1")
	s.start(uploads, 1, "n1")
	giveUp := GiveUpVolume{App: "shop", Volume: s.record(uploads).ID, Suffix: "x"}
	s.next(uploads)
	s.refuses(giveUp, "is not lost")
	s.must(SetNodeStatus{Node: "n1", Status: api.NodeDown})
	s.next(database, "slipway nodes remove n1", "slipway volumes give-up db -a shop")
	s.backUp("K1", "ann", "K0")
	s.must(RemoveNode{Node: "n1"})
	s.next(database, "slipway backups restore db K1 -a shop")
	s.backUp("K2", "rack", "")
	s.next(database, "slipway backups restore db -a shop")
	s.next(uploads, "slipway volumes give-up web -a shop")
	s.must(giveUp)
	s.has(uploads, "2@[] 1@n1[data]")
	s.start(uploads, 1, "n3")
	s.has(uploads, "2@n3[data] 1@n1[data]")
	s.next(uploads)
	if r := s.record(uploads); r.ID != giveUp.Volume || r.Current.Directory != "shop@x" {
		t.Errorf("the record is %+v", r)
	}
}

// TestAMissingVolumeIsRecorded: it is found again, or given up in its place, so that other volumes of the service stay.
func TestAMissingVolumeIsRecorded(t *testing.T) {
	s := newShop(t, formatVolumes)
	s.end(s.start(uploads, 1, "n1"))
	miss := func() {
		id, plan := s.plan(uploads, 1, "n1")
		s.must(plan)
		s.report(id, api.ProcessStatus{State: api.StateFailed, Message: "volume data " + api.VolumeMissing})
		s.next(uploads, "slipway volumes give-up web -a shop")
	}
	miss()
	miss()
	s.end(s.start(uploads, 1, "n1"))
	s.next(uploads)
	miss()
	s.must(GiveUpVolume{App: "shop", Volume: s.record(uploads).ID, Suffix: "x"})
	s.has(uploads, "1@n1[]")
	got := slices.DeleteFunc(s.events, func(e string) bool { return !strings.HasPrefix(e, "volume.") })
	if want := []string{"volume.missing", "volume.found", "volume.missing", "volume.abandoned"}; !slices.Equal(got, want) {
		t.Errorf("events %q, want %q", got, want)
	}
}

// TestAnOldGenerationOfOneCopyLeavesTheOthers: their first generations are in the same directory.
func TestAnOldGenerationOfOneCopyLeavesTheOthers(t *testing.T) {
	s := newShop(t, formatVolumes)
	s.start(numbered, 1, "n1")
	s.start(numbered, 2, "n1")
	id := s.record(numbered).ID
	s.must(SetNodeStatus{Node: "n1", Status: api.NodeDown}, GiveUpVolume{App: "shop", Volume: id, Suffix: "x"})
	s.start(numbered, 1, "n2")
	s.has(numbered, "2@n2[data@1] 1@n1[data@1]; 1@n1[data@2]")
	s.now = s.now.Add(api.KeptGeneration)
	s.must(DropGeneration{App: "shop", Volume: id, Generation: 1, Processes: []api.ProcessID{"q1"}})
	if got := s.purges(); got != "n1:shop/log/data@1" {
		t.Errorf("nodes remove %q", got)
	}
}

// TestADeletedAppKeepsItsGenerations: they come back with it, and all are removed with it.
func TestADeletedAppKeepsItsGenerations(t *testing.T) {
	s := newShop(t, formatVolumes)
	s.end(s.start(database, 1, "n1"))
	s.backUp("K1", "rack", "")
	filler, end := s.fill("K1", "n2")
	s.end(filler)
	s.must(end)
	filler, _ = s.fill("K1", "n3")
	s.end(filler)
	remove := []Command{DeleteApp{App: "shop"}, Reap{Apps: []api.AppName{"shop"}}}
	s.must(remove...)
	s.has(database, "")
	s.must(UndeleteApp{App: "shop", Deployment: "D9"})
	s.has(database, "2@n2[data] 1@n1[data] 3@n3[data]")
	s.must(remove...)
	for d := range s.View().DeletedApps() {
		s.must(PurgeApp{ID: d.ID, Processes: []api.ProcessID{"q1", "q2", "q3"}})
	}
	if got, want := s.purges(), "n1:shop/resource-db n2:shop@s2/resource-db n3:shop@s3/resource-db"; got != want {
		t.Errorf("nodes remove %q, want %q", got, want)
	}
}

// keeps compares the backups, oldest first. Those that will be deleted have a "!".
func (s *shop) keeps(want string) {
	s.t.Helper()
	var ids []string
	for _, b := range slices.Backward(s.View().Backups("shop", "")) {
		if ids = append(ids, string(b.ID)); !b.Expires.IsZero() {
			ids[len(ids)-1] += "!"
		}
	}
	if got := strings.Join(ids, " "); got != want {
		s.t.Errorf("the backups are %q, want %q", got, want)
	}
}

func TestOnlyNightlyBackupsPushOutNightlyOnes(t *testing.T) {
	s := newShop(t, formatVolumes)
	s.deploy("R2", 2)
	s.backUp("N1", "rack", "")
	s.backUp("N2", "rack", "")
	for _, id := range []api.BackupID{"U1", "U2", "U3"} {
		s.backUp(id, "ann", "")
	}
	s.keeps("N1 N2 U2 U3")
	for _, id := range []api.BackupID{"B1", "B2"} {
		s.backUp(id, "ann", "N1")
	}
	s.backUp("B3", "ann", "B1") // the oldest of its kind
	s.keeps("N1 N2 U2 U3 B1 B2 B3")
	s.now = s.now.Add(time.Hour)
	s.fill("N1", "n1")
	s.backUp("N3", "rack", "")
	s.backUp("N4", "rack", "")
	s.keeps("N1 N3 N4")
}

func TestALowerLimitOfBackupsActsAfterDays(t *testing.T) {
	s := newShop(t, formatVolumes-1)
	for _, id := range []api.BackupID{"N1", "N2", "N3"} {
		s.backUp(id, "rack", "")
	}
	s.must(RaiseFormat{To: formatVolumes})
	s.deploy("R2", 1)
	for i := range 10 {
		s.backUp(api.BackupID(fmt.Sprint("U", i)), "ann", "")
	}
	s.keeps("N1! N2! N3 U9")
	if !slices.Contains(s.events, "backup.expiring") {
		t.Errorf("events %q", s.events)
	}
	s.deploy("R3", 3)
	s.backUp("N4", "rack", "")
	s.keeps("N1! N2 N3 U9 N4")
	s.now = s.now.Add(71 * time.Hour)
	s.backUp("U10", "ann", "")
	s.keeps("N1! N2 N3 U9 N4 U10")
	s.now = s.now.Add(time.Hour)
	s.backUp("U11", "ann", "")
	s.keeps("N2 N3 N4 U10 U11")
}

// `slipway backups` refuses a name that is both a database's and a service's, so advice uses the ID instead.
func TestBackupNamesAreNotAmbiguous(t *testing.T) {
	s := newShop(t, FormatNewest)
	namesake := api.ServiceKey{App: "shop", Service: "db"}
	s.start(database, 1, "n1")
	s.start(uploads, 1, "n1")
	if got := s.View().BackupName(s.record(database)); got != "db" {
		t.Errorf("the database is called %q", got)
	}
	first, _ := s.View().Release("R1")
	services := append(slices.Clone(first.Services),
		api.ServiceSpec{Name: namesake.Service, Volumes: []api.Volume{{Name: "data", Path: "/data"}}})
	s.must(CreateRelease{Release: api.Release{ID: "R2", App: "shop", Services: services}},
		CreateDeployment{Deployment: api.Deployment{ID: "D2", App: "shop", Release: "R2"}},
		SetWant{Key: namesake, Want: []api.Want{{Release: "R2", Count: 1}}},
		ApplyPlan{Place: []api.Group{{Key: namesake, Release: "R2", Copies: []api.Copy{{ID: "p9", Slot: 1, Node: "n1"}}}}})
	s.report("p9", api.ProcessStatus{State: api.StateRunning, Started: s.now, Health: api.HealthHealthy})
	for k, want := range map[api.ServiceKey]string{
		database: string(s.record(database).ID), namesake: string(s.record(namesake).ID), uploads: "web",
	} {
		if got := s.View().BackupName(s.record(k)); got != want {
			t.Errorf("%s is called %q, want %q", k.Service, got, want)
		}
	}
}
