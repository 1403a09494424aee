package api

import (
	"fmt"
	"slices"
)

// Displacement says whether a copy has given up its slot. A displaced copy keeps running while a successor starts on
// another node. It stops when the successor is ready, and gets its slot back if its node recovers first.
type Displacement uint8

// The displacements of a copy.
const (
	// NotDisplaced is a copy that holds its slot.
	NotDisplaced Displacement = iota
	// DisplacedMoving is a copy that still serves.
	DisplacedMoving
	// DisplacedStranded is a copy whose node is down, so nobody knows whether it still runs.
	DisplacedStranded
)

var displacementNames = [...]string{"", "moving", "stranded"}

// String returns the name of d.
func (d Displacement) String() string {
	if int(d) >= len(displacementNames) {
		return fmt.Sprintf("displacement(%d)", int(d))
	}
	return displacementNames[d]
}

// MarshalText returns the name of d.
func (d Displacement) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText accepts the name of a Displacement.
func (d *Displacement) UnmarshalText(b []byte) error {
	i := slices.Index(displacementNames[:], string(b))
	if i < 0 {
		return fmt.Errorf("unknown displacement %q", b)
	}
	*d = Displacement(i)
	return nil
}

// HoldsSlot reports whether a process counts towards the wanted copies of its service.
func (p *Process) HoldsSlot() bool {
	return p.Kind == KindService && p.Live() && p.Desired == DesiredRun && p.Displaced == NotDisplaced
}

// Stranded reports whether a copy is on a node that is down, and is kept in case the node returns.
func (p *Process) Stranded() bool { return p.Displaced == DisplacedStranded }
