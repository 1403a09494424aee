package agent

import (
	"time"

	"slipway/api"
	"slipway/internal/lease"
)

// Lease is the leader's permission for a process to run. The zero value neither stops nor delays a process.
type Lease struct {
	// Awaited means that the process is exclusive, and must not start before the leader has granted something.
	Awaited bool
	// Exempt means that no other node could take over, so the process may run for any time.
	Exempt bool
	// Until is when the lease expires; zero if there is none.
	Until time.Time
}

// leaseExpired is the message of a process that was stopped for its lease.
const leaseExpired = "stopped so that it never runs twice: its node could not renew its lease for a minute; " +
	"to prefer availability, set lease: false"

// covers reports whether it is certain that no successor runs elsewhere.
func (l Lease) covers(now time.Time) bool { return l.Exempt || now.Before(l.Until) }

// lapsed reports whether the lease of a process has expired before the process ended.
func (l *Local) lapsed(now time.Time) bool {
	if l.Exit != nil {
		now = l.Exit.At
	}
	return !l.Lease.Until.IsZero() && !now.Before(l.Lease.Until)
}

// lapsing takes a process whose lease has expired to its end.
func lapsing(want *api.Assignment, l Local, now time.Time) (act Action, next Local, wake time.Time) {
	if l.Exit != nil {
		next, wake = exited(want, l), now
		next.Status.Signalled = want.Kind == api.KindTask // by the guard, if not by the agent
	} else {
		act, next, wake = stopping(want, l, now)
	}
	next.Status.StopCause, next.Status.Message = api.StopLease, leaseExpired
	next.Status.NodeFault = next.Status.State.Ended()
	return act, next, wake
}

// killTime returns when a process that has got its stop signal is killed.
func killTime(want *api.Assignment, l Local) time.Time {
	if want.Desired == api.DesiredKill {
		return l.TermAt
	}
	at := l.TermAt.Add(want.Spec.Grace)
	if l.Lease.Until.IsZero() {
		return at
	}
	return earlier(at, l.Lease.Until.Add(lease.Grace))
}

// earlier returns the earlier of two times. A zero a means never.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || b.Before(a) {
		return b
	}
	return a
}
