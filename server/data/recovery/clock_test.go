package recovery

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/blobs/vault"
)

func TestAStatusFromTheFutureSuspendsNothing(t *testing.T) {
	m, now := newMemory(t), time.Now()
	future := now.AddDate(1, 0, 0)
	life := m.View().Recovery().Life
	m.Must(state.NoteBucket{Life: life.ID, Status: api.BucketStatus{At: future, State: future, Checked: future}})
	files, err := vault.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	s := newSession(New(Config{Store: m, Vault: files}), place{rack: "c1", life: life.ID}, life)
	s.saved, s.unsaved = outlineOf(m.View()), time.Time{}
	if !s.due(s.saved, now) {
		t.Error("no state is due")
	}
	if wait := untilCheck(future, now); wait != markEvery {
		t.Errorf("the check waits for %s", wait)
	}
	if err := s.note(t.Context()); err != nil || !m.View().Recovery().Status.At.Before(future) {
		t.Errorf("the status was not recorded again: %v", err)
	}
}
