package api

import (
	"cmp"
	"math"
	"strings"
	"time"
)

type (
	// JobID is "J" and ten letters.
	JobID string
	// JobName is the name of a job in the manifest, or the one that it was given. Many jobs can have it.
	JobName string
	// QueueName names a queue, unique in a rack.
	QueueName string
)

// Job returns a new job ID.
func (s *IDs) Job() JobID { return JobID(s.letters('J', 'A')) }

// The limits and defaults of jobs.
const (
	TasksMax           = 10_000_000
	TriesMax           = 100
	TaskTimeoutDefault = 24 * time.Hour
	TaskTimeoutMax     = 7 * 24 * time.Hour
	TaskDrainDefault   = 5 * time.Minute
	// DefaultQueue always exists.
	DefaultQueue QueueName = "default"
)

// JobSpec says what a job runs, and by which rules. Zero values mean the defaults.
type JobSpec struct {
	Name JobName `json:"name,omitzero" since:"12"`
	// Service has the image, variables, resources and volumes of the tasks.
	Service ServiceName `json:"service,omitzero" since:"12"`
	// Parameters are the variables that a caller may set, Required those without a default.
	Parameters []string `json:"parameters,omitzero" since:"12"`
	Required   []string `json:"required,omitzero" since:"12"`
	// Tasks is how many tasks it has, Parallel how many may run at once; 0 for as many as fit.
	Tasks    int `json:"tasks,omitzero" since:"12"`
	Parallel int `json:"parallel,omitzero" since:"12"`
	// Tries is how often each task may fail. An exit code in FailOn ends a task at once.
	Tries  int   `json:"tries,omitzero" since:"12"`
	FailOn []int `json:"fail_on,omitzero" since:"12"`
	// MaxFailed is how many tasks may fail before the others are stopped. With nil, a job stops only when its
	// failed tasks form more than 10,000 ranges.
	MaxFailed *int `json:"max_failed,omitzero" since:"12"`
	// AtMostOnce means that a task that may have started never runs again.
	AtMostOnce bool `json:"at_most_once,omitzero" since:"12"`
	// Timeout limits a try, Deadline the whole job. Drain is how long a task may go on when its node drains.
	Timeout  time.Duration `json:"timeout,omitzero" since:"12"`
	Deadline time.Duration `json:"deadline,omitzero" since:"12"`
	Drain    time.Duration `json:"drain,omitzero" since:"12"`
	Queue    QueueName     `json:"queue,omitzero" since:"12"`
	// LostAfter is how long the rack waits for a silent node before it gives up a task there.
	LostAfter time.Duration `json:"lost_after,omitzero" since:"15"`
	// These replace what the service has.
	CPU    MilliCPU `json:"cpu,omitzero" since:"12"`
	Memory Bytes    `json:"memory,omitzero" since:"12"`
	GPUs   int      `json:"gpus,omitzero" since:"12"`
	Pool   PoolName `json:"pool,omitzero" since:"12"`
}

// Filled returns the spec with its defaults.
func (s JobSpec) Filled() JobSpec {
	s.Tasks, s.Tries, s.Queue = cmp.Or(s.Tasks, 1), cmp.Or(s.Tries, 1), cmp.Or(s.Queue, DefaultQueue)
	s.Timeout, s.Drain = cmp.Or(s.Timeout, TaskTimeoutDefault), cmp.Or(s.Drain, TaskDrainDefault)
	return s
}

// JobSecrets is the part of a job that is encrypted at rest.
type JobSecrets struct {
	Command []string          `json:"command,omitempty"`
	Env     map[string]string `json:"env,omitempty"`
}

// JobRequest asks for a job. It names a job of the active release, or has an Image, or a Source with a Dockerfile.
type JobRequest struct {
	Name   JobName `json:"name,omitempty"`
	Image  string  `json:"image,omitempty"`
	Source string  `json:"source,omitempty"` // the digest of an upload
	// Command is for Image and Source; if it is empty, that of the image runs.
	Command []string `json:"command,omitempty"`
	// Parameters must be declared by the job. Env has any other variables.
	Parameters map[string]string `json:"parameters,omitempty"`
	Env        map[string]string `json:"env,omitempty"`
	// Those of these that are not zero replace what the manifest says; see JobSpec.
	Tasks    int           `json:"tasks,omitempty"`
	Parallel int           `json:"parallel,omitempty"`
	Tries    int           `json:"tries,omitempty"`
	Timeout  time.Duration `json:"timeout,omitempty"`
	Deadline time.Duration `json:"deadline,omitempty"`
	Queue    QueueName     `json:"queue,omitempty"`
	CPU      MilliCPU      `json:"cpu,omitempty"`
	Memory   Bytes         `json:"memory,omitempty"`
	GPUs     int           `json:"gpus,omitempty"`
	Pool     PoolName      `json:"pool,omitempty"`
	// After is a job of the app that must succeed first. So must all those in AlsoAfter.
	After     JobID   `json:"after,omitempty"`
	AlsoAfter []JobID `json:"also_after,omitempty"`
	// Key makes the request return the job that has this key, if the app has one. If that job was asked to do something
	// else, the request is refused.
	Key string `json:"key,omitempty"`
}

