package backups

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/scheduler"
)

// room is a rack whose database reserves 100 GiB on n1, and has a backup with a dump of 1 GiB.
type room struct {
	*statetest.Rack
	t      *testing.T
	spec   api.ServiceSpec
	backup api.Backup
}

// newRoom returns a rack with a node for each size of disk, in GiB. The database has run, and is not ready.
func newRoom(t *testing.T, disks ...api.Bytes) *room {
	r := &room{Rack: statetest.NewWith(t, statetest.Options{Now: noon}), t: t}
	r.spec = api.ServiceSpec{
		Name: "resource-db", Resource: "postgres", Singleton: true, Volumes: []api.Volume{{Name: "data", Path: "/data"}},
		Scale: api.Scale{Count: 1, Ask: api.Amount{Memory: api.GiB, Disk: 100 * api.GiB}},
	}
	r.backup = api.Backup{ID: "K1", App: "shop", Resource: "db", Status: api.BackupRunning, Dump: api.GiB}
	r.Must(state.CreateApp{App: api.App{Name: "shop"}})
	for i, disk := range disks {
		id := "n" + string(rune('1'+i))
		r.Must(state.RegisterNode{Node: api.Node{ID: api.NodeID(id), Name: id,
			Capacity: api.Amount{CPU: 4000, Memory: 8 * api.GiB, Disk: disk * api.GiB}}})
	}
	k := r.backup.Service()
	r.Must(state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Services: []api.ServiceSpec{r.spec}}},
		state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}},
		state.SetWant{Key: k, Want: []api.Want{{Release: "R1", Count: 1}}},
		state.ApplyPlan{Place: []api.Group{{Key: k, Release: "R1", Ask: r.spec.Scale.Ask, Copies: []api.Copy{{ID: "pdb", Slot: 1, Node: "n1"}}}}},
		state.PutBackup{Backup: r.backup})
	r.report(api.StateRunning)
	r.backup.Status = api.BackupProved
	r.Must(state.PutBackup{Backup: r.backup})
	return r
}

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

func (r *room) report(now api.State) *room {
	r.Must(state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{"pdb": {State: now, Started: noon}}))
	return r
}

func (r *room) nearlyFull(node api.NodeID, free api.Bytes) *room {
	r.Must(state.ReportDisk{Node: node, Disk: &api.Disk{Level: api.DiskNearlyFull, Size: 150 * api.GiB, Free: free * api.GiB}})
	return r
}

// place returns the node of a process that restores or tries the backup; "" for none.
func (r *room) place(run api.RunSpec) api.NodeID {
	p := api.Process{ID: "pload", App: "shop", Service: r.spec.Name, Kind: api.KindRun, Release: "R1", Run: &run,
		Ask: api.Amount{Memory: api.GiB, Disk: 3 * r.backup.Dump}}
	if run.Restore != "" {
		p.Ask = fillingAsk(r.View(), r.backup.Service(), &r.spec, 3*r.backup.Dump)
	}
	r.Must(state.CreateProcess{Process: p})
	plan, _ := scheduler.Schedule(r.View(), nil, slices.Collect(r.View().Pending()), scheduler.Input{Now: noon, IDs: api.NewIDs(1)})
	if len(plan.Assign) == 0 {
		return ""
	}
	return plan.Assign[0].Node
}

// TestARestoreFindsRoom: it goes to a node that can hold the database afterwards, if there is one.
func TestARestoreFindsRoom(t *testing.T) {
	cordoned := newRoom(t, 150, 50)
	cordoned.Must(state.UpdateNode{Node: "n1", Cordoned: new(true)})
	for name, c := range map[string]struct {
		*room
		want api.NodeID
	}{
		"the only node":                    {newRoom(t, 150), "n1"},
		"beside small nodes":               {newRoom(t, 150, 50, 50), "n1"},
		"beside a large node":              {newRoom(t, 150, 150), "n2"},
		"beside a large, nearly full node": {newRoom(t, 150, 150).nearlyFull("n2", 4), "n1"},
		"not to a small node":              {newRoom(t, 101, 50), ""},
		"its node is cordoned":             {cordoned, "n1"},
		"nearly full":                      {newRoom(t, 150).nearlyFull("n1", 4), "n1"},
		"nearly full, and it has crashed":  {newRoom(t, 150).nearlyFull("n1", 4).report(api.StateExited), "n1"},
		"too full":                         {newRoom(t, 150, 50).nearlyFull("n1", 2), ""},
	} {
		if got := c.place(api.RunSpec{Restore: "K1"}); got != c.want {
			t.Errorf("%s: on %q, want %q", name, got, c.want)
		}
	}
}

