package control_test

import (
	"strings"
	"testing"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/control"
)

const withDatabase = "resources: {database: {type: postgres, options: {version: VERSION}}}\nservices: {web: {image: x, resources: [database]}}"

func resources(t *testing.T, s *control.Server) []api.ResourceInfo {
	t.Helper()
	found, err := s.ListResources(t.Context(), &pb.AppRequest{App: "shop"})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// TestADatabaseKeepsItsPassword: a database keeps its password in every later release, because its data accept no
// other. For the same reason it cannot change to a version that does not read its data.
func TestADatabaseKeepsItsPassword(t *testing.T) {
	r, s := newRacingStore(t)
	with := strings.ReplaceAll(withDatabase, "VERSION", "16")
	r.Must(state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Build: "B", Manifest: with}})
	deploy := func(id api.DeploymentID) {
		for newest := range r.View().Releases("shop") {
			r.Must(state.CreateDeployment{Deployment: api.Deployment{ID: id, App: "shop", Release: newest.ID}})
			r.Must(state.UpdateDeployment{Deployment: api.Deployment{ID: id, Status: api.DeploySucceeded}})
			return
		}
	}
	var url string
	for i, value := range []string{"1", "2"} {
		if err := set(s, t.Context(), "A", value, ""); err != nil {
			t.Fatal(err)
		}
		deploy(api.DeploymentID("D" + value))
		all := resources(t, s)
		if len(all) != 1 || all[0].Service != "resource-database" || !strings.HasPrefix(all[0].URL, "postgres://app:") {
			t.Fatalf("the app has %+v", all)
		}
		if i > 0 && all[0].URL != url {
			t.Errorf("another environment changed the database from %s to %s", url, all[0].URL)
		}
		url = all[0].URL
	}
	key, active := api.ServiceKey{App: "shop", Service: "resource-database"}, api.ReleaseID("")
	if a, ok := r.View().App("shop"); ok {
		active = a.Release
	}
	r.Must(state.SetWant{Key: key, Want: []api.Want{{Release: active, Count: 1}}})
	r.Must(state.ApplyPlan{Place: []api.Group{{Key: key, Release: active, Copies: []api.Copy{{ID: "pdata", Slot: 1, Node: "n1"}}}}})
	r.Must(state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{"pdata": {State: api.StateRunning, Started: now}}))
	_, err := s.CreateBuild(t.Context(), &pb.CreateBuildRequest{
		App: "shop", Manifest: strings.ReplaceAll(withDatabase, "VERSION", "17"), Options: []byte(`{"promote":true}`),
	})
	if err == nil || !strings.Contains(err.Error(), "has data of postgres:16") {
		t.Errorf("postgres 17 on the data of 16: %v", err)
	}
}

// TestAResourceKeepsItsPasswordWhenItsDashesChange: my_db and my-db are the same service with the same data, so the
// password stays the same too.
func TestAResourceKeepsItsPasswordWhenItsDashesChange(t *testing.T) {
	r, s := newRacingStore(t)
	url := ""
	for _, name := range []string{"my_db", "my-db"} {
		build := api.BuildID("B-" + name)
		r.addFinishedBuild("shop", build, "resources: {"+name+": {type: postgres}}\nservices: {web: {image: x}}", "web", "resource-my-db")
		if b := r.runFinisher(s, build); b.Status != api.BuildComplete {
			t.Fatal(b.Failure)
		}
		for newest := range r.View().Releases("shop") {
			id := api.DeploymentID("D-" + name)
			r.Must(state.CreateDeployment{Deployment: api.Deployment{ID: id, App: "shop", Release: newest.ID}})
			r.Must(state.UpdateDeployment{Deployment: api.Deployment{ID: id, Status: api.DeploySucceeded}})
			break
		}
		all := resources(t, s)
		if len(all) != 1 || all[0].Name != api.ResourceName(name) || url != "" && all[0].URL != url {
			t.Errorf("the app has %+v, the password was that of %q", all, url)
		}
		url = all[0].URL
	}
}
