package releases

import (
	"strings"
	"testing"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// TestOriginsOfRunningApps: an app that went live with such an option can still be deployed, but not with another value.
func TestOriginsOfRunningApps(t *testing.T) {
	const text = "resources:\n  db: {type: rds-postgres, options: {import: old}}\nservices:\n  web: {image: app, resources: [db]}\n"
	s := statetest.New(t)
	d := api.Deployment{ID: "D1", App: "shop", Release: "R1", Status: api.DeployRunning}
	ended := d
	ended.Status = api.DeploySucceeded
	s.Must(
		state.CreateApp{App: api.App{Name: "shop"}},
		state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Manifest: text, Services: []api.ServiceSpec{{Name: "web"}},
			Managed: map[api.ResourceName]map[string]string{"db": {"type": "rds-postgres"}}}},
		state.CreateDeployment{Deployment: d}, state.UpdateDeployment{Deployment: ended},
	)
	for next, refused := range map[string]bool{
		text: false, strings.Replace(text, "old", "other", 1): true, strings.ReplaceAll(text, "db", "second"): true,
	} {
		m, err := manifest.Load(next, manifest.Options{AWS: true})
		if err != nil {
			t.Fatal(err)
		}
		if err := checkOrigins(s.View(), "shop", m, nil); (err != nil) != refused {
			t.Errorf("%s: %v", next, err)
		}
	}
}
