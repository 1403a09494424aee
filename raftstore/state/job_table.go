package state

import (
	"iter"
	"slices"
	"sort"
	"time"

	"slipway/api"
	"slipway/raftstore/state/ranges"
	"slipway/raftstore/state/table"
)

// Job is the one record of a job. Each index is in Todo, in Again, in Failed, or has a live process; all others have
// succeeded. Only the commands that start and end processes move an index, so none can be lost or run twice.
type Job struct {
	ID   api.JobID   `json:"id"`
	App  api.AppName `json:"app"`
	Spec api.JobSpec `json:"spec"`
	// Runs is what the tasks run as: the service, with what the job changes.
	Runs api.ServiceSpec `json:"runs"`
	// Release has the service, or only the variables if Build has the image. It may be "" then.
	Release api.ReleaseID `json:"release,omitempty"`
	Build   api.BuildID   `json:"build,omitempty"`
	// Sealed is an api.JobSecrets with what the caller gave.
	Sealed []byte        `json:"sealed,omitempty"`
	Author string        `json:"author,omitempty"`
	Timer  api.TimerName `json:"timer,omitempty"`
	Key    string        `json:"key,omitempty"`
	// After and AlsoAfter are its predecessors. Blocked means that not all of them have succeeded yet. Until they have,
	// Passed lists those that did, because their records may be removed.
	After     api.JobID   `json:"after,omitempty"`
	AlsoAfter []api.JobID `json:"also_after,omitzero" since:"16"`
	Blocked   bool        `json:"blocked,omitempty"`
	Passed    []api.JobID `json:"passed,omitzero" since:"16"`

	Status api.JobStatus `json:"status"`
	// Result is the status that it gets when it has stopped, and Cause the reason.
	Result api.JobStatus `json:"result,omitempty"`
	Cause  string        `json:"cause,omitempty"`
	Wait   api.JobWait   `json:"wait,omitzero"`
	// Opened is when it was created or retried. Moved is that, or when a task last got a node.
	Created time.Time `json:"created"`
	Opened  time.Time `json:"opened"`
	Moved   time.Time `json:"moved"`
	Started time.Time `json:"started,omitzero"`
	Ended   time.Time `json:"ended,omitzero"`
	// Sequence is as in api.JobInfo.
	Sequence uint64 `json:"sequence,omitzero" since:"16"`

	Todo     ranges.Set        `json:"todo,omitempty"`
	Again    []Again           `json:"again,omitempty"` // by time
	Failed   ranges.Set        `json:"failed,omitempty"`
	Failures []api.TaskFailure `json:"failures,omitempty"`
	Counts   JobCounts         `json:"counts"`
	// Took is the time of the tasks that have succeeded, in seconds.
	Took float64 `json:"took,omitempty"`

	// Tried, Longest and Largest are as in api.JobInfo, for the tries that have ended.
	Tried   []api.TaskTry `json:"tried,omitzero" since:"13"`
	Longest api.TaskTry   `json:"longest,omitzero" since:"13"`
	Largest api.TaskTry   `json:"largest,omitzero" since:"13"`
	// Work is equal for jobs that were given the same command, image and variables; "" if they were given none.
	Work string `json:"work,omitzero" since:"13"`

	// Stranded has the tasks that were given up on silent nodes, where they may still be running.
	Stranded []*api.Process `json:"stranded,omitempty" since:"15"`

	// The change tx may write to the record, with ownsLists to its lists of tasks, and with ownsTried to Tried.
	tx                   uint64
	ownsLists, ownsTried bool
}

// JobCounts has the counts of api.JobInfo.
type JobCounts struct {
	Succeeded   int `json:"succeeded"`
	Failed      int `json:"failed"`
	Running     int `json:"running"`
	Retried     int `json:"retried"`
	Interrupted int `json:"interrupted"`
	Killed      int `json:"killed,omitzero" since:"13"`
}

