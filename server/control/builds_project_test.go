package control_test

import (
	"testing"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// TestAProjectWaitsForItsFormat: until the upgrade is finished, a build goes on without one.
func TestAProjectWaitsForItsFormat(t *testing.T) {
	r, s := newRacingStore(t)
	if _, err := s.CreateApp(t.Context(), &pb.AppRequest{App: "api"}); err != nil {
		t.Fatal(err)
	}
	for _, format := range []uint32{state.FormatProjects - 1, state.FormatProjects} {
		r.apply(state.RaiseFormat{To: format})
		b, err := s.CreateBuild(t.Context(), &pb.CreateBuildRequest{
			App: "api", Manifest: "services: {web: {image: web}}", Project: pb.Marshal(api.Project{Dir: "api"}),
		})
		if err != nil {
			t.Fatal(err)
		}
		if err != nil || (b.Project != nil) != (format == state.FormatProjects) {
			t.Errorf("with format %d, the project is %+v: %v", format, b.Project, err)
		}
	}
}