// JoinJobs lists jobs for a person, as in "JA, JB".
func JoinJobs(ids []JobID) string {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = string(id)
	}
	return strings.Join(names, ", ")
}

// JobStatus is the status of a job.
type JobStatus string

// The statuses of a job.
const (
	JobWaiting   JobStatus = "waiting" // no task has started yet
	JobRunning   JobStatus = "running"
	JobStopping  JobStatus = "stopping" // it ends when its processes have
	JobSucceeded JobStatus = "succeeded"
	JobFailed    JobStatus = "failed"
	JobCancelled JobStatus = "cancelled"
	JobSkipped   JobStatus = "skipped" // a job before it did not succeed
)

// Ended reports whether the job has no processes, and gets none unless it is retried.
func (s JobStatus) Ended() bool { return s != JobWaiting && s != JobRunning && s != JobStopping }

// WaitKind says what the tasks of a job wait for.
type WaitKind string

// What tasks wait for.
const (
	WaitRoom     WaitKind = "room"
	WaitNode     WaitKind = "node" // no node could take one, even without other tasks
	WaitQueue    WaitKind = "queue"
	WaitQuota    WaitKind = "quota"
	WaitJob      WaitKind = "job"
	WaitBuild    WaitKind = "build"
	WaitPause    WaitKind = "pause" // before another try
	WaitParallel WaitKind = "parallel"
	WaitData     WaitKind = "data" // that are being moved or restored
)

// JobWait says why tasks wait. It is zero if none do.
type JobWait struct {
	Kind WaitKind `json:"kind,omitempty"`
	Text string   `json:"text,omitempty"`
}

// TaskFailure is the last try of a task that has failed.
type TaskFailure struct {
	Task    int       `json:"task"`
	Try     int       `json:"try"`
	Process ProcessID `json:"process"`
	Node    string    `json:"node,omitzero" since:"13"`
	// Exit is nil without an exit code. Unknown means that the task was interrupted, and may have done its work.
	Exit    *int     `json:"exit,omitempty"`
	Unknown bool     `json:"unknown,omitempty"`
	Message string   `json:"message"`
	Lines   []string `json:"lines,omitempty"`
}

// TaskResult is how a try of a task has ended.
type TaskResult string

// The results of a try.
const (
	TaskRunning     TaskResult = "running"
	TaskSucceeded   TaskResult = "succeeded"
	TaskFailed      TaskResult = "failed"
	TaskInterrupted TaskResult = "interrupted" // which uses up no try
)

// TaskTry is one try of a task.
type TaskTry struct {
	Task    int        `json:"task,omitzero" since:"13"`
	Try     int        `json:"try,omitzero" since:"13"`
	Process ProcessID  `json:"process,omitzero" since:"13"`
	Node    string     `json:"node,omitzero" since:"13"`
	Result  TaskResult `json:"result,omitzero" since:"13"`
	Exit    int        `json:"exit,omitzero" since:"13"`
	// Started is zero if it never did. PeakMemory is 0 if the node could not measure it.
	Started    time.Time     `json:"started,omitzero" since:"13"`
	Took       time.Duration `json:"took,omitzero" since:"13"`
	PeakMemory Bytes         `json:"peak_memory,omitzero" since:"13"`
	// Kills is as in ProcessStatus.
	Kills int `json:"kills,omitzero" since:"13"`
}

