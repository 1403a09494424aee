package state

import (
	"bytes"
	"os"
	"slices"
	"testing"

	"slipway/api"
	"slipway/api/managed"
)

// messagesOnly returns a rack of format 12 that has every kind of record whose reason is only a message.
func messagesOnly(t *testing.T) *shop {
	s := durable(t)
	s.backUp("K1", "rack", "")
	s.must(StoreBackup{Name: "shop/resource-db/K1", Problem: "no copy is left: not found"})
	_, end := s.fill("K1", "n1")
	end.Failure = "the leader of the rack changed meanwhile"
	s.must(end)
	s.must(NoteStandby{Database: s.database(), Problem: "the copies have newer roles, which the servers have forgotten"})
	s.must(NoteStandby{Database: s.database(), Standby: 2, Problem: "these data are those of a primary of timeline 2"})
	s.must(NoteStandby{
		Database: s.database(), Standby: 3,
		Problem: "it has the data of the newest primary, which the servers have forgotten",
	})

	id, plan := s.plan(uploads, 1, "n1")
	s.must(plan)
	s.report(id, api.ProcessStatus{State: api.StateFailed, Message: "volume data has had data, and is missing on this node"})
	s.must(ApplyPlan{Waiting: map[api.ServiceKey]string{uploads: "1 copy waits: tasks give way on node n1"}})

	s.must(CreateApp{App: api.App{Name: "blog"}}, CreateRelease{Release: api.Release{ID: "R2", App: "blog"}})
	for _, b := range []api.Build{
		{ID: "B1", App: "shop", Failure: "cancelled by ann"},
		{ID: "B2", App: "shop", Failure: "it was stopped: cancelled by ann"},
		{ID: "B3", App: "shop", Failure: "exit code 1"},
	} {
		s.must(CreateBuild{Build: api.Build{ID: b.ID, App: b.App}}, EndBuild{Build: b.ID, Failure: b.Failure})
	}
	dump := api.Backup{ID: "K2", App: "blog", Resource: "db", Status: api.BackupRunning}
	s.must(PutBackup{Backup: dump})
	dump.Status = api.BackupProved
	s.must(PutBackup{Backup: dump}, StoreBackup{Name: "blog/resource-db/K2", Problem: "no copy is left: not found"})
	s.must(DeleteApp{App: "blog"}, Reap{Apps: []api.AppName{"blog"}})

	s.must(SetAccount{Account: managed.Account{Region: "eu-west-1"}})
	for _, r := range []struct{ id, problem string }{
		{"changed", "somebody has changed it at AWS: class"}, {"stopped", "AWS says that it is stopped"},
	} {
		resource := &ManagedResource{Resource: managed.Resource{App: "shop", Name: api.ResourceName(r.id)}}
		s.must(MoveResource{ID: r.id, To: managed.Creating, New: resource},
			MoveResource{ID: r.id, From: managed.Creating, To: managed.Ready, Address: "postgres://db"},
			NoteResource{ID: r.id, Problem: r.problem})
	}
	return s
}

// storedMessagesOnly opens the snapshot that version 0.3.0 wrote after the commands of messagesOnly.
func storedMessagesOnly(t *testing.T) *shop {
	stored, err := os.ReadFile("testdata/reasons-0.3.0.snapshot")
	if err != nil {
		t.Fatal(err)
	}
	s, err := Decode(bytes.NewReader(stored))
	if err != nil {
		t.Fatal(err)
	}
	return &shop{State: s, t: t}
}

func (s *shop) hasReasons() {
	s.t.Helper()
	v, r := s.View(), s.record(database)
	cancelled := func(id api.BuildID) bool { b, _ := v.Build(id); return b.Cancelled }
	web, _ := v.Service(uploads)
	cloud, _ := v.Cloud()
	for record, right := range map[string]bool{
		"builds":    cancelled("B1") && cancelled("B2") && !cancelled("B3"),
		"backup":    v.Backups("shop", "")[0].StoreReason == api.ReasonNoCopyLeft,
		"restore":   Interrupted(r.Restore) && RestoreID(r) == api.OperationID(r.ID)+".restore",
		"primary":   r.Replication.Reason == api.ReasonRolesForgotten,
		"standbys":  r.Standby(2).Reason == api.ReasonWasPrimary && r.Standby(3).Reason == api.ReasonNewestData,
		"process":   slices.Collect(v.ProcessesOf(uploads))[0].Observed.NoVolume,
		"service":   web.Reason == api.ReasonTasksGiveWay,
		"resources": cloud.Resources[0].Differs() && cloud.Resources[1].Reason == api.ReasonAWS,
	} {
		if !right {
			s.t.Errorf("format %d: wrong reason in the %s", v.Format(), record)
		}
	}
}

// TestOldRecordsGetReasons: readers find the reasons before and after the upgrade is finished, whether the records
// come from a snapshot or from the log.
func TestOldRecordsGetReasons(t *testing.T) {
	for from, open := range map[string]func(*testing.T) *shop{"snapshot": storedMessagesOnly, "log": messagesOnly} {
		t.Run(from, func(t *testing.T) {
			s := open(t)
			for _, format := range []uint32{FormatV06, FormatV07} {
				s.must(RaiseFormat{To: format})
				s.hasReasons()
			}
			s.must(UndeleteApp{App: "blog"})
			if b := s.View().Backups("blog", "")[0]; b.StoreReason != api.ReasonNoCopyLeft {
				t.Errorf("the backup of an app that was deleted before the upgrade is %+v", b)
			}
		})
	}
}

// TestASnapshotOfVersion06GetsReasons: 0.6.0 raises the format without converting anything.
func TestASnapshotOfVersion06GetsReasons(t *testing.T) {
	stored, err := os.ReadFile("testdata/reasons-0.3.0.snapshot")
	if err != nil {
		t.Fatal(err)
	}
	s, err := Decode(bytes.NewReader(bytes.Replace(stored, []byte(`{"format":12,`), []byte(`{"format":15,`), 1)))
	if err != nil || s.View().Format() != FormatV06 {
		t.Fatalf("no snapshot of format 15: %v", err)
	}
	(&shop{State: s, t: t}).hasReasons()
}

func TestMessagesMeanNothingFromFormat16(t *testing.T) {
	s := durable(t)
	s.must(RaiseFormat{To: FormatV07})
	s.must(NoteStandby{Database: s.database(), Standby: 3, Problem: api.ProblemNewest})
	s.must(CreateBuild{Build: api.Build{ID: "B1", App: "shop"}}, EndBuild{Build: "B1", Failure: "cancelled by the compiler"})
	if b, _ := s.View().Build("B1"); b.Cancelled || s.record(database).Newest() != nil {
		t.Errorf("a message was taken for a reason: %+v, %+v", b, s.record(database).Standbys)
	}
}
