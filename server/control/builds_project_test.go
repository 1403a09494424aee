package control_test

import (
	"testing"

	"slipway/api"
	"slipway/api/pb"
)

func TestABuildRecordsItsProject(t *testing.T) {
	_, s := newRacingStore(t)
	if _, err := s.CreateApp(t.Context(), &pb.AppRequest{App: "api"}); err != nil {
		t.Fatal(err)
	}
	b, err := s.CreateBuild(t.Context(), &pb.CreateBuildRequest{
		App: "api", Manifest: "services: {web: {image: web}}", Project: pb.Marshal(api.Project{Dir: "api"}),
	})
	if err != nil {
		t.Fatal(err)
	}
	if b.Project == nil || b.Project.Dir != "api" {
		t.Errorf("the project is %+v", b.Project)
	}
}
