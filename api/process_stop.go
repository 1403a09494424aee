package api

import "slices"

// StopCause says why a process was stopped, by the servers or by its node. The manual describes each cause, and what
// it waits for, in docs/reference/stops.md.
type StopCause uint8

// The causes of a stop. They are stored by name, so their numbers may change.
const (
	// NotStopped is a process that runs, that ended by itself, or that a version before 0.6 stopped.
	NotStopped StopCause = iota

	StopDeployment  // a copy of another release replaces it
	StopRestart     // its service was restarted
	StopDrain       // its node is being drained
	StopLiveness    // it fails its liveness check
	StopRebalancing // its service is spread more evenly with a copy on another node
	StopReplaced    // it was moving to another node, and is no longer needed

	StopRequested // a person stopped it, or stopped or deleted its app
	StopScale     // its service needs fewer copies
	StopPlacement // its node no longer matches its service
	StopEviction  // something with a higher priority needs its room
	StopShutdown  // its machine shuts down, or a drain cannot wait any longer
	StopNodeFault // its node has a fault, or is gone
	StopData      // its data is being restored, moved or upgraded
	StopStandby   // the servers of its database change their roles or settings
	StopObsolete  // its work has been cancelled or superseded, or is complete

	StopStartup   // it did not start properly
	StopTimeLimit // it ran, or waited, for longer than it may
	StopLease     // its lease has expired
	StopMemory    // its node ran out of memory
	StopDisk      // it fills its node's disk
)

var stopCauseNames = [...]string{
	NotStopped: "", StopDeployment: "deployment", StopRestart: "restart", StopDrain: "drain", StopLiveness: "liveness",
	StopRebalancing: "rebalancing", StopReplaced: "replaced", StopRequested: "requested", StopScale: "scale",
	StopPlacement: "placement", StopEviction: "eviction", StopShutdown: "shutdown", StopNodeFault: "node-fault",
	StopData: "data", StopStandby: "standby", StopObsolete: "obsolete", StopStartup: "startup",
	StopTimeLimit: "time-limit", StopLease: "lease", StopMemory: "memory", StopDisk: "disk",
}

// StopCauses returns all causes, without NotStopped.
func StopCauses() (all []StopCause) {
	for c := NotStopped + 1; int(c) < len(stopCauseNames); c++ {
		all = append(all, c)
	}
	return all
}

// String returns the name of c, or "" if it has none.
func (c StopCause) String() string {
	if int(c) >= len(stopCauseNames) {
		return ""
	}
	return stopCauseNames[c]
}

// MarshalText returns the name of c.
func (c StopCause) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// UnmarshalText accepts the name of a cause. An unknown name gives NotStopped, so that a program can still read the
// processes of a later version.
func (c *StopCause) UnmarshalText(b []byte) error {
	*c = StopCause(max(0, slices.Index(stopCauseNames[:], string(b))))
	return nil
}
