package state

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"

	"pgregory.net/rapid"
)

// clocks are how the time moves from one command to the next.
var clocks = map[string]time.Duration{"stands still": 0, "goes back": -time.Minute, "advances": time.Minute}

// history applies commands to one app under a clock that moves as it is told.
type history struct {
	*shop
	tick time.Duration
}

func newHistory(t *testing.T, format uint32, tick time.Duration) history {
	s := &shop{State: New(), t: t, now: time.Unix(1_000_000, 0).UTC()}
	s.must(RaiseFormat{To: format}, CreateApp{App: api.App{Name: "shop"}})
	return history{s, tick}
}

func (h history) do(commands ...Command) {
	h.t.Helper()
	for _, cmd := range commands {
		h.now = h.now.Add(h.tick - time.Second) // apply adds a second
		h.must(cmd)
	}
}

// promote deploys a release, which is created if it is new, and ends the deployment with a status.
func (h history) promote(id api.DeploymentID, release api.ReleaseID, status api.DeploymentStatus) {
	h.t.Helper()
	if _, ok := h.View().Release(release); !ok {
		h.do(CreateRelease{Release: api.Release{ID: release, App: "shop", Services: []api.ServiceSpec{{Name: "web"}}}})
	}
	h.do(CreateDeployment{Deployment: api.Deployment{ID: id, App: "shop", Release: release}},
		UpdateDeployment{Deployment: api.Deployment{ID: id, Status: status, Receipt: &api.Receipt{Verified: true}}})
}

func (h history) deployments() (ids []api.DeploymentID) {
	for d := range h.View().Deployments("shop") {
		ids = append(ids, d.ID)
	}
	return ids
}

func TestRecordsAreListedInTheOrderOfTheLog(t *testing.T) {
	for name, tick := range clocks {
		t.Run("the clock "+name, func(t *testing.T) {
			h := newHistory(t, FormatNewest, tick)
			for _, id := range []string{"B", "C", "A"} {
				job := NewJob(api.JobID(id), "shop", api.JobSpec{Tasks: 1, Queue: api.DefaultQueue}, &api.ServiceSpec{Name: "web"})
				h.do(CreateBuild{Build: api.Build{ID: api.BuildID(id), App: "shop"}}, CreateJob{Job: job})
				h.promote(api.DeploymentID(id), api.ReleaseID(id), api.DeploySucceeded)
			}
			v := h.View()
			builds, jobs, open := slices.Collect(v.Builds("shop")), slices.Collect(v.Jobs("shop")), slices.Collect(v.JobsOpen())
			for i, want := range []string{"A", "C", "B"} {
				got := []string{string(h.deployments()[i]), string(builds[i].ID), string(jobs[i].ID), string(open[2-i].ID)}
				if !slices.Equal(got, []string{want, want, want, want}) {
					t.Errorf("at position %d, the deployment, build, job and open job are %q, want %s", i, got, want)
				}
			}
			if !builds[1].Precedes(builds[0]) || builds[0].Precedes(builds[1]) {
				t.Errorf("build %s does not precede %s", builds[1].ID, builds[0].ID)
			}
		})
	}
}

// TestFormat15OrdersByTime: servers of 0.6.0 may still take part, and Apply depends on the order.
func TestFormat15OrdersByTime(t *testing.T) {
	h := newHistory(t, FormatV06, 0)
	for _, id := range []api.DeploymentID{"B", "C", "A"} {
		h.promote(id, api.ReleaseID(id), api.DeploySucceeded)
	}
	if got := h.deployments(); !slices.Equal(got, []api.DeploymentID{"A", "B", "C"}) {
		t.Errorf("the order is %q", got)
	}
	if snapshot := string(bytesOf(t, h.State)); strings.Contains(snapshot, "sequence") {
		t.Errorf("version 0.6.0 cannot read this snapshot:\n%s", snapshot)
	}
}

// TestFinishingTheUpgradeOrdersOldDeployments: whatever the clock did, each deployment gets its place in the log.
func TestFinishingTheUpgradeOrdersOldDeployments(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		h := newHistory(t, FormatV06, 0)
		var want []api.DeploymentID
		failed := true // the first one succeeds
		for i, n := range rapid.Permutation([]int{1, 2, 3, 4, 5, 6}).Draw(r, "IDs") {
			h.tick = rapid.SampledFrom([]time.Duration{0, -time.Minute, time.Minute}).Draw(r, "tick")
			// Nothing but their times orders two failures in a row.
			status := api.DeploySucceeded
			if failed = !failed && rapid.Bool().Draw(r, "fails"); failed {
				status = api.DeployFailed
			}
			id := api.DeploymentID(fmt.Sprint("D", n))
			h.promote(id, api.ReleaseID(fmt.Sprint("R", i)), status)
			want = slices.Insert(want, 0, id)
		}
		h.do(RaiseFormat{To: FormatV07})
		h.promote("D7", "R0", api.DeploySucceeded)
		if got := h.deployments(); got[0] != "D7" || !slices.Equal(got[1:], want) {
			r.Fatalf("the order is %q, want D7 and then %q", got, want)
		}
	})
}

func TestOldDeploymentsOfOneReleaseKeepTheirOrder(t *testing.T) {
	h := newHistory(t, FormatV06, time.Minute)
	h.promote("A", "R1", api.DeploySucceeded)
	h.promote("B", "R2", api.DeployFailed)
	h.promote("C", "R2", api.DeploySucceeded)
	h.promote("D", "R1", api.DeploySucceeded)
	h.promote("E", "R1", api.DeploySucceeded)
	h.promote("F", "R3", api.DeploySucceeded)
	h.do(RaiseFormat{To: FormatV07})
	if got := h.deployments(); !slices.Equal(got, []api.DeploymentID{"F", "E", "D", "C", "B", "A"}) {
		t.Errorf("the order is %q", got)
	}
}

func TestAnAppThatWasDeletedBeforeTheUpgradeGetsItsOrder(t *testing.T) {
	h := newHistory(t, FormatV06, 0)
	for _, id := range []api.DeploymentID{"B", "A", "C"} {
		h.promote(id, api.ReleaseID(id), api.DeploySucceeded)
	}
	h.do(DeleteApp{App: "shop"}, Reap{Apps: []api.AppName{"shop"}}, RaiseFormat{To: FormatV07},
		UndeleteApp{App: "shop", Deployment: "D"})
	if got := h.deployments(); !slices.Equal(got, []api.DeploymentID{"D", "C", "A", "B"}) {
		t.Errorf("the order is %q", got)
	}
}
