package troubles_test

import (
	"slices"
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/processes"
)

// withData returns a rack whose database is on n1, and has a backup. n2 is empty.
func withData(t *testing.T) *rack {
	r := newRack(t, "node n1")
	r.apply(state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Services: []api.ServiceSpec{{
		Name: "resource-db", Resource: "postgres", Singleton: true, Scale: api.Scale{Count: 1},
		Port: api.Port{Number: 5432, Scheme: api.SchemeTCP}, Internal: true, Volumes: []api.Volume{{Name: "data", Path: "/data"}},
	}}}}, state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}})
	r.do("run 20s", "node n2")
	b := api.Backup{ID: "K1", App: "shop", Resource: "db", Status: api.BackupRunning, Created: r.Now()}
	r.apply(state.PutBackup{Backup: b})
	b.Status = api.BackupProved
	r.apply(state.PutBackup{Backup: b})
	r.want()
	return r
}

func (r *rack) next(key string, want ...string) {
	r.t.Helper()
	list := r.find()
	if i := slices.IndexFunc(list, func(t api.Trouble) bool { return t.Key == key }); i < 0 || !slices.Equal(list[i].Next, want) {
		r.t.Errorf("%s has not the commands %q: %+v", key, want, list)
	}
}

func TestDataOnALostNode(t *testing.T) {
	r := withData(t)
	r.do("down n1", "run 3m")
	r.want("node/n1 away", "database/shop/db down < volume/shop/db", "volume/shop/db away < node/n1")
	r.next("volume/shop/db", "slipway nodes remove n1", "slipway backups restore db -a shop")
	r.apply(state.RemoveNode{Node: "n1"})
	r.do("run 1s")
	r.want("database/shop/db down < volume/shop/db", "volume/shop/db lost")
	r.next("volume/shop/db", "slipway backups restore db -a shop")

	key := api.ServiceKey{App: "shop", Service: "resource-db"}
	r.apply(state.BeginRestore{Key: key, Backup: "K1", Suffix: "x"})
	r.next("volume/shop/db", "slipway volumes -a shop")
	id := r.State.View().VolumesOf(key)[0].ID
	r.apply(state.EndRestore{App: "shop", Volume: id, Generation: 2, Failure: "no room"})
	r.says(r.find()[1], "the restore of K1 has failed: no room", "slipway backups restore db -a shop")
	r.apply(state.GiveUpVolume{App: "shop", Volume: id, Suffix: "y"})
	r.do("run 20s")
	r.want()
}

func TestDataThatTheirNodeDoesNotFind(t *testing.T) {
	r := withData(t)
	r.do("reboot n1", "run 100ms")
	p := r.copyOf("resource-db", 1)
	r.apply(state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{
		p.ID: {State: api.StateFailed, Finished: r.Now(), NoVolume: true, Message: "volume data " + api.VolumeMissing},
	}))
	r.want("database/shop/db down < volume/shop/db", "volume/shop/db missing")
	r.next("volume/shop/db", "slipway backups restore db -a shop")
	r.do("run 30s") // the next copy finds them
	r.want()
}

func TestRolesThatTheServersHaveForgotten(t *testing.T) {
	r := withData(t)
	database := func() state.Database {
		return state.DatabaseOf(r.State.View().VolumesOf(api.ServiceKey{App: "shop", Service: "resource-db"})[0])
	}
	r.apply(state.AddStandby{Database: database(), Node: "n2", Suffix: "x"})
	r.apply(state.NoteStandby{Database: database(), Problem: api.ProblemForgotten,
		Reason: api.ReasonRolesForgotten})
	r.next("standby/shop/db", "slipway nodes", "slipway backups restore db --latest -a shop")
	r.apply(state.NoteStandby{Database: database(), Standby: 2, Problem: api.ProblemNewest,
		Reason: api.ReasonNewestData})
	r.says(r.want("standby/shop/db forgotten")[0], "node n2 has the newest data", "clients are connecting to node n1")
	r.next("standby/shop/db", "slipway backups undo db --generation 2 -a shop")
}

func TestAStandbyOnAFullDisk(t *testing.T) {
	r := withData(t)
	r.deploy(func(next *api.Release) { next.Services[0].Copies = 2 })
	record := r.State.View().VolumesOf(api.ServiceKey{App: "shop", Service: "resource-db"})[0]
	if len(record.Standbys) == 0 {
		r.apply(state.AddStandby{Database: state.DatabaseOf(record), Node: "n2", Suffix: "x"})
	}
	full := reportDisk(api.DiskFull, 0)
	full.Node = "n2"
	r.apply(full)
	r.says(r.want("disk/n2 full", "standby/shop/db short < disk/n2")[1], "the disk on node n2 is full")
}

// TestADatabaseThatRunsAndDoesNotServe: its disk stalls, and then its clients take all connections.
func TestADatabaseThatRunsAndDoesNotServe(t *testing.T) {
	r := withData(t)
	disk := reportDisk(api.DiskFine, 0)
	disk.Node, disk.Disk.Stalled = "n1", r.Now()
	r.apply(disk)
	r.want("disk/n1 stalled", "database/shop/db sick < disk/n1")
	r.apply(state.ReportDisk{Node: "n1"})

	p := r.copyOf("resource-db", 1)
	crowd := &api.Crowd{Used: 30, Max: 30, Holders: []api.Holder{{Addr: "10.9.9.9", Connections: 28}}}
	r.apply(crowded(p, crowd))
	r.says(r.want("connections/shop/db full")[0], "30 of 30 connections", "28 from 10.9.9.9", "slipway resources top db")
	r.apply(crowded(p, nil))
	r.want()
}

// crowded returns the report of a database with a crowd, or with nil without one.
func crowded(p *api.Process, crowd *api.Crowd) state.Command {
	report := api.ProcessReport{ProcessStatus: p.Observed, Seen: &api.Seen{Crowd: crowd}}
	return state.UpdateProcesses{Node: p.Node, Statuses: []processes.Report{processes.ReportOf(p.ID, report)}}
}