// Again is a task that waits for another process.
type Again struct {
	Task        int       `json:"task"`
	Try         int       `json:"try"`
	Interrupted int       `json:"interrupted,omitempty"`
	At          time.Time `json:"at"`
	// Node is where its last try has failed; "" if it has not.
	Node api.NodeID `json:"node,omitzero" since:"13"`
}

// These limit the size of a record. No new task starts while againMax wait for another try, and a job stops when its
// failed tasks form more than gapsMax ranges.
const againMax, gapsMax = 10_000, 10_000

// Service returns the key under which its processes are.
func (j *Job) Service() api.ServiceKey { return api.ServiceKey{App: j.App, Service: j.Runs.Name} }

// Waiting counts the tasks without a process or a result.
func (j *Job) Waiting() int {
	return j.Spec.Tasks - j.Counts.Succeeded - j.Counts.Failed - j.Counts.Running
}

// Active reports whether tasks may start.
func (j *Job) Active() bool { return j.Status == api.JobWaiting || j.Status == api.JobRunning }

// due counts the tasks of Again whose pause is over.
func (j *Job) due(now time.Time) int {
	return sort.Search(len(j.Again), func(i int) bool { return j.Again[i].At.After(now) })
}

// retriesSeen is how many of the tasks that are due again a placement looks at.
const retriesSeen = 64

// Retries returns how many of the next tasks have failed before, and on which nodes.
func (j *Job) Retries(now time.Time) (tasks int, nodes []api.NodeID) {
	for _, a := range j.Again[:min(j.due(now), retriesSeen)] {
		if a.Node == "" {
			continue
		}
		tasks++
		if !slices.Contains(nodes, a.Node) {
			nodes = append(nodes, a.Node)
		}
	}
	return tasks, nodes
}

// takeNext removes the task that starts next on a node. Of those that are due again, it prefers one that has not just
// failed there.
func (j *Job) takeNext(node api.NodeID, now time.Time) Again {
	due := j.Again[:min(j.due(now), retriesSeen)]
	if len(due) == 0 {
		return Again{Task: j.Todo.Take(), Try: 1}
	}
	i := max(0, slices.IndexFunc(due, func(a Again) bool { return a.Node != node }))
	next := due[i]
	copy(due[1:], due[:i])
	j.Again = j.Again[1:]
	return next
}

// Ready counts the tasks that the rules of the job let start now. next is when a pause ends; zero for never.
func (j *Job) Ready(now time.Time) (n int, next time.Time) {
	if !j.Active() || j.Blocked {
		return 0, next
	}
	if n = j.due(now); n < len(j.Again) {
		next = j.Again[n].At
	}
	if len(j.Again) < againMax {
		n += j.Waiting() - len(j.Again)
	}
	if j.Spec.Parallel > 0 {
		n = min(n, j.Spec.Parallel-j.Counts.Running)
	}
	return n, next
}

// Job returns a job.
func (v *View) Job(id api.JobID) (*Job, bool) { return table.Get(v.jobs, string(id)) }

// Jobs iterates over the jobs of an app, newest first.
func (v *View) Jobs(app api.AppName) iter.Seq[*Job] {
	return table.Joined(v.jobsOf, string(app)+"\x00", v.jobs)
}

// JobsOpen iterates over the jobs that have not ended, oldest first.
func (v *View) JobsOpen() iter.Seq[*Job] { return table.Joined(v.jobsOpen, "", v.jobs) }

// JobByKey returns the job of an app with a key.
func (v *View) JobByKey(app api.AppName, key string) (*Job, bool) {
	id, _ := table.Get(v.jobKeys, string(app)+"/"+key)
	return v.Job(api.JobID(id))
}

// TasksOf iterates over the processes of a job. All of them are live.
func (v *View) TasksOf(j *Job) iter.Seq[*api.Process] {
	return func(yield func(*api.Process) bool) {
		for p := range v.ProcessesOf(j.Service()) {
			if p.Job() == j.ID && !yield(p) {
				return
			}
		}
	}
}

