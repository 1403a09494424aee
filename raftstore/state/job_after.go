package state

import (
	"slices"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// A job can name jobs that must succeed first. It is blocked until all of them have, and is skipped as soon as one of
// them ends in another way. Retrying that job reopens the jobs that were skipped for it.

// Predecessors returns the jobs that must succeed before the job starts.
func (j *Job) Predecessors() []api.JobID {
	if j.After == "" {
		return nil
	}
	return append([]api.JobID{j.After}, j.AlsoAfter...)
}

// Awaited returns the predecessors that are not known to have succeeded.
func (j *Job) Awaited() []api.JobID {
	if !j.Blocked {
		return nil
	}
	return slices.DeleteFunc(j.Predecessors(), func(id api.JobID) bool { return slices.Contains(j.Passed, id) })
}

// pass records that a predecessor has succeeded.
func (j *Job) pass(id api.JobID) {
	j.Passed = append(slices.Clip(j.Passed), id)
	if len(j.Awaited()) == 0 {
		j.Blocked, j.Passed = false, nil
	}
}

// checkAfter notes which jobs a job still waits for, or returns an error if it would wait for ever.
func (c *change) checkAfter(j *Job) *api.Error {
	for _, id := range j.Awaited() {
		switch before, ok := c.Job(id); {
		case !ok || before.App != j.App:
			return api.NotFoundSee("job", string(id), nil, "slipway jobs -a "+string(j.App))
		case before.Status == api.JobSucceeded:
			j.pass(id)
		case !before.Active():
			return api.Errorf(api.CodeConflict,
				"job %s is %s, so nothing can run after it; retry it first: slipway jobs retry %s -a %s", before.ID,
				before.Status, before.ID, j.App)
		}
	}
	return nil
}

// tellSuccessors releases or skips the jobs that wait for one that has just ended.
func (c *change) tellSuccessors(j *Job) {
	for _, id := range slices.Collect(table.Values(c.jobsAfter, string(j.ID))) {
		if j.Status != api.JobSucceeded {
			c.stopJob(api.JobID(id), api.JobSkipped, "job "+string(j.ID)+" before it is "+string(j.Status))
			continue
		}
		next := c.ownJob(api.JobID(id))
		next.pass(j.ID)
		next.Moved = c.at
		c.indexJob(next, true)
	}
}

// retrySuccessors reopens the skipped jobs that wait for a retried one, and then theirs. A job stays skipped if it
// could not run, for example because another of its predecessors has failed too.
func (c *change) retrySuccessors(retried *Job) {
	skipped := map[api.JobID][]api.JobID{} // by the job that they wait for
	for j := range c.Jobs(retried.App) {
		if j.Status == api.JobSkipped {
			for _, id := range j.Awaited() {
				skipped[id] = append(skipped[id], j.ID)
			}
		}
	}
	for queue := skipped[retried.ID]; len(queue) > 0; queue = queue[1:] {
		if j, _ := c.Job(queue[0]); j.Status == api.JobSkipped && c.retryJob(j) == nil {
			queue = append(queue, skipped[j.ID]...)
		}
	}
}
