package bubble

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

const withJobs = shop + `jobs:
  say: {service: web, command: [print, TEXT], parameters: [TEXT, SIZE=800]}
  size: {image: other, command: [print, SIZE], parameters: [SIZE=800]}
  fail: {service: web, command: [exit, "3"], tasks: 3, tries: 2}
  endless: {service: web, timeout: 1m}
timers:
  often: {schedule: "*/5 * * * *", job: say, parameters: {TEXT: a=b}}
`

// job runs a job of the shop to its end, and returns it with its output.
func (r *rack) job(asked api.JobRequest, want api.JobStatus) (api.JobInfo, string) {
	r.t.Helper()
	j, err := r.RunJob(r.ctx, "shop", asked)
	r.must(j, err)
	return r.jobEnds(j.ID, want)
}

func (r *rack) jobEnds(id api.JobID, want api.JobStatus) (api.JobInfo, string) {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.ctx, 5*time.Minute)
	defer cancel()
	j, err := r.WaitJob(ctx, "shop", id, nil)
	if r.must(j, err); j.Status != want {
		r.t.Fatalf("want %s: %+v", want, j)
	}
	return j, r.jobOutput(api.LogQuery{Job: id})
}

func (r *rack) jobOutput(q api.LogQuery) (out string) {
	r.t.Helper()
	q.App, q.Previous = "shop", true
	r.must(nil, r.Logs(r.ctx, q, func(lines []api.LogLine) error {
		for _, l := range lines {
			if l.Stream != "system" {
				out += fmt.Sprintf("%d:%s;", *l.Task, l.Text)
			}
		}
		return nil
	}))
	return out
}

func (r *rack) refusesJob(asked api.JobRequest, code api.Code, says string) {
	r.t.Helper()
	if _, err := r.RunJob(r.ctx, "shop", asked); api.CodeOf(err) != code || !strings.Contains(err.Error(), says) {
		r.t.Errorf("%+v: %v, want %s with %q", asked, err, code, says)
	}
}

func TestJobsOfTheManifest(t *testing.T) {
	need.Race(t)
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		succeeded(r, r.deploy("shop", withJobs))
		const text = "$(touch x); `y` ${Z} 'q' | &"
		say := api.JobRequest{Name: "say", Parameters: map[string]string{"TEXT": text}, Key: "k"}
		j, out := r.job(say, api.JobSucceeded)
		if again, _ := r.job(say, api.JobSucceeded); out != "0:"+text+";" || again.ID != j.ID {
			t.Errorf("%s printed %q, and its key gave %s", j.ID, out, again.ID)
		}
		if _, out := r.job(api.JobRequest{Name: "size"}, api.JobSucceeded); out != "0:800;" {
			t.Errorf("the default: %q", out)
		}
		if j, _ := r.job(api.JobRequest{Name: "endless"}, api.JobFailed); !strings.Contains(j.Cause, "time limit") {
			t.Errorf("a task that exits with 0 at its time limit: %+v", j)
		}
		r.must(r.RunTimer(r.ctx, "shop", "often"))
		if _, out := r.jobEnds("say", api.JobSucceeded); out != "0:a=b;" {
			t.Errorf("the timer's job printed %q", out)
		}
		r.await("job of the timer", 10*time.Minute, func() bool {
			timers, err := r.Timers(r.ctx, "shop")
			return err == nil && len(timers[0].Jobs) >= 2 && timers[0].Jobs[0].Status == api.JobSucceeded
		})
		r.refusesJob(api.JobRequest{Name: "sya"}, api.CodeNotFound, "it has: say, size")
		r.refusesJob(api.JobRequest{Name: "say"}, api.CodeInvalid, "needs the parameter TEXT")
		r.refusesJob(api.JobRequest{Name: "size", Parameters: map[string]string{"X": ""}}, api.CodeInvalid, `no parameter "X"`)
		r.refusesJob(api.JobRequest{Name: "size", Tasks: 1e9}, api.CodeInvalid, "1 to 10000000 tasks")
		r.refusesJob(api.JobRequest{Name: "size", Queue: "none"}, api.CodeNotFound, "slipway jobs queues")
		r.refusesJob(api.JobRequest{Name: "size", After: "JGONEGONEGO"}, api.CodeNotFound, "not found")
	})
}

