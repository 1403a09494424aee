package dispatch

import (
	"strings"
	"testing"
	"testing/synctest"

	"slipway/api"
	"slipway/api/pb"
	"slipway/e2e/virtual"
	"slipway/raftstore/state"
)

// TestWhatABuildHasPushedReachesTheNodesOfItsService: s0 runs the service, s1 builds for its app, and s2 does neither.
func TestWhatABuildHasPushedReachesTheNodesOfItsService(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r, s := newBatchRack(t, 3), New(Config{})
		r.placeCopy("s0")
		r.must(state.CreateProcess{Process: api.Process{ID: "pbuild", Kind: api.KindBuild, App: "shop", Build: "B1"}})
		r.must(state.ApplyPlan{Assign: []api.Assign{{Process: "pbuild", Node: "s1"}}})
		sessions := addSessions(s, 3)
		for _, c := range sessions {
			c.upcoming = make(chan *pb.ServerMessage, upcomingMax)
		}
		startPacer(t, s, r.View())
		pushed := func(app, repository, digest string) *pb.Upcoming {
			return &pb.Upcoming{App: app, Service: "web", Image: pb.Marshal(api.Image{Repository: repository, Digest: digest})}
		}
		digest := "sha256:" + strings.Repeat("a", 64)
		s.relay(r.View(), "s2", pushed("shop", "shop", digest))
		s.relay(r.View(), "s1", pushed("shop", "bank", digest))
		s.relay(r.View(), "s1", pushed("shop", "shop", "../bank"))
		s.relay(r.View(), "s1", pushed("shop", "shop", digest))
		synctest.Wait()
		for i, want := range []int{1, 0, 0} {
			if got := len(sessions[i].upcoming); got != want {
				t.Errorf("node s%d is told of %d images, want %d", i, got, want)
			}
		}
	})
}
