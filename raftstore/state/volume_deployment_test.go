package state

import (
	"testing"
	"time"

	"slipway/api"
)

// TestNoBackupIsAwaitedBelowItsFormat: servers of the version before apply the same log, and know no such wait.
func TestNoBackupIsAwaitedBelowItsFormat(t *testing.T) {
	for _, format := range []uint32{formatWayBack - 1, formatWayBack} {
		s, web, at := New(), api.ServiceKey{App: "shop", Service: "web"}, time.Unix(1000, 0)
		specs := []api.ServiceSpec{{Name: web.Service, Volumes: []api.Volume{{Name: "data", Path: "/data"}}}}
		for i, cmd := range []Command{
			RaiseFormat{To: format},
			CreateApp{App: api.App{Name: web.App}},
			RegisterNode{Node: api.Node{ID: "n1", Name: "n1", Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}},
			CreateRelease{Release: api.Release{ID: "R1", App: web.App, Build: "B1", Services: specs}},
			CreateDeployment{Deployment: api.Deployment{ID: "D1", App: web.App, Release: "R1"}},
			UpdateDeployment{Deployment: api.Deployment{ID: "D1", Status: api.DeploySucceeded}},
			SetWant{Key: web, Want: []api.Want{{Release: "R1", Count: 1}}},
			ApplyPlan{Place: []api.Group{{Key: web, Release: "R1", Copies: []api.Copy{{ID: "p1", Slot: 1, Node: "n1"}}}}},
			Reporting("n1", map[api.ProcessID]api.ProcessStatus{"p1": {State: api.StateRunning, Started: at}}),
			CreateRelease{Release: api.Release{ID: "R2", App: web.App, Build: "B2", Services: specs}},
			CreateDeployment{Deployment: api.Deployment{ID: "D2", App: web.App, Release: "R2"}},
		} {
			if res := s.Apply(uint64(i+1), Entry{At: at, Command: cmd}); res.Err != nil || len(res.Dropped) > 0 {
				t.Fatalf("%s: %v %q", cmd.Type(), res.Err, res.Dropped)
			}
		}
		if d, _ := s.View().Deployment("D2"); d.BackingUp != (format == formatWayBack) {
			t.Errorf("at format %d: %+v", format, d)
		}
	}
}
