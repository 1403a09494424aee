package state

import (
	"testing"

	"slipway/api"
	"slipway/raftstore/state/processes"
)

// TestANewVolumeTakesTheStraysOfAStoppedService: the volume goes to the node of the last copy, and the rack stops
// offering to restore the files that are in it.
func TestANewVolumeTakesTheStraysOfAStoppedService(t *testing.T) {
	s, key := newShop(t, FormatNewest), api.ServiceKey{App: "shop", Service: "files"}
	s.must(RegisterNode{Node: api.Node{ID: "n4", Name: "host-n4", Capacity: api.Amount{CPU: 4000, Memory: api.GiB},
		Attributes: map[string]string{api.AttributeLevel: HandoverLevel.String()}}})
	deploy := func(id api.ReleaseID, volumes ...api.Volume) {
		d := api.Deployment{ID: "D" + api.DeploymentID(id), App: "shop", Release: id}
		release := api.Release{ID: id, App: "shop", Services: []api.ServiceSpec{{Name: key.Service, Volumes: volumes}}}
		s.must(CreateRelease{Release: release}, CreateDeployment{Deployment: d})
		d.Status, d.Receipt = api.DeploySucceeded, &api.Receipt{Verified: true}
		s.must(UpdateDeployment{Deployment: d}, SetWant{Key: key, Want: []api.Want{{Release: id, Count: 1}}})
	}
	start := func(release api.ReleaseID, healthy bool) (api.ProcessID, api.ProcessStatus) {
		id, plan := s.plan(key, 1, "n4")
		plan.Place[0].Release = release
		s.must(plan)
		status := api.ProcessStatus{State: api.StateRunning, Started: s.now}
		if healthy {
			status.Healthy = s.now
		}
		s.report(id, status)
		return id, status
	}
	deploy("R2")
	old, status := start("R2", true)
	status.State, status.Finished = api.StateExited, s.now
	seen := &api.Seen{Strays: []api.Stray{{Path: "/files/app.db", SQLite: true}, {Path: "/uploads"}}}
	s.must(UpdateProcesses{Node: "n4",
		Statuses: processes.Reports{processes.ReportOf(old, api.ProcessReport{ProcessStatus: status, Seen: seen})}})

	deploy("R3", api.Volume{Name: "files", Path: "/files", Inherited: true},
		api.Volume{Name: "unused", Path: "/unused", Inherited: true})
	if donors := s.View().Donors("R3", key.Service); len(donors) != 1 || donors[0].Volume.Path != "/files" {
		t.Errorf("a copy gives its files only to the inherited volumes that it has written to, but there are %+v", donors)
	}
	if node := s.View().HandoverNode(key, "R3", 1); node != "n4" {
		t.Fatalf("the volume goes to node %q", node)
	}
	start("R3", false)
	p, _ := s.View().Process(old)
	if left := s.View().Seen(p).AllStrays(); len(left) != 1 || left[0].Path != "/uploads" {
		t.Errorf("the strays are %v", left)
	}
}
