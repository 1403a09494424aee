package agent

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"slipway/api"
)

// Action is the next step for a process.
type Action int

// The actions.
const (
	// ActNone waits for a change or for the wake-up time.
	ActNone Action = iota
	// ActPull fetches and unpacks the image.
	ActPull
	// ActCreate creates the network, the volumes and the container.
	ActCreate
	// ActStart starts the main process.
	ActStart
	// ActBuild runs an image build, instead of pull, create and start.
	ActBuild
	// ActTerm asks the main process to end.
	ActTerm
	// ActKill kills the main process.
	ActKill
	// ActClean removes the container, the network and everything else that the process held.
	ActClean
	// ActForget deletes the record: the servers know how the process ended, and nothing is left on the node.
	ActForget
	// ActPrepare runs the init container until it exits; it comes before ActCreate.
	ActPrepare
	// ActPostStart runs the postStart command.
	ActPostStart
	// ActRestart removes the container of a copy that restarts in place, and nothing else. Restarted gives the result.
	ActRestart
	// ActPark leaves a stopped copy in the store, for the agent that runs after the reboot.
	ActPark
)

var actionNames = [...]string{"none", "pull", "create", "start", "build", "term", "kill", "clean",
	"forget", "prepare", "post-start", "restart", "park"}

// String returns the action's name.
func (a Action) String() string { return actionNames[a] }

// Local is the agent's state of one process: facts about the node, and the status to report. Supervisors record the
// facts, Next derives the status.
type Local struct {
	Status api.ProcessStatus `json:"status"`
	Seen   *api.Seen         `json:"seen,omitempty"`
	Pulls  []api.Pull        `json:"pulls,omitempty"`
	// Image: unpacked. Container: record, network and volumes exist. Task: the main process
	// was started.
	Image     bool `json:"image,omitempty"`
	Container bool `json:"container,omitempty"`
	Task      bool `json:"task,omitempty"`
	// Prepared: the init container succeeded. PostStart: the postStart command has finished.
	Prepared  bool `json:"prepared,omitempty"`
	PostStart bool `json:"post_start,omitempty"`
	// Exit is how the main process ended; nil before that.
	Exit *Exit `json:"exit,omitempty"`
	// StartAt is when the engine was asked to start the main process; zero once it has answered.
	StartAt time.Time `json:"-"`
	// TermAt and KillAt are when the signals were sent.
	TermAt time.Time `json:"term_at,omitzero"`
	KillAt time.Time `json:"kill_at,omitzero"`
	// Failures counts the failed attempts of the action Failed. Error is the last error, and Code its code. Fatal means
	// that a retry cannot help.
	Failures int       `json:"failures,omitempty"`
	Failed   Action    `json:"failed,omitempty"`
	FailedAt time.Time `json:"failed_at,omitzero"`
	Error    string    `json:"error,omitempty"`
	Code     api.Code  `json:"code,omitempty"`
	Fatal    bool      `json:"fatal,omitempty"`
	// StopReason is the reason why the process must end although the servers want it, such as a failed liveness check
	// or a time limit; "" for none.
	StopReason string        `json:"condemned,omitempty"`
	StopCause  api.StopCause `json:"stop_cause,omitzero"`
	// Clean: container and network are gone.
	Clean bool `json:"clean,omitempty"`
	// Unwanted: the newest assignment set no longer contains the process.
	Unwanted bool `json:"unwanted,omitempty"`
	// NoSecrets: the assignment comes from the store, without its secrets. Nothing is created from it until the servers
	// have sent it again.
	NoSecrets bool `json:"-"`
	// Lease is what the leader has granted.
	Lease Lease `json:"-"`
	// Unanswered is since when the node has been waiting for the leader; zero once the leader has answered.
	Unanswered time.Time `json:"-"`
	// Evicted means that the node has decided to end the process, and must not restart it.
	Evicted bool `json:"evicted,omitempty"`
	// Halting means that the machine shuts down while no leader answers.
	Halting bool `json:"-"`
	// Rebooted means that the container was gone when the agent started. Revived means that the copy has restarted since.
	Rebooted bool `json:"-"`
	Revived  bool `json:"revived,omitempty"`
	// Restarting means that the present container is not the first. RestartedAt is when the last one was removed, and
	// Streak counts the restarts that came soon after another.
	Restarting  bool      `json:"restarting,omitempty"`
	RestartedAt time.Time `json:"-"`
	Streak      int       `json:"-"`
}

// stopFor records that the process must end although the servers want it. The first reason counts.
func (l *Local) stopFor(cause api.StopCause, reason string) {
	if l.StopReason == "" && reason != "" {
		l.StopCause, l.StopReason = cause, reason
	}
}

// Exit describes how a main process ended.
type Exit struct {
	Code int       `json:"code"`
	At   time.Time `json:"at"`
	OOM  bool      `json:"oom,omitempty"`
	// NodeOOM: it was killed because the node ran out of memory. OOM is only for its own limit.
	NodeOOM bool `json:"node_oom,omitempty"`
	// Lost: the engine no longer knows the process, and the code is assumed.
	Lost bool `json:"lost,omitempty"`
	// PeakMemory is the most memory that the process used; 0 if unknown.
	PeakMemory api.Bytes `json:"peak_memory,omitempty"`
}

