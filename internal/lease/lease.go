// Package lease has the times on which servers and nodes agree so that a singleton, or a timer with concurrency
// "forbid", never runs twice.
//
// A node asks the leader to renew its lease, and counts from the moment at which it sent the request. The leader renews
// only while the node is ready. So once the node is recorded as unreachable, its leased processes end within Duration
// plus Grace. Only elapsed time matters, so the clocks of the machines need not agree.
//
// Before the only server stops on purpose, it grants extended leases. Until those have certainly expired, no leader
// replaces a leased process on a silent node.
package lease

import "time"

const (
	// RenewEvery is the interval between renewals.
	RenewEvery = 5 * time.Second
	// Duration is how long a renewal is valid. It outlasts a network cut of 30 seconds followed by an election.
	Duration = time.Minute
	// Grace is the longest time between the stop signal and SIGKILL after a lease has expired.
	Grace = 10 * time.Second
	// Wait is how long a node must have been unreachable before a successor may start. The margin covers a deposed
	// leader that renews a little longer, and a busy node that is slow to kill.
	Wait = Duration + Grace + 10*time.Second

	// Extended is how long a renewal is valid if the only server is about to stop. It outlasts a slow reboot.
	Extended = 10 * time.Minute
	// ExtendFor is how long that server keeps serving, so that every node renews once.
	ExtendFor = RenewEvery + 2*time.Second
	// ExtendedWait is Wait for extended leases. It counts from the extension, or from a later election.
	ExtendedWait = ExtendFor + Extended + Wait - Duration
)
