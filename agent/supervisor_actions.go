package agent

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"slipway/agent/containers"
	"slipway/api"
	"slipway/runtime"
)

// This file executes the actions that Next chooses, and records what happens to the process.

// do executes one action.
func (s *supervisor) do(ctx context.Context, act Action, a *api.Assignment, l Local) actionResult {
	r := actionResult{act: act}
	if s.recordAction != nil {
		began := s.now()
		defer func() { s.recordAction(act, s.now().Sub(began), r.err) }()
	}
	switch act {
	case ActPull:
		r.err = s.engine.Pull(ctx, a)
	case ActCreate:
		r.addr, r.err = s.engine.Create(ctx, a)
		r.conflicts, r.refused = s.engine.Conflicts(a), s.strays.refused(a)
	case ActPrepare:
		var end runtime.Container
		end, r.why, r.err = s.engine.Prepare(ctx, a)
		r.exit = Exit{Code: end.ExitCode, At: s.now(), OOM: end.OOM, NodeOOM: end.NodeOOM, PeakMemory: end.PeakMemory}
	case ActStart:
		r.err = s.engine.Start(ctx, s.id)
	case ActPostStart:
		r.why = s.engine.RunLifecycle(ctx, a, api.MomentPostStart)
		r.err = ctx.Err()
	case ActBuild:
		r.images, r.err = s.build.Build(ctx, a, func(pulls []api.Pull) { r.pulls = pulls })
	case ActRestart:
		r = s.discard(ctx, a, l)
	case ActTerm:
		if l.lapsed(s.now()) {
			return s.termLapsed(ctx, a)
		}
		if why := s.engine.RunLifecycle(ctx, a, api.MomentPreStop); why != "" {
			s.observe.Note(s.id, why)
		}
		r.err = s.term(ctx, a)
	case ActKill:
		r.err = s.engine.Signal(ctx, s.id, syscall.SIGKILL)
	case ActClean:
		r.err = s.engine.Remove(ctx, a)
	}
	return r
}

// term asks the process to end. While the engine does not answer, it tries again for as long as the process may take.
func (s *supervisor) term(ctx context.Context, a *api.Assignment) error {
	for end := s.now().Add(a.Spec.Grace); ; {
		err := s.engine.Signal(ctx, s.id, s.engine.StopSignal(ctx, a))
		if api.CodeOf(err) != api.CodeUnavailable || !s.now().Add(retryDelay).Before(end) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(retryDelay):
		}
	}
}

// recordResult updates the state of the process with the result of an action.
func (s *supervisor) recordResult(a *api.Assignment, l Local, r actionResult) Local {
	now := s.now()
	switch r.act {
	case ActStart:
		l.StartAt = time.Time{}
	case ActBuild:
		return s.recordBuild(l, r, now)
	case ActTerm, ActKill:
		if r.err != nil {
			s.log.Warn("signal not delivered", "process", s.id, "err", r.err)
		}
		return l
	}
	if r.err != nil {
		if errors.Is(r.err, context.Canceled) {
			return l
		}
		code := api.CodeOf(r.err)
		l.Failures, l.Failed, l.FailedAt, l.Error, l.Code = l.Failures+1, r.act, now, r.err.Error(), code
		l.Status.NoVolume = api.ReasonOf(r.err) == api.ReasonVolumeMissing
		l.Fatal = code == api.CodeInvalid || code == api.CodeNotFound || code == api.CodeDenied
		if r.act == ActStart && code == api.CodeUnavailable && a.Kind == api.KindService {
			l.Container = false // nobody knows whether it runs; a copy gets a new one
		}
		s.log.Warn("action failed", "process", s.id, "action", r.act.String(), "err", r.err)
		return l
	}
	l.Failures, l.Error, l.Code = 0, "", ""
	if !l.Status.State.Ended() { // the report of why it has ended may not have been sent yet
		l.Status.NoVolume = false
	}
	switch r.act {
	case ActPull:
		l.Image = true
	case ActCreate:
		l.Container, l.Status.Addr = true, r.addr
		l.Seen = seenWith(l.Seen, func(seen *api.Seen) { seen.Conflicts, seen.Refused = r.conflicts, r.refused })
	case ActPrepare:
		return recordInit(l, r)
	case ActStart:
		l.Task, l.Status.Started = true, now
	case ActPostStart:
		l.PostStart, l.Status.Started = true, now // health checks count from here
		l.stopFor(api.StopStartup, r.why)
	case ActClean:
		l.Clean = true
	}
	return l
}

