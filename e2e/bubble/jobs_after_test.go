package bubble

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"slipway/api"
)

// startsAfter starts a job of the shop from the command line, after some others.
func (r *rack) startsAfter(name string, before ...api.JobID) api.JobID {
	r.t.Helper()
	line := "slipway jobs run -a shop -d " + name
	for _, id := range before {
		line += " --after " + string(id)
	}
	out, err := r.tries(line)
	r.must(nil, err)
	return api.JobID(strings.TrimSpace(out))
}

func (r *rack) jobIs(id api.JobID, status api.JobStatus, waits string) {
	r.t.Helper()
	time.Sleep(5 * time.Second) // virtual time
	if j, err := r.Job(r.ctx, "shop", id); err != nil || j.Status != status || j.Wait.Text != waits {
		r.t.Errorf("job %s is %s (%s): %v; want %s (%s)", id, j.Status, j.Wait.Text, err, status, waits)
	}
}

func TestAJobWaitsForAllItsPredecessors(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", withJobs))
		slow, other, quick := r.startsAfter("endless"), r.startsAfter("endless"), r.startsAfter("size")
		last := r.startsAfter("size", slow, other, quick, slow)
		r.jobEnds(quick, api.JobSucceeded)
		r.jobIs(last, api.JobWaiting, fmt.Sprintf("jobs %s, %s have to succeed first", slow, other))
		r.types("slipway jobs info -a shop "+string(last), fmt.Sprintf("%s, %s, %s\n", slow, other, quick))
		r.must(r.CancelJob(r.ctx, "shop", other))
		r.jobEnds(last, api.JobSkipped)

		first, second := r.startsAfter("size"), r.startsAfter("size")
		if _, out := r.jobEnds(r.startsAfter("size", first, second), api.JobSucceeded); out != "0:800;" {
			t.Errorf("the job after two others printed %q", out)
		}
	})
}

func TestARetryReopensTheJobsThatWereSkipped(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", withJobs))
		r.must(nil, r.PutQueue(r.ctx, api.Queue{Name: "held", Tasks: 1}))
		holder := r.startsAfter("endless --queue held")
		r.jobIs(holder, api.JobRunning, "")
		a, b := r.startsAfter("size --queue held"), r.startsAfter("size --queue held")
		left, right := r.startsAfter("size", a), r.startsAfter("size", a)
		both, cancelled := r.startsAfter("size", left, right), r.startsAfter("size", a)
		last := r.startsAfter("size", both, b)
		for _, id := range []api.JobID{cancelled, a, b} {
			r.must(r.CancelJob(r.ctx, "shop", id))
		}
		r.jobEnds(last, api.JobSkipped)

		r.must(r.RetryJob(r.ctx, "shop", a))
		r.jobIs(both, api.JobWaiting, fmt.Sprintf("jobs %s, %s have to succeed first", left, right))
		r.jobIs(last, api.JobSkipped, "") // b has not been retried
		r.must(r.CancelJob(r.ctx, "shop", holder))
		r.jobEnds(both, api.JobSucceeded)
		r.must(r.RetryJob(r.ctx, "shop", b))
		r.jobEnds(last, api.JobSucceeded)
		r.jobIs(cancelled, api.JobCancelled, "")
	})
}
