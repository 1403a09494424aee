package dispatch

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state/statetest"
)

// TestAPurgeSaysWhatTheServersKnow: only with that can a node keep a generation that it has used later. The volumes of
// a deleted app go in any case.
func TestAPurgeSaysWhatTheServersKnow(t *testing.T) {
	for _, since := range []time.Time{{}, time.Unix(1000, 0)} {
		p := &api.Process{ID: "q1", Kind: api.KindPurge, Run: &api.RunSpec{Purge: "shop@b/db", PurgeSince: since}}
		a, err := assignment(statetest.New(t).View(), p, nil)
		if err != nil || (a.VolumeState == nil) != since.IsZero() || a.VolumeState != nil && !a.VolumeState.Since.Equal(since) {
			t.Errorf("since %s: %+v, %v", since, a.VolumeState, err)
		}
	}
}
