package bubble

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// busyWorker returns the usual app with a worker that uses all of its 15 minutes to stop. code stands for the source.
func busyWorker(code, extra string) string {
	return manifest(1, fmt.Sprintf(`    variables: {CODE: %[1]s}
  worker:
    image: app
    variables: {CODE: %[1]s, MODE: deaf}
    termination: {grace: 900}
%[2]s`, code, extra))
}

// finishing returns the old copies of an app that were told to stop.
func (r *rack) finishing(app api.AppName) []api.ProcessInfo {
	return slices.DeleteFunc(r.processes(app), func(p api.ProcessInfo) bool { return p.FinishBy.IsZero() })
}

// within fails the test if do takes longer than limit.
func (r *rack) within(limit time.Duration, what string, do func()) {
	r.t.Helper()
	began := time.Now()
	if do(); time.Since(began) > limit {
		r.t.Errorf("%s took %s:\n%s", what, time.Since(began), r.picture())
	}
}

func (r *rack) liveBuild(app api.AppName) api.BuildID {
	r.t.Helper()
	a, err := r.App(r.ctx, app)
	r.must(nil, err)
	release, err := r.Release(r.ctx, app, string(a.Release))
	r.must(nil, err)
	return release.Build
}

// TestOldWorkersFinishInTheBackground: deployments, rollbacks and restarts end without them, and a migration waits.
func TestOldWorkersFinishInTheBackground(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", busyWorker("one", "")))
		first, second := r.liveBuild("shop"), r.build("shop", busyWorker("two", ""), api.BuildOptions{})
		r.within(15*time.Second, "a deployment", func() {
			r.types("slipway promote -a shop "+string(second), "1 old copy of worker is finishing in the background")
		})
		r.types("slipway ps -a shop", "stopping")
		r.within(15*time.Second, "a change of variables", func() { r.types("slipway env set VERSION=2 --promote -a shop") })
		r.within(3*time.Second, "a restart", func() { r.types("slipway restart worker -a shop", "3 old copies of worker") })

		third, err := r.Promote(r.ctx, "shop", string(r.build("shop", busyWorker("three", ""), api.BuildOptions{})))
		r.must(nil, err)
		wait(11 * time.Minute)
		oldest := slices.MinFunc(r.finishing("shop"), func(a, b api.ProcessInfo) int { return a.Created.Compare(b.Created) })
		kill := fmt.Sprintf("slipway ps stop --kill %s -a shop", oldest.ID)
		r.types("slipway why -a shop", "its migration could break older code", kill)
		r.within(20*time.Second, "the deployment after the kill", func() {
			r.types(kill)
			succeeded(r, r.end("shop", third.ID))
		})

		r.within(3*time.Second, "a rollback", func() { r.types("slipway rollback v1 --yes -a shop") })
		if wait(16 * time.Minute); r.liveBuild("shop") != first || len(r.finishing("shop")) > 0 {
			t.Errorf("after the rollback, build %s is live instead of %s:\n%s", r.liveBuild("shop"), first, r.picture())
		}
	})
}

// afterHooks returns the statuses of the hooks that ran after a promotion, by the number of their release.
func (r *rack) afterHooks(app api.AppName) map[int]string {
	all, err := r.Processes(r.ctx, client.ProcessFilter{App: app, Service: "worker", All: true})
	r.must(nil, err)
	statuses := map[int]string{}
	for _, p := range all {
		if p.Kind == api.KindRun {
			statuses[p.ReleaseNumber] = p.Status
		}
	}
	return statuses
}

// TestTheHookAfterAPromotionWaitsForOldCode, runs before the next new code, and never after a rollback.
func TestTheHookAfterAPromotionWaitsForOldCode(t *testing.T) {
	const hook = "    resources: [usual]\n    hooks: {after-promote: [exit, '0']}\n"
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", busyWorker("one", "")))
		second := r.build("shop", busyWorker("two", hook), api.BuildOptions{})
		r.types("slipway promote -a shop "+string(second), "and then the after-promote hook runs")
		if wait(14 * time.Minute); r.afterHooks("shop")[2] != "pending" {
			t.Fatalf("the hook does not wait for the old worker:\n%s", r.picture())
		}
		if wait(2 * time.Minute); r.afterHooks("shop")[2] != "complete" {
			t.Fatalf("the hook has not run after the old worker:\n%s", r.picture())
		}

		succeeded(r, r.deploy("shop", busyWorker("three", hook)))
		r.types("slipway rollback v1 --yes -a shop")
		if wait(16 * time.Minute); r.afterHooks("shop")[3] == "complete" || r.afterHooks("shop")[3] == "pending" {
			t.Errorf("the hook of the release that was rolled back is %s", r.afterHooks("shop")[3])
		}

		succeeded(r, r.deploy("shop", busyWorker("four", hook)))
		next, err := r.Promote(r.ctx, "shop", string(r.build("shop", busyWorker("five", ""), api.BuildOptions{})))
		r.must(nil, err)
		wait(time.Minute)
		r.types("slipway why -a shop", "the after-promote hook of the live release runs first (to skip it", "slipway ps stop --kill")
		if succeeded(r, r.end("shop", next.ID)); r.afterHooks("shop")[5] != "complete" {
			t.Errorf("the next deployment has overtaken the hook: %v", r.afterHooks("shop"))
		}

		succeeded(r, r.deploy("shop", busyWorker("six", hook)))
		r.types("slipway apps stop shop --yes --wait=false")
		succeeded(r, r.end("shop", ""))
		if left := r.processes("shop"); len(left) > 0 {
			t.Errorf("the app is called stopped, and still has %+v", left)
		}
	})
}

