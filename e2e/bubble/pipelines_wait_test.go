package bubble

import (
	"fmt"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// stageForWait deploys the services web and worker to staging, behind a pipeline that waits. COPIES is 0 in staging and
// 1 in production.
func (r *rack) stageForWait(d time.Duration, webScale, workerScale string) {
	r.t.Helper()
	for app, copies := range map[api.AppName]string{"staging": "0", "production": "1"} {
		r.must(r.CreateApp(r.ctx, app))
		r.must(r.SetEnv(r.ctx, app, client.EnvChange{Set: map[string]string{"COPIES": copies}}))
	}
	r.must(nil, r.SetPipeline(r.ctx, "production", api.Pipeline{From: "staging", Automatic: true, Wait: d}))
	r.deployImages("staging", fmt.Sprintf(`services:
  web:
    image: web
    port: 3000
    scale:
      %s
  worker:
    image: worker
    scale:
      %s
`, webScale, workerScale), "web", "worker")
}

func TestAPipelineCountsOnlyTimeInWhichTheBuildRan(t *testing.T) {
	for name, c := range map[string]struct{ web, worker, says string }{
		"nothing runs in staging": {"count: ${COPIES}", "count: 0", "web has no ready copy"},
		"only another service":    {"count: ${COPIES}", "count: 1", "web has no ready copy"},
		"nothing runs in any app": {"count: 0", "count: 0", "no service has a copy"},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, []string{"n1"}, func(r *rack) {
				r.stageForWait(20*time.Second, c.web, c.worker)
				wait(time.Minute)
				r.deploymentsAre(0)
				r.mentions("the gates", fmt.Sprint(r.proposal(api.ProposalWaiting).Gates), c.says)
				r.must(r.Scale(r.ctx, "staging", "web", client.Scale{Count: new(1)}))
				r.deploymentsAre(0) // the time has only begun
				r.proposal(api.ProposalDone)
			})
		})
	}
}

func TestAPipelineWakesASleepingService(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.machines["n1"].engine.SetIdle(true)
		r.stageForWait(4*time.Minute, "{min: 0, max: 1, idle: 60}", "count: 0")
		r.must(r.Reject(r.ctx, "production", r.proposal(api.ProposalWaiting).ID))
		r.await("sleep", 5*time.Minute, func() bool { return len(r.live("staging")) == 0 })
		wait(4 * time.Minute)
		r.must(r.PromoteFrom(r.ctx, "production", "", false))
		wait(3 * time.Minute)
		r.deploymentsAre(0)
		r.proposal(api.ProposalDone)
		r.await("sleep", 5*time.Minute, func() bool { return len(r.live("staging")) == 0 })
	})
}

func TestAPipelineDoesNotCountAPowerCut(t *testing.T) {
	const pipelineWait = 2 * time.Minute
	for name, outage := range map[string]func(*rack){
		"of the whole rack": func(r *rack) {
			r.stopServer()
			r.machines["n1"].powerOff()
			wait(2 * pipelineWait)
			r.startServer()
			wait(3 * time.Second)
			r.machines["n1"].powerOn()
		},
		"of the node, just before the end": func(r *rack) {
			wait(pipelineWait - 2*time.Second)
			r.machines["n1"].powerCycle(time.Minute)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, []string{"n1"}, func(r *rack) {
				r.stageForWait(pipelineWait, "count: 1", "count: 0")
				r.proposal(api.ProposalWaiting)
				outage(r)
				wait(pipelineWait / 2)
				r.deploymentsAre(0)
				wait(pipelineWait / 2)
				r.proposal(api.ProposalDone)
			})
		})
	}
}
