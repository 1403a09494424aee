package rollout

import (
	"strings"
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/steps"
)

// importedShop is an app whose build has no image for its database.
type importedShop struct {
	*statetest.Rack
	t   *testing.T
	ids *api.IDs
}

func newImportedShop(t *testing.T) *importedShop {
	s := &importedShop{statetest.New(t), t, api.NewIDs(1)}
	images := map[api.ServiceName]api.Image{"web": {Digest: "sha256:web"}}
	one := api.Scale{Count: 1, Min: 1, Max: 1}
	release := &api.Release{ID: "R1", App: "shop", Build: "B1", Services: []api.ServiceSpec{
		{Name: "web", Scale: one}, {Name: "resource-db", Resource: "postgres", Image: "postgres:17", Scale: one},
	}}
	s.Must(state.CreateApp{App: api.App{Name: "shop"}},
		state.CreateBuild{Build: api.Build{ID: "B1", App: "shop", Images: images}},
		state.EndBuild{Build: "B1", Images: images, Release: release})
	return s
}

func (s *importedShop) step() {
	for range 3 {
		cmds, _ := Step(s.View(), state.Changes{All: true}, steps.Input{Now: s.Now, IDs: s.ids})
		s.Must(cmds...)
	}
}

// deploy starts a deployment, and returns the only build that pulls images for it.
func (s *importedShop) deploy(id api.DeploymentID) *api.Build {
	s.t.Helper()
	s.Must(state.CreateDeployment{Deployment: api.Deployment{ID: id, App: "shop", Release: "R1"}})
	s.step()
	var pulls []*api.Build
	for b := range s.View().BuildsOpen() {
		pulls = append(pulls, b)
	}
	if len(pulls) != 1 || len(pulls[0].Services) != 1 || pulls[0].Services[0].Image != "postgres:17" || s.started() {
		s.t.Fatalf("the builds are %+v, and the database has started: %t", pulls, s.started())
	}
	return pulls[0]
}

func (s *importedShop) started() bool {
	db, ok := s.View().Service(api.ServiceKey{App: "shop", Service: "resource-db"})
	return ok && len(db.Want) > 0
}

func TestADeploymentPullsTheImageOfItsDatabase(t *testing.T) {
	s := newImportedShop(t)
	s.Must(state.EndBuild{Build: s.deploy("D1").ID, Failure: "the registry is down"})
	s.step()
	if d, _ := s.View().Deployment("D1"); d.Status != api.DeployFailed ||
		!strings.Contains(d.Cause, "postgres:17 could not be pulled: the registry is down") {
		t.Fatalf("the deployment is %s: %s", d.Status, d.Cause)
	}

	pull := s.deploy("D2")
	s.Must(state.CancelDeployment{App: "shop"})
	s.step()
	if again := s.deploy("D3"); again.ID != pull.ID {
		t.Errorf("build %s pulls what build %s is still pulling", again.ID, pull.ID)
	}
	res := s.Must(state.EndBuild{Build: pull.ID, Images: map[api.ServiceName]api.Image{
		"resource-db": {Digest: "sha256:db"}, "web": {Digest: "sha256:other"},
	}})
	s.step()
	b, _ := s.View().Build("B1")
	if !s.started() || b.Images["resource-db"].Digest != "sha256:db" || b.Images["web"].Digest != "sha256:web" {
		t.Errorf("the database has started: %t, with the images %v, after %+v", s.started(), b.Images, res)
	}
}
