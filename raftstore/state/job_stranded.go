package state

import (
	"slices"
	"time"

	"slipway/api"
)

// strandTask remembers a task that has just been given up because its node is silent. p is its record from before. The
// task may still be running there, and resumeTasks takes it back if the node returns.
func (c *change) strandTask(p *api.Process) {
	j, ok := c.Job(p.Job())
	if !ok || c.older().strandedTasksAreLost() || !j.Active() || j.Spec.AtMostOnce {
		return
	}
	if p.Desired == api.DesiredRun && !p.Observed.Started.IsZero() && !c.Exclusive(p) { // its lease has ended it
		c.ownJob(j.ID).Stranded = append(slices.Clip(j.Stranded), p)
	}
}

// takeStranded removes the stranded tasks of a node from their jobs, and returns them.
func (c *change) takeStranded(node api.NodeID) (tasks []*api.Process) {
	onNode := func(p *api.Process) bool { return p.Node == node }
	for _, j := range slices.Collect(c.JobsOpen()) {
		if !slices.ContainsFunc(j.Stranded, onNode) {
			continue
		}
		var others []*api.Process
		for _, p := range j.Stranded {
			if onNode(p) {
				tasks = append(tasks, p)
			} else {
				others = append(others, p)
			}
		}
		c.ownJob(j.ID).Stranded = others
	}
	return tasks
}

// resumeTasks gives a node that has returned its tasks back. Its agent stops those that it does not get back.
func (c *change) resumeTasks(n *api.Node) {
	for _, p := range c.takeStranded(n.ID) {
		j, _ := c.Job(p.Job())
		if !n.Draining && j.Active() && c.hasSameData(j, p) && c.makeWayFor(j, p) {
			c.resumeTask(*p)
		}
	}
}

// hasSameData reports whether a stranded task would continue on the databases and volumes that it started with.
func (c *change) hasSameData(j *Job, p *api.Process) bool {
	if j.Build != "" { // it has neither volumes nor links
		return true
	}
	if c.heldUser(api.OpJob, j.App, &j.Runs) != nil || c.stoppedUnder(p, &j.Runs) {
		return false
	}
	return !slices.ContainsFunc(c.DataUsedBy(j.App, &j.Runs), func(r *api.VolumeRecord) bool {
		return !r.Serves() && !r.PerNode && (r.Current.Node != p.Node || r.Current.Number != max(1, p.Generation))
	})
}

// makeWayFor ends the try that has replaced a stranded task, unless that try is the older one. It reports whether the
// limits of the job, its queue and its team then leave room for the stranded task.
func (c *change) makeWayFor(j *Job, p *api.Process) bool {
	for other := range c.TasksOf(j) {
		if other.Run.Index != p.Run.Index {
			continue
		}
		if !other.Created.After(p.Created) {
			return false
		}
		c.loseProcess(other.ID, "an earlier try is still running, and continues: "+string(p.ID))
		return true
	}
	q, _ := c.Queue(j.Spec.Queue)
	belowParallel := j.Spec.Parallel == 0 || j.Counts.Running < j.Spec.Parallel
	return belowParallel && c.queueFits(q, j) > 0 && c.Room(j.App).Fits(j.Reserves()) > 0
}

// resumeTask makes a stranded task live again, unless another try has given its index a result.
func (c *change) resumeTask(p api.Process) {
	j := c.ownJob(p.Job())
	i := slices.IndexFunc(j.Again, func(a Again) bool { return a.Task == p.Run.Index })
	if i < 0 {
		return
	}
	p.Run = new(*p.Run)
	p.Run.Task = new(*p.Run.Task)
	p.Run.Task.Try = j.Again[i].Try // tries that have failed in the meantime still count
	p.Run.Task.Leave = time.Time{}  // the node is not draining
	j.ownLists()
	j.Again = slices.Delete(j.Again, i, i+1)
	j.Tried = slices.DeleteFunc(slices.Clone(j.Tried), func(t api.TaskTry) bool { return t.Process == p.ID })
	j.Counts.Interrupted--
	j.Counts.Running++
	if j.Waiting() == 0 {
		j.Wait = api.JobWait{}
	}
	c.list(&p, false)
	c.reserve(&p, 1)
	c.event("process.running", p.App, string(p.ID), "its node is back")
}
