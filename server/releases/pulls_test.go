package releases

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// rackWithPulls has an app that runs build B0, and has five newer builds. Each has a public and a private pull.
func rackWithPulls(t *testing.T, services []api.ServiceSpec) *state.View {
	s := statetest.NewWith(t, statetest.Options{Tick: time.Second})
	s.Must(state.CreateApp{App: api.App{Name: "shop"}})
	for i := range 6 {
		id, images := fmt.Sprint("B", i), map[api.ServiceName]api.Image{}
		for _, spec := range services {
			images[spec.Name] = api.Image{Repository: "shop", Digest: id}
		}
		pulls := []api.Pull{{Origin: "public " + id, Public: true}, {Origin: "private " + id}}
		s.Must(state.CreateBuild{Build: api.Build{ID: api.BuildID(id), App: "shop", Services: services, Pulls: pulls}})
		release := &api.Release{ID: api.ReleaseID("R" + id), App: "shop", Build: api.BuildID(id), Services: services}
		s.Must(state.EndBuild{Build: release.Build, Images: images, Release: release})
	}
	s.Must(state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "RB0"}})
	begun, _ := s.View().Deployment("D1")
	ended := *begun
	ended.Status = api.DeploySucceeded
	s.Must(state.UpdateDeployment{Deployment: ended})
	return s.View()
}

func TestWhichTagsABuildFollows(t *testing.T) {
	t.Parallel()
	web, built := api.ServiceSpec{Name: "web", Image: "app:1"}, api.ServiceSpec{Name: "built", Build: &api.BuildSpec{}}
	db := api.ServiceSpec{Name: "resource-db", Resource: "postgres", Image: "postgres:17"}
	v := rackWithPulls(t, []api.ServiceSpec{web, built, db, {Name: "proxy", Image: "proxy:1"}})
	next := []api.ServiceSpec{web, built, db, {Name: "proxy", Image: "proxy:2"}, {Name: "worker", Image: "app:1"}}
	for name, c := range map[string]struct {
		options api.BuildOptions
		kept    []api.ServiceName
	}{
		"a deployment":      {api.BuildOptions{}, []api.ServiceName{db.Name}},
		"a manifest change": {api.BuildOptions{KeepImages: true}, []api.ServiceName{db.Name, "web", "worker"}},
		"an upgrade":        {api.BuildOptions{Upgrades: "db"}, nil},
		"an update":         {api.BuildOptions{Update: "P1"}, nil},
	} {
		want := map[api.ServiceName]api.Image{}
		for _, service := range c.kept {
			want[service] = api.Image{Repository: "shop", Digest: "B0"} // not that of a newer build, which was rejected
		}
		b := &api.Build{App: "shop", Services: next, Options: c.options}
		got := PullOptions(v, b)
		if diff := cmp.Diff(want, got.Kept); diff != "" || (len(got.KeptBases) > 0) != c.options.KeepImages {
			t.Errorf("%s keeps the base images %v, and:\n%s", name, got.KeptBases, diff)
		}
		fromOlderAgent := WithKeptImages(v, b, map[api.ServiceName]api.Image{"web": {Digest: "moved"}})
		if (fromOlderAgent["web"].Digest == "B0") != c.options.KeepImages {
			t.Errorf("%s by an older agent ends with %v", name, fromOlderAgent)
		}
	}
}

func TestWhichPullsABuildKnows(t *testing.T) {
	t.Parallel()
	v := rackWithPulls(t, []api.ServiceSpec{{Name: "web", Image: "app:1"}})
	for app, want := range map[api.AppName][]string{
		"shop": {"public B0", "private B0", "public B5", "private B5", "public B4", "private B4", "public B3", "private B3"},
		"blog": {"public B5", "public B4", "public B3", "public B0"},
	} {
		options := PullOptions(v, &api.Build{App: app})
		var got []string
		for _, pull := range options.Known {
			got = append(got, pull.Origin)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s:\n%s", app, diff)
		}
		if !options.Report {
			t.Error("pulls are not reported")
		}
	}
}
