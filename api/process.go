package api

import (
	"encoding/json"
	"fmt"
	"time"
)

// Kind says what a process is for.
type Kind string

// The kinds of process.
const (
	KindService Kind = "service" // one copy of a service, replaced when it ends
	KindRun     Kind = "run"     // a one-off, never replaced
	KindTimer   Kind = "timer"   // one run of a timer, never replaced
	KindTask    Kind = "task"    // one try of a task of a job; it is removed when it ends
	KindBuild   Kind = "build"   // an image build
	KindStandby Kind = "standby" // a standby of a database; it becomes a KindService when it takes over
	KindPurge   Kind = "purge"   // the removal of a deleted app's volumes; nothing runs
)

// State is how far a process has come. States only move forward.
type State int

// The states of a process, in order. Each names the last thing that is known to have happened.
const (
	// StatePending exists but has no node yet.
	StatePending State = iota
	// StateAssigned has a node; its agent has not reported yet.
	StateAssigned
	// StatePulling fetches and unpacks the image.
	StatePulling
	// StateStarting has its image and is being created: network, volumes, container.
	StateStarting
	// StateRunning has a live main process.
	StateRunning
	// StateStopping was asked to stop and has not ended.
	StateStopping
	// StateExited ended by itself, or because it was asked to; the exit code is known.
	StateExited
	// StateFailed could not be started, or ended in a way that leaves no exit code.
	StateFailed
	// StateLost was on a node that can no longer report on it.
	StateLost
)

var stateNames = [...]string{"pending", "assigned", "pulling", "starting", "running", "stopping",
	"exited", "failed", "lost"}

// String returns the state's name.
func (s State) String() string {
	if s < 0 || int(s) >= len(stateNames) {
		return fmt.Sprintf("state(%d)", int(s))
	}
	return stateNames[s]
}

// MarshalText returns the state's name.
func (s State) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText accepts a state's name.
func (s *State) UnmarshalText(b []byte) error {
	for i, n := range stateNames {
		if n == string(b) {
			*s = State(i)
			return nil
		}
	}
	return fmt.Errorf("unknown process state %q", b)
}

// Ended reports whether the state is terminal.
func (s State) Ended() bool { return s >= StateExited }

// CanMove reports whether a process in state s may be reported in state to. It is the only definition of the legal
// transitions: any number of steps forward, never back, and none after the end. Repeating the current state is legal,
// because other fields may have changed.
func (s State) CanMove(to State) bool {
	switch {
	case s.Ended():
		return s == to
	default:
		return to >= s
	}
}

// Desired is what servers want a process to do. It only moves forward, too.
type Desired int

// The desired states, in order.
const (
	// DesiredRun keeps it alive.
	DesiredRun Desired = iota
	// DesiredDrain keeps it alive, but routers send it no new requests.
	DesiredDrain
	// DesiredStop ends it: SIGTERM, grace, SIGKILL.
	DesiredStop
	// DesiredKill ends it without waiting for the rest of its grace period. It needs format 16.
	DesiredKill
)

var desiredNames = [...]string{"run", "drain", "stop", "kill"}

// String returns the name of d.
func (d Desired) String() string {
	if d < 0 || int(d) >= len(desiredNames) {
		return fmt.Sprintf("desired(%d)", int(d))
	}
	return desiredNames[d]
}

// MarshalText returns the name of d.
func (d Desired) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText accepts the name of a Desired.
func (d *Desired) UnmarshalText(b []byte) error {
	for i, n := range desiredNames {
		if n == string(b) {
			*d = Desired(i)
			return nil
		}
	}
	return fmt.Errorf("unknown desired state %q", b)
}

// HealthState is the result of the health checks. It is separate from the state.
type HealthState string

// The health of a process. A process without a check is healthy as soon as it runs.
const (
	HealthUnknown   HealthState = "unknown"
	HealthHealthy   HealthState = "healthy"
	HealthUnhealthy HealthState = "unhealthy"
)