// TestACopyThatMustStopFirstMayTakeItsTime, although that is longer than a deployment may go without progress.
func TestACopyThatMustStopFirstMayTakeItsTime(t *testing.T) {
	const singleton = "    singleton: true\n    deployment: {progressDeadline: 60}\n"
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", busyWorker("one", singleton)))
		if d := r.deploy("shop", busyWorker("two", singleton)); d.Status != api.DeploySucceeded || d.Receipt.Took < 15*time.Minute {
			t.Errorf("the deployment is %s after %s: %s", d.Status, d.Receipt.Took, d.Cause)
		}
		succeeded(r, r.deploy("shop", strings.Replace(busyWorker("three", singleton), "900", "480", 1)))
		r.types("slipway restart worker -a shop")
		if r.types("slipway scale worker=0 -a shop"); len(r.runningOf("worker")) > 0 {
			t.Error("the worker still runs after it was scaled to zero")
		}
	})
}

// TestARemovedDatabaseOutlivesTheOldWorker, without holding up the deployment.
func TestARemovedDatabaseOutlivesTheOldWorker(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		const app = "services:\n  worker: {image: app, variables: {MODE: deaf}, termination: {grace: 900}%s}\n"
		succeeded(r, r.deploy("shop", "resources:\n  db: {type: postgres}\n"+fmt.Sprintf(app, ", resources: [db]")))
		without := r.build("shop", fmt.Sprintf(app, ""), api.BuildOptions{})
		r.within(time.Minute, "the deployment", func() { r.types("slipway promote --yes -a shop " + string(without)) })
		if wait(14 * time.Minute); len(r.runningOf("resource-db")) != 1 {
			t.Errorf("the database has stopped under the old worker:\n%s", r.picture())
		}
		if wait(5 * time.Minute); len(r.runningOf("resource-db")) != 0 {
			t.Errorf("the database keeps running:\n%s", r.picture())
		}
	})
}

// TestOnlyUnprovenWorkersAreWatched: new code and new variables are, and so is a worker that has crashed since.
func TestOnlyUnprovenWorkersAreWatched(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", manifest(1, "  worker: {image: app}\n")))
		if d := r.set("shop", map[string]string{"VERSION": "two"}); d.Receipt.Took < api.WatchDefault {
			t.Errorf("new variables went live after %s", d.Receipt.Took)
		}
		for _, line := range []string{"rollback --yes", "restart worker", "scale worker=3", "scale worker=0", "scale worker=1"} {
			r.within(2*time.Second, line, func() { r.types("slipway " + line + " -a shop") })
		}
		r.types("slipway apps stop shop --yes")
		r.within(5*time.Second, "a start", func() { r.types("slipway apps start shop") })

		crashes := manifest(1, "  worker: {image: app, variables: {MODE: crash, BOOT: 12s}}\n")
		succeeded(r, r.deploy("shop", crashes))
		r.await("the successor of the worker that has crashed", time.Minute, func() bool {
			return slices.ContainsFunc(r.processes("shop"), func(p api.ProcessInfo) bool {
				return p.Service == "worker" && !p.Ready && time.Since(p.Started) > 5*time.Second && p.Status == "running"
			})
		})
	})
}

// TestABadReleaseCannotStopACluster with the default settings.
func TestABadReleaseCannotStopACluster(t *testing.T) {
	const app = `environment: [MODE=, VERSION=one]
services:
  dns: {image: app, port: 53, internal: true, agent: true}
  store: {image: app, port: 2379, internal: true, stateful: true, scale: 4, volumes: [/data], backups: 0}
`
	inBubble(t, []string{"n1", "n2", "n3"}, func(r *rack) {
		succeeded(r, r.deploy("shop", app))
		for _, change := range []string{"MODE=crash", "MODE= VERSION=two"} {
			r.types("slipway env set " + change + " -a shop")
			d, err := r.Promote(r.ctx, "shop", "")
			r.must(nil, err)
			r.await("the end of the deployment", 5*time.Minute, func() bool {
				ready := map[api.ServiceName]int{}
				for _, p := range r.processes("shop") {
					if p.Ready {
						ready[p.Service]++
					}
				}
				if ready["dns"] < 2 || ready["store"] < 3 {
					t.Fatalf("with %s, only %v are ready:\n%s", change, ready, r.picture())
				}
				d, err = r.Deployment(r.ctx, "shop", string(d.ID))
				return err != nil || d.Status.Ended()
			})
			if (d.Status == api.DeployFailed) != strings.Contains(change, "crash") {
				t.Errorf("with %s, the deployment is %s: %s", change, d.Status, d.Cause)
			}
		}
	})
}
