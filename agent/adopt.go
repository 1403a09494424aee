package agent

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"slipway/api"
	"slipway/runtime"
)

// adopt continues from the state that the previous agent stored, and asks the engine what has happened since.
func (a *Agent) adopt(ctx context.Context) error {
	records, err := a.store.processes()
	if err != nil {
		return err
	}
	list, err := a.cfg.Runtime.List(ctx)
	if err != nil {
		return fmt.Errorf("list containers: %w", err)
	}
	there := map[api.ProcessID]runtime.Container{}
	for _, c := range list {
		there[c.ID] = c
		if _, known := records[c.ID]; !known {
			a.log.Warn("unknown container removed", "process", c.ID)
			if err := a.engine.Remove(ctx, &api.Assignment{Process: c.ID}); err != nil {
				return fmt.Errorf("remove unknown container: %w", err)
			}
		}
	}
	known := map[api.ProcessID]bool{}
	for _, id := range slices.Sorted(maps.Keys(records)) {
		known[id] = true
		a.adoptOne(ctx, records[id], there)
	}
	a.forgetLeases(known)
	if a.cfg.Collect != nil {
		a.cfg.Collect(ctx, known)
	}
	return nil
}

// adoptOne starts the supervisor of a stored process from its current state.
func (a *Agent) adoptOne(ctx context.Context, r record, there map[api.ProcessID]runtime.Container) {
	l := adopted(r, there, a.now())
	if len(r.Sealed) > 0 {
		if err := a.store.secrets.unseal(&r); err != nil {
			a.log.Warn("process cannot restart until a server answers", "process", r.Assignment.Process, "err", err)
		} else {
			l.NoSecrets = false
		}
	}
	if l.Revived {
		a.noteRevived(r.Assignment.Process)
	}
	if !l.Clean {
		a.engine.Adopt(&r.Assignment)
	}
	if l.Status.State.Ended() {
		a.report(r.Assignment.Process, l.report())
	} else {
		a.log.Info("process adopted", "process", r.Assignment.Process, "state", l.Status.State.String())
	}
	a.spawn(ctx, r.Assignment, l)
}

// adopted returns the state of a stored process, updated from the engine's containers.
func adopted(r record, there map[api.ProcessID]runtime.Container, now time.Time) Local {
	l := r.Local
	l.NoSecrets = true
	c, exists := there[r.Assignment.Process]
	if l.Status.State == api.StateRunning && (!exists || c.State == runtime.ContainerLost) {
		l.Rebooted, l.Revived = true, false
	}
	// The previous agent ended in the middle of a restart. Whether that may go on is decided anew.
	interrupted := l.Status.State == api.StateRunning && (l.Rebooted && !l.Task || c.State == runtime.ContainerCreated)
	switch {
	case l.Status.State.Ended():
	case r.Assignment.Kind == api.KindBuild: // it ended with the previous agent, and begins again
		l.Failures, l.Failed, l.FailedAt, l.Error = l.Failures+1, ActBuild, now, "the agent of its node ended while it ran"
	case l.Exit != nil: // saved before EndOutput, after which the engine may not know it
	case !exists && l.Task, interrupted:
		l.Exit = &Exit{Code: runtime.ExitLost, At: now, Lost: true}
	case !exists, !l.Container && !l.Task:
		// The previous agent was killed while it created the container, or before it saved the address. The process
		// was not started: that happens only after the save.
		l.Container, l.Image = false, false
	case c.State == runtime.ContainerCreated:
		l.Container = true
	case c.State == runtime.ContainerRunning:
		l.Container, l.Task = true, true
		if l.Status.Started.IsZero() {
			l.Status.Started = now
		}
	default:
		if c.ExitedAt.IsZero() {
			c.ExitedAt = now
		}
		l.Container, l.Task = true, true
		l.Exit = &Exit{Code: c.ExitCode, At: c.ExitedAt, OOM: c.OOM, NodeOOM: c.NodeOOM,
			Lost: c.State == runtime.ContainerLost}
		l.Status.PeakMemory = max(l.Status.PeakMemory, c.PeakMemory)
	}
	return l
}
