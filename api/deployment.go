package api

import "time"

// DeploymentStatus is the status of a deployment.
type DeploymentStatus string

// The statuses of a deployment.
const (
	// DeployRunning moves the services to the new release.
	DeployRunning DeploymentStatus = "running"
	// DeployRollingBack moves them back, after a failure or a cancellation.
	DeployRollingBack DeploymentStatus = "rolling-back"
	// DeploySucceeded has a verified receipt.
	DeploySucceeded DeploymentStatus = "succeeded"
	// DeployFailed ended with the old release active again; but see Deployment.Stranded and Stays.
	DeployFailed DeploymentStatus = "failed"
	// DeployCancelled is like DeployFailed, but a user requested it.
	DeployCancelled DeploymentStatus = "cancelled"
	// DeploySuperseded was replaced by a newer promotion before it ended.
	DeploySuperseded DeploymentStatus = "superseded"
)

// Ended reports whether the status is final.
func (s DeploymentStatus) Ended() bool { return s != DeployRunning && s != DeployRollingBack }

// Deployment is the promotion of a release.
type Deployment struct {
	ID      DeploymentID `json:"id"`
	App     AppName      `json:"app"`
	Release ReleaseID    `json:"release"`
	// Previous is the release that a rollback returns to; empty for the first.
	Previous ReleaseID        `json:"previous,omitempty"`
	Author   string           `json:"author"`
	Created  time.Time        `json:"created"`
	Ended    time.Time        `json:"ended,omitzero"`
	Status   DeploymentStatus `json:"status"`
	// Sequence is higher for a later deployment, whatever the clocks say. It is 0 in the records of older versions.
	Sequence uint64 `json:"sequence,omitzero" since:"16"`
	// Cause says in one sentence why the deployment has its status.
	Cause string `json:"cause,omitempty"`
	// Failure says what made it fail; nil if nothing did.
	Failure *Failure `json:"failure,omitempty"`
	// Cancel is set when a user has asked to cancel it.
	Cancel bool `json:"cancel,omitempty"`
	// Progress is when the deployment last made progress, usually because a new process became ready. The deadline for
	// more progress counts from it.
	Progress time.Time `json:"progress,omitzero"`
	Receipt  *Receipt  `json:"receipt,omitempty"`
	// Hooked reports whether the hooks that run before the new processes have succeeded, or are skipped, as when a
	// user returns to an old release.
	Hooked bool `json:"hooked,omitzero" since:"3"`
	// Marking is since when the first of these hooks has waited for restore points; zero if it has not.
	Marking time.Time `json:"marking,omitzero" since:"12"`
	// Canaries are the services whose clients move share by share.
	Canaries *CanarySteps `json:"canaries,omitempty" since:"6"`
	// Rehearsal runs the hooks on copies of the databases first; nil for none.
	Rehearsal *Rehearsal `json:"rehearsal,omitempty" since:"12"`
	// Waiting means that it starts nothing yet: another operation has data that it needs.
	Waiting bool `json:"waiting,omitzero" since:"13"`
	// BackingUp means that it starts nothing yet: it waits for backups of the volumes that another image is to get.
	BackingUp bool `json:"backing_up,omitzero" since:"13"`
	// Stranded means that the previous release did not start again on such volumes. Cause says how to restore them.
	Stranded bool `json:"stranded,omitzero" since:"13"`
	// Stays means that it has failed, and its release is active all the same: it was the first of an app that runs as
	// under Docker.
	Stays bool `json:"stays,omitzero" since:"13"`
	// FinalBackup is set if the deployment stops the app, and backs up its data on the way.
	FinalBackup *FinalBackup `json:"final_backup,omitempty" since:"14"`
	// Plan is what it set out to change; nil if it began before version 0.5.
	Plan *DeploymentPlan `json:"plan,omitempty" since:"14"`
	// DetachBackup is set if it backs up the data that it detaches. It starts and stops nothing until that is done.
	DetachBackup *FinalBackup `json:"detach_backup,omitempty" since:"14"`
}

// Failure is the evidence for a failed deployment, taken from the process that made it fail.
type Failure struct {
	Service  ServiceName  `json:"service"`
	Process  ProcessID    `json:"process,omitempty"`
	Reason   string       `json:"reason"` // one sentence
	State    State        `json:"state"`
	ExitCode int          `json:"exit_code"`
	OOM      bool         `json:"oom,omitempty"`
	Probe    *ProbeResult `json:"probe,omitempty"`
	Sockets  []string     `json:"sockets,omitempty"`
	Lines    []string     `json:"lines,omitempty"`
}

// Receipt is the proof that a deployment did what it reports.
type Receipt struct {
	Services []ServiceReceipt `json:"services"`
	// Verified means that every wanted copy is ready, and that every copy of another release was told to stop.
	Verified bool          `json:"verified"`
	Took     time.Duration `json:"took"`
	// Rehearsal is the result of the rehearsal; nil if there was none.
	Rehearsal *Rehearsal `json:"rehearsal,omitempty" since:"12"`
}

// ServiceReceipt is the part of a receipt about one service.
type ServiceReceipt struct {
	Service ServiceName `json:"service"`
	Count   int         `json:"count"`
	Ready   int         `json:"ready"`
	// Kept is how many of the Ready copies were there before and kept running, because the deployment changed nothing
	// for them.
	Kept    int              `json:"kept,omitzero" since:"3"`
	Started []ProcessReceipt `json:"started,omitempty"`
	Stopped []ProcessReceipt `json:"stopped,omitempty"`
	// MoreStarted and MoreStopped count the processes that are not listed: a receipt lists at most ReceiptMax.
	MoreStarted int `json:"more_started,omitempty"`
	MoreStopped int `json:"more_stopped,omitempty"`
	// Done means that its copy has done its work, and has exited with 0.
	Done bool `json:"done,omitzero" since:"13"`
	// Warnings say what the nodes have seen of its ports and its files, and what to do.
	Warnings []string `json:"warnings,omitempty" since:"13"`
	// NotHTTP is its port, if that has a URL and does not speak HTTP.
	NotHTTP int `json:"not_http,omitzero" since:"13"`
	// Canary has the figures of both releases, by share.
	Canary []CanaryResult `json:"canary,omitempty" since:"6"`
}

// ReceiptMax limits the processes that a receipt lists, for all services together; each service gets an equal share.
// The verification still covers all processes.
const ReceiptMax = 1000

// ProcessReceipt is one process in a receipt. A zero time means that the step did not happen.
type ProcessReceipt struct {
	Process ProcessID `json:"process"`
	Node    NodeID    `json:"node"`
	Created time.Time `json:"created"`
	Started time.Time `json:"started,omitzero"`
	Healthy time.Time `json:"healthy,omitzero"`
	Ready   time.Time `json:"ready,omitzero"`
	// Routers is how many routers acknowledged the process.
	Routers  int       `json:"routers,omitempty"`
	Drained  time.Time `json:"drained,omitzero"`
	Finished time.Time `json:"finished,omitzero"`
	// Forced means that the drain limit passed with requests still in flight.
	Forced bool `json:"forced,omitempty"`
}