// retryDelay is the back-off before the second attempt; it doubles each time.
const (
	retryDelay = 500 * time.Millisecond
	// cleanDoublings limits the back-off of ActClean, which has no maximum number of attempts: to 32 s.
	cleanDoublings = 6
	// killAgain is the wait before SIGKILL is repeated if the process still runs.
	killAgain = 5 * time.Second
	// startMax is how long a stop waits for the engine to say whether it has started the process.
	startMax = 30 * time.Second
)

// tries returns the maximum number of attempts of an action that fails with code. An engine or a registry that does not
// answer gets 15 seconds, because systemd waits for 5 before it restarts containerd. So does what is still there from
// an attempt before that.
func tries(code api.Code) int {
	if code == api.CodeUnavailable || code == api.CodeConflict {
		return 6
	}
	return 3
}

// Next returns the next action for a process. It is a pure function: the same assignment and the same facts give the
// same action, whatever happened before. The returned Local differs from l only in its status. wake is when to call
// Next again if nothing changes; zero for never.
func Next(want *api.Assignment, l Local, now time.Time) (act Action, next Local, wake time.Time) {
	act, next, wake = decide(want, l, now)
	if now.Before(l.Lease.Until) && !next.Status.State.Ended() {
		wake = earlier(wake, l.Lease.Until)
	}
	return act, next, wake
}

func decide(want *api.Assignment, l Local, now time.Time) (Action, Local, time.Time) {
	switch {
	case l.Status.State.Ended():
		return afterEnd(l, now)
	case want.Kind == api.KindPurge && !l.Clean: // once it has ended, new data may use the directory
		return cleaning(l, now)
	case l.lapsed(now):
		return lapsing(want, l, now)
	case l.Halting:
		return parking(want, l, now)
	case !l.Unanswered.IsZero() && needsRestart(want, l, now):
		return restarting(want, l, now)
	case l.Exit != nil:
		return ActNone, exited(want, l), now
	case want.Desired >= api.DesiredStop || l.Unwanted || l.StopReason != "":
		return stopping(want, l, now)
	case l.outOfTries():
		return ActNone, failed(l, now), now
	}
	return starting(want, l, now)
}

// outOfTries reports whether an action has failed for the last time.
func (l *Local) outOfTries() bool { return l.Failures > 0 && (l.Fatal || l.Failures >= tries(l.Code)) }

// afterEnd returns the next cleanup action for a process that has ended.
func afterEnd(l Local, now time.Time) (Action, Local, time.Time) {
	switch {
	case !l.Clean:
		return cleaning(l, now)
	case l.Unwanted:
		return ActForget, l, time.Time{}
	}
	return ActNone, l, time.Time{}
}

// cleaning tries to remove what the process held, until nothing is left.
func cleaning(l Local, now time.Time) (Action, Local, time.Time) {
	if l.Failures > 0 && l.Failed == ActClean {
		if retry := l.FailedAt.Add(retryDelay << min(l.Failures-1, cleanDoublings)); now.Before(retry) {
			return ActNone, l, retry
		}
	}
	return ActClean, l, time.Time{}
}

// memoryKey names what sets the memory of a process in the manifest.
func memoryKey(want *api.Assignment) string {
	if want.Kind == api.KindTask {
		return "the memory of the job"
	}
	if want.Spec.Resource != "" {
		return "the option mem of the resource"
	}
	return "scale.memory"
}

// nodeRanOut explains a kill for which the limit of the process is not to blame.
const nodeRanOut = "its node ran out of memory (slipway status shows what uses it)"

// exited turns the end of the main process into a status.
func exited(want *api.Assignment, l Local) Local {
	s := &l.Status
	s.State, s.ExitCode, s.OOM, s.Finished = api.StateExited, l.Exit.Code, l.Exit.OOM, l.Exit.At
	s.Signalled = want.Kind == api.KindTask && !l.TermAt.IsZero()
	if s.Health == api.HealthHealthy {
		s.Health = api.HealthUnknown
	}
	switch {
	case l.Exit.NodeOOM && l.TermAt.IsZero():
		s.State = api.StateFailed // so a task is interrupted, and keeps its try
		s.StopCause, s.Message = api.StopMemory, "killed because "+nodeRanOut
	case l.Exit.OOM:
		s.Message = fmt.Sprintf("killed for memory: the limit is %s, it used up to %s; raise %s",
			memoryLimit(want), s.PeakMemory, memoryKey(want))
	case l.StopReason != "":
		s.StopCause, s.Message = l.StopCause, l.StopReason
	case l.Exit.Lost:
		s.State, s.Message = api.StateFailed, "the container disappeared from the engine; its exit code is unknown"
	case !l.KillAt.IsZero() && want.Desired == api.DesiredKill:
		s.Message = "killed on request"
	case !l.KillAt.IsZero():
		s.Message = fmt.Sprintf("ignored %s for %s and was killed", cmp.Or(want.Spec.StopSignal, "SIGTERM"), want.Spec.Grace)
	case !l.TermAt.IsZero():
		s.Message = "stopped"
	case l.Exit.Code == 0:
		s.Message = "exited"
	case l.Exit.Code > 128 && l.Exit.Code < 160:
		s.Message = fmt.Sprintf("ended by signal %d", l.Exit.Code-128)
	default:
		s.Message = fmt.Sprintf("exited with code %d", l.Exit.Code)
	}
	return l
}

