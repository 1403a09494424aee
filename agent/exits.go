package agent

import (
	"context"
	"time"

	"slipway/api"
	"slipway/runtime"
)

// follow passes container exits to their supervisors.
func (a *Agent) follow(ctx context.Context, events <-chan runtime.Event) {
	for e := range events {
		if e.NodeOOM {
			keepNewest(a.ranOut, struct{}{})
		}
		switch e.Kind {
		case runtime.EventExit:
			a.exited(e.ID, Exit{Code: e.ExitCode, At: e.At, OOM: e.OOM, NodeOOM: e.NodeOOM, PeakMemory: e.PeakMemory})
		case runtime.EventOOM:
			a.partKilled(e.ID, partKill{at: e.At, nodeOOM: e.NodeOOM})
		case runtime.EventGap:
			a.findMissedExits(ctx)
		}
	}
}

// partKill is an OOM kill in a container that may run on.
type partKill struct {
	at      time.Time
	nodeOOM bool // as in Exit
}

// partKilled tells the supervisor of a process that the kernel has killed something in it. If that was the main
// process, its exit comes first, and says it all.
func (a *Agent) partKilled(id api.ProcessID, kill partKill) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if s := a.supervisors[id]; s != nil {
		time.AfterFunc(exitFollows, func() {
			select {
			case s.kills <- kill:
			default: // it has not taken the one before
			}
		})
	}
}

// exitFollows is how soon the engine reports the exit of a main process that was killed.
const exitFollows = time.Second

func (a *Agent) exited(id api.ProcessID, e Exit) {
	a.mu.Lock()
	s := a.supervisors[id]
	a.mu.Unlock()
	if s != nil {
		select {
		case s.exits <- e:
		default: // it already has the exit
		}
	}
}

// findMissedExits lists the containers to find missed exits.
func (a *Agent) findMissedExits(ctx context.Context) {
	list, err := a.cfg.Runtime.List(ctx)
	for tries := 0; err != nil; tries++ {
		if tries == 0 {
			a.log.Warn("containers not listed", "err", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(listRetry):
		}
		list, err = a.cfg.Runtime.List(ctx)
	}
	for _, c := range list {
		if c.State == runtime.ContainerExited || c.State == runtime.ContainerLost {
			at := c.ExitedAt
			if at.IsZero() {
				at = a.now()
			}
			a.exited(c.ID, Exit{Code: c.ExitCode, At: at, OOM: c.OOM, Lost: c.State == runtime.ContainerLost,
				NodeOOM: c.NodeOOM, PeakMemory: c.PeakMemory})
		}
	}
}

// pollExits looks for exits while the engine cannot report them, until ctx ends.
func (a *Agent) pollExits(ctx context.Context) {
	for ctx.Err() == nil {
		for id := range a.known() {
			if e, ended := a.cfg.Runtime.Exited(ctx, id); ended {
				a.exited(id, Exit{Code: e.ExitCode, At: e.At, OOM: e.OOM, NodeOOM: e.NodeOOM, PeakMemory: e.PeakMemory})
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(probeSoon):
		}
	}
}
