package troubles

import (
	"fmt"

	"slipway/api"
)

// CauseOfEnd describes how a process ended.
func CauseOfEnd(p *api.Process) string {
	o := &p.Observed
	text := "was lost with its node"
	switch {
	case o.State == api.StateExited && o.OOM:
		text = fmt.Sprintf("was killed by the kernel: it used more memory than its limit of %s", p.Ask.Memory)
	case o.State == api.StateExited && p.Desired != api.DesiredRun:
		text = fmt.Sprintf("stopped with exit code %d", o.ExitCode)
	case o.State == api.StateExited:
		text = fmt.Sprintf("exited by itself with code %d", o.ExitCode)
	case o.NodeFault:
		text = "stopped because of a fault on its node"
	case o.State == api.StateFailed:
		text = "failed"
	}
	if o.Message == "stopped" || o.Message == fmt.Sprintf("exited with code %d", o.ExitCode) {
		return text // which says the same
	}
	return text + AfterColon(o.Message)
}

// StopCause returns the cause of a process's stop in parentheses, or "" if it has none.
func StopCause(p *api.Process) string {
	if p.Observed.StopCause == api.NotStopped {
		return ""
	}
	return " (cause: " + p.Observed.StopCause.String() + ")"
}

// CauseOfProbe describes the result of a probe.
func CauseOfProbe(r *api.ProbeResult) string {
	found := r.Error
	if found == "" {
		found = fmt.Sprintf("returned status %d", r.Status)
	}
	return fmt.Sprintf("%s check %s: %s (%s in a row)", r.Kind, r.Target, found, counted(r.Failures, "time"))
}

// CauseOfFailure returns the evidence of a failed process, or nil if it did not fail.
func CauseOfFailure(p *api.Process) *api.Failure {
	o := &p.Observed
	bad := o.Probe != nil || o.OOM || o.State == api.StateFailed || o.State == api.StateLost ||
		o.State == api.StateExited && o.ExitCode != 0 && p.Desired == api.DesiredRun
	if !bad {
		return nil
	}
	reason := CauseOfEnd(p)
	if p.Live() && o.Probe != nil {
		reason = CauseOfProbe(o.Probe)
	}
	return &api.Failure{
		Service: p.Service, Process: p.ID, Reason: reason, State: o.State, ExitCode: o.ExitCode, OOM: o.OOM,
		Probe: o.Probe, Sockets: o.Sockets.All(), Lines: o.Lines.All(),
	}
}

// AfterColon returns text with a colon in front, or "" if it is empty.
func AfterColon(text string) string {
	if text == "" {
		return ""
	}
	return ": " + text
}

// CauseOfCreation says what a process was created for.
func CauseOfCreation(p *api.Process) string {
	switch p.Kind {
	case api.KindService:
		return fmt.Sprintf(" as copy %d of %s", p.Slot, p.Service)
	case api.KindBuild:
		return " to run a build"
	}
	return fmt.Sprintf(" to run a command with the image of %s", p.Service)
}
