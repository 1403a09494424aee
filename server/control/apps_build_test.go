package control_test

import (
	"strings"
	"testing"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// TestABuildThatWaitsSaysSo: a build that waits for room shows the reason, and can be cancelled, even before it has a
// process.
func TestABuildThatWaitsSaysSo(t *testing.T) {
	r, s := newRacingStore(t)
	const reason = "not enough memory on 1 node"
	r.Must(state.CreateBuild{Build: api.Build{ID: "B1", App: "shop", Options: api.BuildOptions{Promote: true}}})
	r.Must(state.CreateProcess{Process: api.Process{ID: "p1", App: "shop", Service: "build", Kind: api.KindBuild, Build: "B1"}})
	r.Must(state.StartBuild{Build: "B1", Process: "p1"})
	r.Must(state.ApplyPlan{Pending: map[api.ProcessID]string{"p1": reason}})
	r.Must(state.CreateBuild{Build: api.Build{ID: "B2", App: "shop"}})

	found, err := s.GetBuild(t.Context(), &pb.ObjectRequest{App: "shop", Id: "B1"})
	if err != nil {
		t.Fatal(err)
	}
	if found.Waiting != reason || found.Status != api.BuildRunning {
		t.Errorf("the build is %+v", found)
	}
	for _, object := range []string{"B1", ""} {
		why, err := s.GetWhy(t.Context(), &pb.ObjectRequest{App: "shop", Id: object})
		if err != nil {
			t.Fatal(err)
		}
		if len(why.Causes) == 0 || !strings.HasSuffix(why.Causes[0].Text, reason) || object != "" && why.Status != "waiting" {
			t.Errorf("why %q: %+v, %v", object, why, err)
		}
	}
	for _, build := range []string{"B1", "B2"} {
		found, err := s.CancelDeployment(t.Context(), &pb.AppRequest{App: "shop"})
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(found.Cause, build) || found.Status != api.DeployCancelled {
			t.Errorf("cancelled: %+v", found)
		}
		if build == "B1" { // as the leader does once the process has ended
			p, _ := r.View().Process("p1")
			if p.Live() || !strings.HasPrefix(p.Reason, "cancelled by ") {
				t.Fatalf("its process: %+v", p)
			}
			r.Must(state.EndBuild{Build: "B1", Failure: "it was stopped"})
		}
	}
	if b, _ := r.View().Build("B2"); b.Status != api.BuildFailed {
		t.Errorf("the build without a process is %s", b.Status)
	}
	if _, err := s.CancelDeployment(t.Context(), &pb.AppRequest{App: "shop"}); err == nil {
		t.Error("there was something left to cancel")
	}
}
