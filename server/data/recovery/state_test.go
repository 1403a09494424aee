package recovery

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// TestARestoreMakesAStateDue: the states in the bucket point to the replaced data, and nobody is told to back up the
// rack.
func TestARestoreMakesAStateDue(t *testing.T) {
	m, now := newMemory(t), time.Now()
	m.backUp("KOLD", time.Hour, true)
	key := api.ServiceKey{App: "shop", Service: "resource-db"}
	m.Must(state.BeginRestore{Key: key, Backup: "KOLD", Suffix: "x"})
	s := &session{saved: outlineOf(m.View()), known: api.BucketStatus{State: now}}
	if s.due(outlineOf(m.View()), now) {
		t.Fatal("a state is due although nothing has changed")
	}
	record := m.View().VolumesOf(key)[0]
	m.Must(state.EndRestore{App: "shop", Volume: record.ID, Generation: record.Restore.Into.Number})
	if !s.due(outlineOf(m.View()), now) {
		t.Error("no state is due after the restore")
	}
}