// Process is one container on one node. Of the fields before Desired, only Node and Grant change after it is created,
// when a pending process is placed. Kind and Slot change when a standby and its primary swap roles.
type Process struct {
	ID      ProcessID   `json:"id"`
	App     AppName     `json:"app"`
	Service ServiceName `json:"service"` // the service it copies, or whose image a one-off uses
	Kind    Kind        `json:"kind"`
	Release ReleaseID   `json:"release,omitempty"`
	Build   BuildID     `json:"build,omitempty"` // for KindBuild
	// Slot is the number of the copy, from 1. A replacement takes over the slot.
	Slot int    `json:"slot,omitempty"`
	Node NodeID `json:"node,omitempty"`
	// Ask is what the process reserves on its node.
	Ask     Amount    `json:"ask"`
	Created time.Time `json:"created"`
	// Grant is the host ports and devices that the process has for itself; nil for none.
	Grant *Grant `json:"grant,omitempty"`
	// Attempt counts the earlier processes in this slot within the same release.
	Attempt int `json:"attempt,omitempty"`
	// Cause says why it was created: "deployment D… opened batch 1", "replaces p… (exit 1)".
	Cause string `json:"cause,omitempty"`
	// Run has the details of a one-off, a timer run or a purge; nil for other processes.
	Run *RunSpec `json:"run,omitempty"`

	Desired Desired `json:"desired"`
	// Reason says why Desired is no longer DesiredRun.
	Reason string `json:"reason,omitempty"`
	// DrainSince is when Desired became DesiredDrain.
	DrainSince time.Time `json:"drain_since,omitzero"`
	// DrainedAt is when Desired became DesiredStop or DesiredKill. Forced means that requests were still in flight.
	DrainedAt time.Time `json:"drained_at,omitzero"`
	Forced    bool      `json:"forced,omitempty"`
	// Ready means that the process is healthy and that every router that sends it requests has acknowledged it.
	Ready bool `json:"ready,omitempty"`
	// Held means that it is the primary of a database, and that no client may reach it until its role is confirmed.
	Held bool `json:"held,omitzero" since:"12"`
	// Displaced says whether a copy has given up its slot to a successor.
	Displaced Displacement `json:"displaced,omitzero" since:"14"`
	// Generation is the generation of the volumes that it got with its node. 0 means the first. It stands here to share
	// eight bytes with the flags.
	Generation int32     `json:"generation,omitzero" since:"12"`
	ReadyAt    time.Time `json:"ready_at,omitzero"`

	// Waiting says why a one-off or a build has no node yet. For copies of services, see Service.Waiting.
	Waiting string `json:"waiting,omitempty"`

	Observed ProcessStatus `json:"observed"`
}

// Live reports whether the process may still hold its node's resources.
func (p *Process) Live() bool { return !p.Observed.State.Ended() }

// Leaving reports whether the process is a copy that was taken out of service, and has not ended yet.
func (p *Process) Leaving() bool { return p.Kind == KindService && p.Desired != DesiredRun && p.Live() }

// Finishing reports whether a leaving copy has no more requests and was told to stop. It may use its grace period to
// finish its work.
func (p *Process) Finishing() bool { return p.Leaving() && p.Desired >= DesiredStop }

// RunOf reports whether the process belongs to a run of the timer.
func (p *Process) RunOf(t TimerName) bool {
	return p.Kind == KindTimer && p.Run != nil && p.Run.Timer == t
}

// Helps reports whether the leader works in the process: it tries or loads a backup there, or rehearses a deployment.
func (p *Process) Helps() bool {
	return p.Run != nil && (p.Run.Backup != "" || p.Run.Restore != "" || p.Run.Rehearsal != nil)
}

// Key returns the key of the service that the process belongs to.
func (p *Process) Key() ServiceKey { return ServiceKey{p.App, p.Service} }

// RunSpec has the details of a one-off, a timer run or a purge.
type RunSpec struct {
	// Sealed is the command as JSON, encrypted with the rack's keyring.
	Sealed []byte `json:"sealed,omitempty"`
	// TTY gives the process a terminal of Rows × Cols.
	TTY  bool `json:"tty,omitempty"`
	Rows int  `json:"rows,omitempty"`
	Cols int  `json:"cols,omitempty"`
	// Attached runs end when nobody has been attached for a minute; detached ones live until
	// they exit or Timeout passes.
	Attached bool          `json:"attached,omitempty"`
	Timeout  time.Duration `json:"timeout"`
	Author   string        `json:"author,omitempty"`
	// AwaitsFiles makes the command wait until slipway start has synced its files into the process; see SyncGatePath.
	AwaitsFiles bool `json:"awaits_files,omitempty" since:"15"`
	// Purge is the directory that a KindPurge removes, relative to the directory of all volumes. Such a process
	// belongs to no app.
	Purge string `json:"purge,omitempty" since:"3"`
	// PurgeSince is set if the directory is an old generation: it was made, or last came into use, at this time. A node
	// that knows of a later use keeps it, because the servers have been restored to an earlier state.
	PurgeSince time.Time `json:"purge_since,omitzero" since:"12"`
	// Timer is the timer of a KindTimer. Due is the scheduled time of the run, zero if a user started it. Index is the
	// number of the process in the run, from 0.
	Timer TimerName `json:"timer,omitempty" since:"3"`
	Due   time.Time `json:"due,omitzero" since:"3"`
	Index int       `json:"index,omitempty" since:"3"`
	// Task is set for a KindTask, whose number is Index.
	Task *TaskRun `json:"task,omitzero" since:"12"`
	// Hook is the hook that the process runs, and Deployment the deployment that it belongs to.
	Hook       Hook         `json:"hook,omitempty" since:"3"`
	Deployment DeploymentID `json:"deployment,omitempty" since:"3"`
	// Rehearsal is set if the process is part of the rehearsal of that deployment. Hook is "" then.
	Rehearsal *RehearsalRun `json:"rehearsal,omitempty" since:"12"`
	// Backup is the backup that is loaded into the process, a separate database, to verify it.
	Backup BackupID `json:"backup,omitempty" since:"4"`
	// Restore is the backup that is loaded into the process, a separate database, to fill a new generation of its volume.
	Restore BackupID `json:"restore,omitzero" since:"12"`
	// Env has variables for this process alone, as JSON, encrypted like Sealed. They override those of the release.
	Env []byte `json:"env,omitempty" since:"5"`
	// First is set if the process repeats one that its node could not start. It is the ID of the first attempt, for which
	// Sealed and Env were encrypted.
	First ProcessID `json:"first,omitzero" since:"14"`
}

