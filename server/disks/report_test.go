package disks

import (
	"slices"
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

func TestAServerAndANodeAreMergedOnlyOnOneFileSystem(t *testing.T) {
	s := statetest.New(t)
	s.Must(
		state.PutServer{Server: api.Server{ID: "s", Name: "s", Addr: "10.0.0.12:1", Raft: "r", Formats: state.Formats()}},
		state.RegisterNode{Node: api.Node{ID: "n1", Name: "n1", Addr: "10.0.0.1", Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}},
		state.RegisterNode{Node: api.Node{ID: "n2", Name: "n2", Addr: "10.0.0.12", Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}},
	)
	usage := func(id string, kind api.DiskKind) api.DiskUsage {
		return api.DiskUsage{ID: id, Size: 100, Free: 30, Uses: []api.DiskUse{
			{Kind: kind, Size: 20}, {Kind: api.DiskOther, Size: 50},
		}}
	}
	nodes := []api.MachineDisk{
		{Node: "n1", DiskUsage: usage("a", api.DiskLogs)}, {Node: "n2", DiskUsage: usage("a", api.DiskLogs)},
	}
	got := merge(s.View(), []api.MachineDisk{{Server: "s", DiskUsage: usage("a", api.DiskImages)}}, nodes)
	want := []api.DiskUse{{Kind: api.DiskOther, Size: 30}, {Kind: api.DiskImages, Size: 20}, {Kind: api.DiskLogs, Size: 20}}
	if len(got) != 2 || got[0].Server != "" || !slices.Equal(got[1].Uses, want) {
		t.Errorf("hosts that share a kernel: %+v", got)
	}
	if got = merge(s.View(), []api.MachineDisk{{Server: "s", DiskUsage: usage("b", api.DiskImages)}}, nodes); len(got) != 3 {
		t.Errorf("a server with its own disk: %+v", got)
	}
}

func TestMergingKeepsTheInodes(t *testing.T) {
	files := api.DiskUse{Kind: api.DiskVolumes, App: "shop", Inodes: 40} // empty files take no space
	node := api.DiskUsage{ID: "a", Inodes: 100, FreeInodes: 1, Uses: []api.DiskUse{files, files}}
	got := merge(statetest.New(t).View(), []api.MachineDisk{{Server: "s", DiskUsage: api.DiskUsage{ID: "a"}}},
		[]api.MachineDisk{{Node: "n1", DiskUsage: node}})
	files.Inodes = 80
	if len(got) != 1 || got[0].Inodes != 100 || got[0].FreeInodes != 1 ||
		!slices.Equal(got[0].Uses, []api.DiskUse{files}) {
		t.Errorf("%+v", got)
	}
}