// TestAProofFindsRoom: a nearly full node takes it if it has the data and the room, and no other node does.
func TestAProofFindsRoom(t *testing.T) {
	for name, c := range map[string]struct {
		*room
		want api.NodeID
	}{
		"nearly full":    {newRoom(t, 150).nearlyFull("n1", 4), "n1"},
		"too full":       {newRoom(t, 150).nearlyFull("n1", 2), ""},
		"beside another": {newRoom(t, 150, 50).nearlyFull("n1", 4), "n2"},
	} {
		if got := c.place(api.RunSpec{Backup: "K1"}); got != c.want {
			t.Errorf("%s: on %q, want %q", name, got, c.want)
		}
	}
}

// TestARestoreKeepsTheNewestData: also if the rack finds out about them while it loads the backup.
func TestARestoreKeepsTheNewestData(t *testing.T) {
	r := newRoom(t, 500, 500)
	r.Must(state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{
		"pdb": {State: api.StateRunning, Started: noon, Health: api.HealthHealthy, Addr: "10.88.0.2"},
	}))
	record := func() *api.VolumeRecord { return r.View().VolumesOf(r.backup.Service())[0] }
	check := func(begun *api.VolumeRecord, want string) {
		t.Helper()
		runner := &Runner{cfg: Config{Store: r}}
		if err := runner.keepsNewest(begun); !strings.HasSuffix(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	r.Must(state.AddStandby{Database: state.DatabaseOf(record()), Node: "n2", Suffix: "x"})
	begun := record()
	check(begun, "<nil>")
	r.Must(state.NoteStandby{Database: state.DatabaseOf(begun), Problem: api.ProblemForgotten,
		Reason: api.ReasonRolesForgotten})
	check(begun, "slipway status -a shop")
	check(record(), "<nil>") // whoever began it was told
	r.Must(state.NoteStandby{Database: state.DatabaseOf(begun), Standby: 2, Problem: api.ProblemNewest,
		Reason: api.ReasonNewestData})
	check(record(), "slipway backups undo db --generation 2 -a shop")
}

// TestBothHelpersOfABackupShareATurn: on a full node, the second server of a cache does not wait for the first to end.
func TestBothHelpersOfABackupShareATurn(t *testing.T) {
	for first, want := range map[*api.RunSpec]api.NodeID{{Backup: "K1"}: "n1", {Restore: "K1"}: "n1", {Backup: "K2"}: ""} {
		r := newRoom(t, 150)
		p := api.Process{
			ID: "pfirst", App: "shop", Service: r.spec.Name, Kind: api.KindRun, Release: "R1", Run: first,
			Ask: api.Amount{Memory: 7 * api.GiB},
		}
		if first.Restore == "" {
			r.Must(state.CreateProcess{Process: p})
		} else {
			r.Must(state.BeginRestore{Key: p.Key(), Backup: "K1", Suffix: "abcdefghij"})
			r.Must(fills(recordOf(r.View(), p.Key()), p).Create)
		}
		in := scheduler.Input{Now: noon, IDs: api.NewIDs(1)}
		plan, _ := scheduler.Schedule(r.View(), nil, slices.Collect(r.View().Pending()), in)
		r.Must(state.ApplyPlan{Assign: plan.Assign})
		if got := r.place(api.RunSpec{Backup: "K1"}); got != want {
			t.Errorf("beside %s%s: on %q, want %q", first.Backup, first.Restore, got, want)
		}
	}
}