// unfinished returns the indexes of a job that have not succeeded.
func (v *View) unfinished(j *Job) ranges.Set {
	rest := slices.Clone(j.Failed)
	for _, a := range j.Again {
		rest = append(rest, [2]int32{int32(a.Task), int32(a.Task)})
	}
	for p := range v.TasksOf(j) {
		rest = append(rest, [2]int32{int32(p.Run.Index), int32(p.Run.Index)})
	}
	return j.Todo.Union(rest)
}

// SucceededTasks returns the indexes of a job that have succeeded.
func (v *View) SucceededTasks(j *Job) ranges.Set { return v.unfinished(j).Rest(j.Spec.Tasks) }

// JobNeeds reports whether a job that has not ended runs from a release or a build.
func (v *View) JobNeeds(release api.ReleaseID, build api.BuildID) bool {
	for j := range v.JobsOpen() {
		if release != "" && j.Release == release || build != "" && j.Build == build {
			return true
		}
	}
	return false
}

// saveJob stores a job that is new, or comes from a snapshot.
func (c *change) saveJob(j Job) {
	j.tx, j.ownsLists, j.ownsTried = c.tx, false, false
	put(c, &c.jobs, string(j.ID), &j)
	c.indexJob(&j, true)
}

// indexJob updates the indexes for a job that is kept or removed.
func (c *change) indexJob(j *Job, kept bool) {
	id := string(j.ID)
	set(c, &c.jobsOf, kept, newestFirst(j.App, j.Sequence, j.Created, id), id)
	set(c, &c.jobsOpen, kept && !j.Status.Ended(), oldestFirst(j.Sequence, j.Created, id), id)
	awaited := j.Awaited()
	for _, before := range j.Predecessors() {
		set(c, &c.jobsAfter, kept && !j.Status.Ended() && slices.Contains(awaited, before), string(before)+id, id)
	}
	if j.Key != "" {
		set(c, &c.jobKeys, kept, string(j.App)+"/"+j.Key, id)
	}
	c.changes.MarkApp(j.App)
}

func (c *change) eraseJob(j *Job) {
	drop(c, &c.jobs, string(j.ID))
	c.indexJob(j, false)
}

// ownJob returns a record of a job that the change may write to, except for its slices. Thousands of tasks can end
// in one entry of the log, and they share one copy.
func (c *change) ownJob(id api.JobID) *Job {
	j, _ := c.Job(id)
	c.wrote = true
	if j.tx != c.tx {
		j = new(*j)
		j.tx, j.ownsLists, j.ownsTried = c.tx, false, false
		put(c, &c.jobs, string(id), j)
	}
	return j
}

// ownLists lets a change write to the slices of a job that it owns.
func (j *Job) ownLists() {
	if !j.ownsLists {
		j.Todo, j.Again, j.Failed, j.ownsLists = slices.Clone(j.Todo), slices.Clone(j.Again), slices.Clone(j.Failed), true
	}
}

// jobs checks that each task is counted once, and has at most one process.
func (c *checker) jobs() {
	running := 0
	for j := range table.Values(c.v.jobs, "") {
		n, count := 0, j.Counts
		for range c.v.TasksOf(j) {
			n++
		}
		running += n
		if n != count.Running || n > 0 && j.Status.Ended() || j.Spec.Parallel > 0 && n > j.Spec.Parallel {
			c.say("job %s is %s, counts %d of at most %d processes and has %d", j.ID, j.Status, count.Running,
				j.Spec.Parallel, n)
		}
		if j.Failed.Count() != count.Failed || j.Todo.Count()+len(j.Again) != j.Waiting() ||
			c.v.unfinished(j).Count() != j.Spec.Tasks-count.Succeeded {
			c.say("job %s has a task twice, or has lost one: %+v of %d", j.ID, count, j.Spec.Tasks)
		}
	}
	for p := range c.v.Processes() {
		if p.Kind == api.KindTask {
			running--
		}
	}
	if running != 0 {
		c.say("%d tasks belong to no job", -running)
	}
}