func TestAFailedJobIsATroubleAndSkipsTheNext(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", withJobs))
		failing, err := r.RunJob(r.ctx, "shop", api.JobRequest{Name: "fail"})
		r.must(failing, err)
		r.job(api.JobRequest{Name: "size", After: failing.ID}, api.JobSkipped)
		j, _ := r.jobEnds(failing.ID, api.JobFailed)
		if j.FailedTasks != "0-2" || j.Retried != 3 || *j.Failures[0].Exit != 3 || len(j.Failures[0].Lines) != 1 {
			t.Errorf("%+v", j)
		}
		if out := r.jobOutput(api.LogQuery{Job: j.ID, Task: new(1)}); strings.Count(out, "1:") != 2 || strings.Count(out, ";") != 2 {
			t.Errorf("the two tries of task 1: %q", out)
		}
		r.refusesJob(api.JobRequest{Name: "size", After: j.ID}, api.CodeConflict, "retry it first")
		troubles, err := r.Troubles(r.ctx, "shop")
		if r.must(troubles, err); len(troubles) != 1 || troubles[0].Key != "job/shop/fail" {
			t.Errorf("%+v", troubles)
		}
		if w, err := r.Why(r.ctx, "shop", string(j.ID)); err != nil || !strings.Contains(w.Causes[0].Text, "3 of 3 tasks failed") {
			t.Errorf("%+v, %v", w, err)
		}
		r.must(r.RetryJob(r.ctx, "shop", j.ID))
		r.must(r.CancelJob(r.ctx, "shop", j.ID))
		r.jobEnds(j.ID, api.JobCancelled)
		if troubles, err := r.Troubles(r.ctx, "shop"); err != nil || len(troubles) > 0 {
			t.Errorf("%+v, %v", troubles, err)
		}
	})
}

func TestAJobFromAnImageNeedsNoRelease(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.CreateApp(r.ctx, "shop"))
		printing := func(name string) api.JobRequest {
			return api.JobRequest{Image: "tools/echo:1", Command: []string{"print", name}, Tasks: 3, Parallel: 1}
		}
		for name, want := range map[string]string{
			"SLIPWAY_TASK": "0:0;1:1;2:2;", "SLIPWAY_TASKS": "0:3;1:3;2:3;", "SLIPWAY_TRY": "0:1;1:1;2:1;",
		} {
			j, _ := r.job(printing(name), api.JobSucceeded)
			if out := r.jobOutput(api.LogQuery{Job: j.ID}); out != want || j.Name != "echo" || j.SucceededTasks != "0-2" {
				t.Errorf("%s: %q of %+v", name, out, j)
			}
		}
		if releases, err := r.Releases(r.ctx, "shop"); err != nil || len(releases) > 0 {
			t.Errorf("releases: %+v, %v", releases, err)
		}
		succeeded(r, r.deploy("shop", shop))
		succeeded(r, r.set("shop", map[string]string{"VERSION": "two"}))
		if _, out := r.job(printing("VERSION"), api.JobSucceeded); strings.Count(out, "two") != 3 {
			t.Errorf("a variable of the app: %q", out)
		}
		r.refusesJob(api.JobRequest{Image: "a b"}, api.CodeInvalid, "no image reference")
	})
}