// Hook is a point of a deployment at which a service may run a command once.
type Hook string

// The hooks.
const (
	// HookBefore runs when the resources are ready, and before any process of the release starts.
	HookBefore Hook = "before-promote"
	// HookAfter runs when the release is active, and the copies of other releases have ended.
	HookAfter Hook = "after-promote"
)

// ProcessStatus is what an agent reports about a process. Each report replaces the whole status.
type ProcessStatus struct {
	State  State       `json:"state"`
	Health HealthState `json:"health,omitempty"`
	// Addr is the address of the process inside the rack, without a port.
	Addr string `json:"addr,omitempty"`
	// ExitCode is meaningful in StateExited: 0–255, 128+n for signal n.
	ExitCode int `json:"exit_code,omitempty"`
	// Signalled means that a task got the stop signal, so that its exit code says nothing about its work.
	Signalled bool `json:"signalled,omitzero" since:"12"`
	// NoVolume means that it did not start for ReasonVolumeMissing. Kills counts how often the kernel has killed a part of
	// it for lack of memory, while it ran on.
	NoVolume bool   `json:"no_volume,omitzero" since:"13"`
	Kills    uint16 `json:"kills,omitzero" since:"13"`
	// NodeFault means that it ended, or did not start, because of its node: a failed engine or disk, or an expired
	// lease. The servers record it as lost, so it costs its release or its task no attempt.
	NodeFault bool `json:"node_fault,omitzero" since:"14"`
	// Restarts counts how often the node has restarted it in place, while no server answered.
	Restarts uint8 `json:"restarts,omitzero" since:"14"`
	// StopCause says why it was stopped. The servers set it when they stop a process, and its node when that does.
	StopCause StopCause `json:"stop_cause,omitzero" since:"15"`
	// OOM means that the kernel killed the process because of its memory limit. PeakMemory is the most memory it used.
	OOM        bool  `json:"oom,omitempty"`
	PeakMemory Bytes `json:"peak_memory,omitempty"`
	// Message is one sentence for users: why the process failed, or which probe fails and how.
	Message string `json:"message,omitempty"`
	// Probe is the last failing probe, nil when none fails.
	Probe *ProbeResult `json:"probe,omitempty"`
	// Sockets are the addresses it listens on ("tcp 0.0.0.0:8080"), reported while it is
	// unhealthy or when it failed.
	Sockets Texts `json:"sockets,omitzero"`
	// Lines are the last lines it wrote, reported when it ended or is unhealthy.
	Lines Texts `json:"lines,omitzero"`
	// Started is when the main process started, Healthy when it first passed its check,
	// Finished when it ended.
	Started  time.Time `json:"started,omitzero"`
	Healthy  time.Time `json:"healthy,omitzero"`
	Finished time.Time `json:"finished,omitzero"`
	// Images is set by a build process that succeeded.
	Images map[ServiceName]Image `json:"images,omitempty"`
}

// Texts is a list of strings that is usually empty and then takes only the space of a pointer: a rack keeps a million
// statuses with two lists each.
type Texts struct{ list *[]string }

// TextsOf returns the strings as Texts. The caller must not change the slice afterwards.
func TextsOf(list []string) Texts {
	if len(list) == 0 {
		return Texts{}
	}
	return Texts{&list}
}

// All returns the strings; they must not be modified.
func (t Texts) All() []string {
	if t.list == nil {
		return nil
	}
	return *t.list
}

// IsZero reports whether the list is empty.
func (t Texts) IsZero() bool { return t.list == nil }

// MarshalJSON writes an array.
func (t Texts) MarshalJSON() ([]byte, error) { return json.Marshal(t.All()) }

// UnmarshalJSON accepts an array.
func (t *Texts) UnmarshalJSON(b []byte) error {
	var list []string
	err := json.Unmarshal(b, &list)
	*t = TextsOf(list)
	return err
}

// ProbeResult is the outcome of one probe.
type ProbeResult struct {
	Kind   string        `json:"kind"`   // health, liveness, startup
	Target string        `json:"target"` // "GET http://10.88.0.4:3000/check"
	Status int           `json:"status,omitempty"`
	Error  string        `json:"error,omitempty"`
	Took   time.Duration `json:"took"`
	At     time.Time     `json:"at"`
	// Failures counts consecutive failures.
	Failures int `json:"failures"`
}
