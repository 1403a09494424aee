package scheduler

import (
	"testing"

	"slipway/api"
	"slipway/scheduler/schedulertest"
)

func TestANearlyFullNodeRunsOneBuildAtATime(t *testing.T) {
	r := schedulertest.New()
	n := r.AddNode("n1", api.Amount{CPU: 4000, Memory: 8 * api.GiB})
	n.Disk = &api.Disk{Level: api.DiskNearlyFull, Free: 3 * api.GiB}
	for _, app := range []api.AppName{"shop", "blog"} {
		r.Processes = append(r.Processes,
			&api.Process{ID: api.ProcessID(app), App: app, Service: "build", Kind: api.KindBuild})
	}
	for range 2 {
		plan, _ := Schedule(r, nil, r.Pending(), Input{Now: r.Now, IDs: api.NewIDs(1)})
		if len(plan.Assign) != 1 {
			t.Fatalf("%v start, want one; %v", plan.Assign, plan.Pending)
		}
		r.Apply(plan)
		r.Find(plan.Assign[0].Process).Observed.State = api.StateExited
	}
}