// memoryLimit returns the limit that the kernel enforces.
func memoryLimit(a *api.Assignment) api.Bytes {
	if a.Spec.Scale.MemoryLimit > 0 {
		return a.Spec.Scale.MemoryLimit
	}
	return a.Ask.Memory
}

// stopping takes a process to its end: stop signal, grace period, SIGKILL.
func stopping(want *api.Assignment, l Local, now time.Time) (Action, Local, time.Time) {
	if !l.Task {
		if giveUp := l.StartAt.Add(startMax); now.Before(giveUp) {
			return ActStart, l, giveUp // it may run already, and write to its volumes
		}
		l.Status.State, l.Status.Finished = api.StateFailed, now
		l.Status.Message = "stopped before it started"
		if l.StopReason != "" {
			l.Status.StopCause, l.Status.Message = l.StopCause, l.StopReason
		}
		return ActNone, l, now
	}
	l.Status.State = api.StateStopping
	return signalling(want, l, now)
}

// signalling sends the stop signal, and SIGKILL after the grace period.
func signalling(want *api.Assignment, l Local, now time.Time) (Action, Local, time.Time) {
	kill := killTime(want, l)
	switch {
	case l.TermAt.IsZero():
		return ActTerm, l, time.Time{}
	case l.KillAt.IsZero() && now.Before(kill):
		return ActNone, l, kill
	case l.KillAt.IsZero() || !now.Before(l.KillAt.Add(killAgain)):
		return ActKill, l, time.Time{}
	}
	return ActNone, l, l.KillAt.Add(killAgain)
}

// failed sets the status of a process that could not be started.
func failed(l Local, now time.Time) Local {
	l.Status.State, l.Status.Finished, l.Status.Message = api.StateFailed, now, l.Error
	return l
}

// starting takes a process to running, one action at a time.
func starting(want *api.Assignment, l Local, now time.Time) (Action, Local, time.Time) {
	if l.Failures > 0 {
		if retry := l.FailedAt.Add(retryDelay << (l.Failures - 1)); now.Before(retry) {
			return ActNone, l, retry
		}
	}
	switch {
	case want.Kind == api.KindBuild && l.NoSecrets:
		return ActNone, l, time.Time{}
	case want.Kind == api.KindBuild && !l.Task:
		l.Status.State = api.StateRunning
		return ActBuild, l, time.Time{}
	case want.Kind == api.KindBuild:
		l.Status.State = api.StateRunning
		return ActNone, l, limit(want, l)
	case !l.Image:
		l.Status.State = max(l.Status.State, api.StatePulling) // a restarted agent pulls again
		return ActPull, l, time.Time{}
	case !l.Container && l.NoSecrets, !l.Task && l.Lease.Awaited:
		return ActNone, l, time.Time{}
	case !l.Container && !l.Prepared && want.Spec.InitContainer != nil:
		return ActPrepare, asStarting(l, "its init container runs"), time.Time{}
	case !l.Container:
		return ActCreate, asStarting(l, ""), time.Time{}
	case !l.Task:
		return ActStart, asStarting(l, l.Status.Message), time.Time{}
	case needsPostStart(want, l) && l.NoSecrets:
		return ActNone, l, time.Time{}
	case needsPostStart(want, l):
		return ActPostStart, l, time.Time{}
	}
	l.Status.State = api.StateRunning
	if l.Status.Health == "" {
		l.Status.Health = api.HealthUnknown
	}
	return ActNone, l, limit(want, l)
}

// asStarting sets the status of a process that starts. A copy that restarts in place keeps its status.
func asStarting(l Local, message string) Local {
	if !l.Restarting {
		l.Status.State, l.Status.Message = api.StateStarting, message
	}
	return l
}

// needsPostStart reports whether the postStart command must still run before the process counts as running.
func needsPostStart(want *api.Assignment, l Local) bool {
	starts := l.Status.State < api.StateRunning || l.Restarting
	return !l.PostStart && starts && slices.Contains(want.Spec.Moments, api.MomentPostStart)
}

// limit returns when a run reaches its time limit; zero if it has none.
func limit(want *api.Assignment, l Local) time.Time {
	if want.Run == nil || want.Run.Timeout <= 0 || l.Status.Started.IsZero() {
		return time.Time{}
	}
	return l.Status.Started.Add(want.Run.Timeout)
}

// report returns what the servers are told.
func (l *Local) report() api.ProcessReport {
	return api.ProcessReport{ProcessStatus: l.Status, Seen: l.Seen, Pulls: l.Pulls}
}
