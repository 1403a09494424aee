package dispatch

import (
	"log/slog"
	"slices"
	"strings"
	"testing"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

func TestWhoClaimsAShortName(t *testing.T) {
	s := statetest.NewWith(t, statetest.Options{PreviousFormat: true})
	d := &sharedDocs{servers: func() *pb.Servers { return nil }, sticky: func() [][]byte { return nil },
		isolation: &isolationDoc{log: slog.New(slog.DiscardHandler)}}
	deploy := func(app api.AppName, id string, services ...api.ServiceSpec) {
		build, release, deployment := api.BuildID("B"+id), api.ReleaseID("R"+id), api.DeploymentID("D"+id)
		s.Must(state.CreateBuild{Build: api.Build{ID: build, App: app}}, state.EndBuild{Build: build},
			state.CreateRelease{Release: api.Release{ID: release, App: app, Build: build, Services: services}},
			state.CreateDeployment{Deployment: api.Deployment{ID: deployment, App: app, Release: release}})
		done, _ := s.View().Deployment(deployment)
		ended := *done
		ended.Status = api.DeploySucceeded
		s.Must(state.UpdateDeployment{Deployment: ended})
	}
	claims := func(want string) {
		t.Helper()
		d.setView(s.View(), state.Everything())
		d.write()
		var got []string
		for key := range d.names.all {
			if claim, ok := strings.CutPrefix(key, api.ClaimPrefix); ok {
				got = append(got, claim)
			}
		}
		if slices.Sort(got); strings.Join(got, " ") != want {
			t.Errorf("the claims are %q, want %q", got, want)
		}
	}
	s.Must(state.PutTeam{Team: api.Team{Name: "others"}, New: true}, state.CreateApp{App: api.App{Name: "rival", Team: "others"}})
	for _, name := range []api.AppName{"shop", "com", "wiki1"} {
		s.Must(state.CreateApp{App: api.App{Name: name}})
	}
	port := api.Port{Number: 80, Scheme: api.SchemeHTTP}
	web := api.ServiceSpec{Name: "web", Port: port}
	deploy("shop", "1", web, api.ServiceSpec{Name: "api", Port: port, Closed: true, Allow: []api.AppName{"rival"}})
	deploy("com", "2", api.ServiceSpec{Name: "github", Port: port})
	deploy("wiki1", "3", web)
	claims("")
	s.FinishUpgrade()
	claims("") // their builds may rely on the public names
	deploy("wiki1", "4", web)
	deploy("rival", "5", web)
	claims("wiki1/shop/web")
	deploy("shop", "6", api.ServiceSpec{Name: "web", Port: port, Closed: true})
	claims("shop/shop/web")
}
