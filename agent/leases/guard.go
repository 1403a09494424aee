package leases

import (
	"context"
	"log/slog"
	"syscall"
	"time"

	"slipway/api"
	"slipway/internal/lease"
)

const (
	// lookEvery is how often the guard reads the leases. It polls because timers stand still on a suspended machine.
	lookEvery = 500 * time.Millisecond
	// idleMax is how long the guard runs on with nothing to guard.
	idleMax = time.Minute
	// neglected is the time that is left of a lease when the agent has missed a renewal.
	neglected = lease.Duration - 2*lease.RenewEvery
)

// Guard enforces leases from a process of its own, so it works while the agent or the engine is dead or hung.
type Guard struct {
	Book *Book
	// Signal signals a container without the engine. It returns CodeNotFound if nothing runs there.
	Signal func(api.ProcessID, syscall.Signal) error
	Log    *slog.Logger
}

// Enforce stops each process whose lease has expired: first with its stop signal, and after lease.Grace with SIGKILL.
// It returns when ctx ends, or when there has been nothing to guard for a while.
func (g *Guard) Enforce(ctx context.Context) {
	signalled := map[api.ProcessID]bool{}
	for needed := time.Now(); time.Since(needed) < idleMax && sleep(ctx, lookEvery); {
		for id, left := range g.Book.Left() {
			busy := true
			switch {
			case left <= lookEvery-lease.Grace: // the next look would be too late
				delete(signalled, id)
				busy = g.send(id, syscall.SIGKILL)
			case left <= 0 && !signalled[id]:
				signalled[id] = g.send(id, g.Book.stopSignal(id))
				if !signalled[id] {
					delete(signalled, id)
				}
			}
			if busy {
				needed = time.Now()
			}
		}
	}
}

// send signals a process, and reports whether it may still have been running.
func (g *Guard) send(id api.ProcessID, sig syscall.Signal) bool {
	err := g.Signal(id, sig)
	if api.CodeOf(err) == api.CodeNotFound {
		return false
	}
	g.Log.Warn("lease expired", "process", id, "signal", sig.String(), "err", err)
	return true
}

// Cover renews the leases that the agent neglects, until ctx ends: the agent is restarting, or was replaced by a
// version without leases. The leader agrees only while it counts the node as ready.
func (g *Guard) Cover(ctx context.Context, renew func(context.Context, []api.ProcessID) error) {
	for sleep(ctx, lease.RenewEvery/2) {
		var ids []api.ProcessID
		for id, left := range g.Book.Left() {
			if left > 0 && left < neglected {
				ids = append(ids, id)
			}
		}
		if len(ids) == 0 {
			continue
		}
		if err := renew(ctx, ids); err != nil {
			g.Log.Warn("leases not renewed", "err", err)
		}
	}
}

// sleep reports whether d has passed before ctx ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
