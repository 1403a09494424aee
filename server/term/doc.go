// Package term has what all loops of the leader share. A term is one period as the leader, and ends with its context.
//
// A loop keeps nothing that the next leader needs. It reads the state, does something slow, and records the result with
// Try or Do. If it has such work for each app, backup or database, Each runs that: it starts the work when the state
// asks for it, cancels it when the state no longer does, and tries again after a Backoff. Work that costs much takes
// one of some Turns, and holds none while it waits.
package term
