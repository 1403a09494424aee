package reap

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

func TestReplacedDataExpiresOnlyOnceItsBackupIsProved(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	s := statetest.NewWith(t, statetest.Options{Now: now})
	s.Must(state.RegisterNode{Node: api.Node{ID: "n1", Name: "n1", Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}})
	r := &api.VolumeRecord{App: "shop", Service: "resource-db", Current: api.Generation{Number: 2, Node: "n1"}}
	old := api.Generation{Number: 1, Node: "n1", Until: now.Add(2 * api.KeptGeneration), Unproved: "K1"}
	if due := generationDue(s.View(), r, old); !due.IsZero() {
		t.Errorf("without a proved backup, it is deleted at %s", due)
	}
	old.Unproved = ""
	if due := generationDue(s.View(), r, old); !due.Equal(old.Until) {
		t.Errorf("with a proved backup, it is deleted at %s, want %s", due, old.Until)
	}
}