// TestTimersThatForbidAndReplaceJobs: the jobs never end by themselves.
func TestTimersThatForbidAndReplaceJobs(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", shop+`jobs:
  long: {service: web, cpu: 10, memory: 16}
timers:
  forbid: {schedule: "* * * * *", job: long, concurrency: forbid}
  replace: {schedule: "* * * * *", job: long, concurrency: replace}
`))
		byHand, err := r.RunJob(r.ctx, "shop", api.JobRequest{Name: "long"})
		r.must(byHand, err)
		of := func(timer api.TimerName) []api.JobInfo { // newest first
			all, err := r.Jobs(r.ctx, "shop")
			r.must(nil, err)
			return slices.DeleteFunc(all, func(j api.JobInfo) bool { return j.Timer != timer })
		}
		r.await("three runs", 4*time.Minute, func() bool {
			runs := of("replace")
			return len(runs) == 3 && runs[0].Running == 1 && runs[1].Status.Ended()
		})
		for _, j := range of("replace")[1:] {
			if j.Status != api.JobCancelled || !strings.Contains(j.Cause, "timer replace replaces it") {
				t.Errorf("a run that was replaced: %+v", j)
			}
		}
		for _, timer := range []api.TimerName{"forbid", ""} {
			if runs := of(timer); len(runs) != 1 || runs[0].Status != api.JobRunning {
				t.Fatalf("the jobs of timer %q: %+v", timer, runs)
			}
		}
		r.must(r.CancelJob(r.ctx, "shop", of("forbid")[0].ID))
		r.await("a run after the end", 2*time.Minute, func() bool { return len(of("forbid")) == 2 })
	})
}

// TestARetryObeysTheTeamOfToday: its members may retry, in a pool and a quota that it still has.
func TestARetryObeysTheTeamOfToday(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		red, blue := r.team("red", api.Quota{}), r.team("blue", api.Quota{})
		defer red.Close()
		defer blue.Close()
		succeeded(r, red.deploy("shop", withJobs))
		limit := func(q api.Quota) { r.must(r.SetTeam(r.ctx, api.Team{Name: "red", Quota: q})) }
		j, _ := red.job(api.JobRequest{Name: "fail", Tasks: 1, Tries: 1}, api.JobFailed)
		if _, err := blue.RetryJob(r.ctx, "shop", j.ID); api.CodeOf(err) != api.CodeDenied && api.CodeOf(err) != api.CodeNotFound {
			t.Errorf("a retry by another team: %v", err)
		}

		limit(api.Quota{CPU: new(api.MilliCPU(1))})
		r.must(red.RetryJob(r.ctx, "shop", j.ID))
		wait(10 * time.Second)
		if j, err := red.Job(r.ctx, "shop", j.ID); err != nil || j.Wait.Kind != api.WaitQuota || j.Waiting != 1 {
			t.Errorf("above the quota: %+v, %v", j, err)
		}
		limit(api.Quota{})
		red.jobEnds(j.ID, api.JobFailed)

		r.must(r.PutPool(r.ctx, api.Pool{Name: "large", Strategy: api.EvenOut}))
		j, err := red.RunJob(r.ctx, "shop", api.JobRequest{Name: "fail", Pool: "large"})
		r.must(j, err)
		r.must(red.CancelJob(r.ctx, "shop", j.ID))
		limit(api.Quota{Pools: []api.PoolName{api.DefaultPool}})
		r.fails(api.CodeExhausted, "allows only default")(red.RetryJob(r.ctx, "shop", j.ID))
		red.jobEnds(j.ID, api.JobCancelled)
	})
}

// TestAlertsHideParameters: the value is a part of what the node says about the task.
func TestAlertsHideParameters(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", shop+"jobs:\n  fail: {service: web, command: [exit, '3'], parameters: [TOKEN]}\n"))
		h, stop := r.hook(named("", "all"))
		defer stop()
		r.job(api.JobRequest{Name: "fail", Parameters: map[string]string{"TOKEN": "code 3"}}, api.JobFailed)
		wait(3 * time.Minute)
		if said := fmt.Sprintf("%+v", h.take()); !strings.Contains(said, "exited with ${TOKEN}") || strings.Contains(said, "code 3") {
			t.Error(said)
		}
	})
}