// JobInfo describes a job.
type JobInfo struct {
	ID  JobID   `json:"id"`
	App AppName `json:"app"`
	JobSpec
	Status JobStatus `json:"status"`
	// Cause says why it did not succeed.
	Cause   string    `json:"cause,omitempty"`
	Wait    JobWait   `json:"wait,omitzero"`
	Release ReleaseID `json:"release,omitempty"`
	Build   BuildID   `json:"build,omitempty"` // of a job with an image of its own
	Image   string    `json:"image,omitempty"`
	Author  string    `json:"author,omitempty"`
	Timer   TimerName `json:"timer,omitempty"`
	// After and AlsoAfter are the jobs that must succeed first.
	After     JobID     `json:"after,omitempty"`
	AlsoAfter []JobID   `json:"also_after,omitempty"`
	Key       string    `json:"key,omitempty"`
	Created   time.Time `json:"created"`
	// Sequence is higher for a later job, whatever the clocks say. It is 0 in the records of older versions.
	Sequence uint64    `json:"sequence,omitzero"`
	Started  time.Time `json:"started,omitzero"`
	Ended    time.Time `json:"ended,omitzero"`
	// These count tasks, and add up to Tasks. After the end, Waiting counts those without a result.
	Succeeded int `json:"succeeded"`
	Failed    int `json:"failed"`
	Running   int `json:"running"`
	Waiting   int `json:"waiting"`
	// Retried counts the tries that failed and were not the last, Interrupted those that did not count.
	Retried     int `json:"retried"`
	Interrupted int `json:"interrupted"`
	// Warnings say that its image may be out of date.
	Warnings []string `json:"warnings,omitempty"`

	// Lists of jobs leave out the rest. The tasks are ranges of indexes: "0-4003,4005".
	SucceededTasks string        `json:"succeeded_tasks,omitempty"`
	FailedTasks    string        `json:"failed_tasks,omitempty"`
	Failures       []TaskFailure `json:"failures,omitempty"` // the first 100
	Estimate       JobEstimate   `json:"estimate,omitzero"`
	// Tried has the tries that run, and the last that have ended; at least 100 of each. Longest and Largest are those of
	// all tries with the most time and memory.
	Tried   []TaskTry `json:"tried,omitempty"`
	Longest TaskTry   `json:"longest,omitzero"`
	Largest TaskTry   `json:"largest,omitzero"`
	// Command is what the tasks run; "" for that of their image. Given names the variables that the caller has set.
	Command string   `json:"command,omitempty"`
	Given   []string `json:"given,omitempty"`
	// Killed counts the tries that ran on after the kernel had killed a part of them for lack of memory.
	Killed int `json:"killed,omitempty"`
	// Existed is set in the answer to a request whose key an earlier one had.
	Existed bool `json:"existed,omitempty"`
}

// JobEstimate is when a job will probably start and end. Note says why a time is missing, or what they rest on.
type JobEstimate struct {
	Start time.Time `json:"start,omitzero"`
	End   time.Time `json:"end,omitzero"`
	Note  string    `json:"note,omitempty"`
}

// Queue limits the tasks of all jobs in it together; 0 sets no limit.
type Queue struct {
	Name   QueueName `json:"name"`
	Tasks  int       `json:"tasks,omitempty"`
	CPU    MilliCPU  `json:"cpu,omitempty"`
	Memory Bytes     `json:"memory,omitempty"`
	// PerNode limits its tasks on each node.
	PerNode int `json:"per_node,omitempty"`
	// Priority is from -100 to 100. The tasks of a higher one start first.
	Priority int `json:"priority,omitempty"`
}

// QueueInfo is a queue with its tasks.
type QueueInfo struct {
	Queue
	Running int    `json:"running"`
	Waiting int    `json:"waiting"`
	Used    Amount `json:"used"`
}

// Admits returns how many more tasks of a size the queue admits; math.MaxInt if it has no limit.
func (q *QueueInfo) Admits(ask Amount) int {
	n := math.MaxInt
	if q.Tasks > 0 {
		n = q.Tasks - q.Running
	}
	if q.CPU > 0 && ask.CPU > 0 {
		n = min(n, int((q.CPU-q.Used.CPU)/ask.CPU))
	}
	if q.Memory > 0 && ask.Memory > 0 {
		n = min(n, int((q.Memory-q.Used.Memory)/ask.Memory))
	}
	return max(0, n)
}

// TaskRun says which task a process runs.
type TaskRun struct {
	Job JobID `json:"job,omitzero" since:"12"`
	// Try counts from 1. Interrupted is how often the task was stopped or lost before.
	Try         int `json:"try,omitzero" since:"12"`
	Interrupted int `json:"interrupted,omitzero" since:"12"`
	// AtMostOnce is that of its job.
	AtMostOnce bool `json:"at_most_once,omitzero" since:"12"`
	// Leave is when it is stopped because its node drains; zero for never.
	Leave time.Time `json:"leave,omitzero" since:"12"`
}

// Job returns the job of a task; "" for other processes.
func (p *Process) Job() JobID {
	if p.Kind != KindTask {
		return ""
	}
	return p.Run.Task.Job
}