// recordBuild records the end of a build.
func (s *supervisor) recordBuild(l Local, r actionResult, now time.Time) Local {
	l.Task, l.Clean = true, true
	l.Exit = &Exit{At: now}
	if l.Status.Started.IsZero() {
		l.Status.Started = now
	}
	l.Status.Images, l.Pulls = r.images, r.pulls
	if r.err != nil {
		l.Exit.Code = 1
		l.StopReason = r.err.Error()
	}
	return l
}

// recordExit records the exit of the main process. While there is no whole container, it is that of one that an engine
// left when it crashed; the next attempt replaces it.
func (s *supervisor) recordExit(l Local, e Exit) Local {
	if l.Exit != nil || !l.Container {
		return l
	}
	l.Exit, l.Task = &e, true
	l.Status.PeakMemory = max(l.Status.PeakMemory, e.PeakMemory)
	return l
}

// recordHealth records a result of the probes.
func (f *loopState) recordHealth(ctx context.Context, found HealthStatus) {
	l := &f.local
	if l.Exit != nil || !l.Task {
		return
	}
	f.turn, found = f.turn.withHealth(f.want, *l, found, f.now())
	if l.Status.Health != found.Health {
		f.note("health: " + string(found.Health))
	}
	l.Status.Health, l.Status.Probe = found.Health, found.Probe
	l.Seen = seenWith(l.Seen, func(seen *api.Seen) {
		seen.NotHTTP, seen.Web, seen.Crowd = found.Ports.NotHTTP, found.Ports.Web, found.Crowd
		seen.Full = found.Full
	})
	if found.Health == api.HealthHealthy && l.Status.Healthy.IsZero() {
		l.Status.Healthy = f.now()
	}
	l.stopFor(found.stopCause(), found.StopReason)
	l.Status.Message = l.Status.Killed()
	if p := found.Probe; p != nil && found.Health != api.HealthHealthy {
		l.Status.Message = strings.TrimPrefix(l.Status.Message+"; "+p.Kind+" check fails: "+p.Target+": "+p.Error, "; ")
		f.gather(ctx)
	} else {
		l.Status.Sockets, l.Status.Lines = api.Texts{}, api.Texts{}
	}
}

// stopCause returns the cause that goes with the StopReason.
func (h HealthStatus) stopCause() api.StopCause {
	switch {
	case h.Probe == nil: // nobody has attached to a one-off
		return api.StopTimeLimit
	case h.Probe.Kind == api.ProbeLiveness:
		return api.StopLiveness
	}
	return api.StopStartup
}

// recordInit records the exit of the init container. If it failed, its exit becomes that of the process.
func recordInit(l Local, r actionResult) Local {
	if r.why == "" {
		l.Prepared = true
		return l
	}
	l.Exit, l.StopCause, l.StopReason = &r.exit, api.StopStartup, r.why
	l.Status.PeakMemory = max(l.Status.PeakMemory, r.exit.PeakMemory)
	return l
}

// exitedContainer returns the process whose last log lines explain an exit: the init container, if the main process
// never started.
func exitedContainer(a *api.Assignment, l Local) *api.Assignment {
	if a.Spec.InitContainer == nil || l.Prepared || l.Exit == nil {
		return a
	}
	as := *a
	as.Process = containers.InitOf(a.Process)
	return &as
}

// recordKill notes that the kernel has killed a part of a process that runs on. It says so until the process ends.
func (f *loopState) recordKill(kill partKill) {
	a, l := f.want, &f.local
	if l.Exit != nil || l.Status.State != api.StateRunning {
		return
	}
	advice := "raise " + memoryKey(a)
	if kill.nodeOOM {
		advice = nodeRanOut
	}
	killed := fmt.Sprintf("%s, last at %s UTC: %s", api.PartKilled, kill.at.UTC().Format(time.DateTime), advice)
	health := strings.TrimPrefix(strings.TrimPrefix(l.Status.Message, l.Status.Killed()), "; ")
	l.Status.Message = strings.TrimSuffix(killed+"; "+health, "; ")
	l.Status.Kills = max(1, l.Status.Kills+1) // it may overflow
	f.note(killed)
}
