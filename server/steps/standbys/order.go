package standbys

import (
	"time"

	"slipway/api"
)

// Kind says what an order does.
type Kind string

// The kinds of order. The first four give a copy the settings of a revision. They are on its disk when it answers, and
// the settings of an older revision never replace them, however late their order arrives.
const (
	// Lead makes a copy the primary, which waits for one of the standbys in Sync.
	Lead Kind = "lead"
	// Follow makes a standby stream from Primary.
	Follow Kind = "follow"
	// Join lets a standby clone Primary or rewind to it, and then follow it.
	Join Kind = "join"
	// Fence cuts a standby off, and asks how far it has come.
	Fence Kind = "fence"
	// Poll asks the primary how far it and its standbys are.
	Poll Kind = "poll"
	// Listen asks a standby whether it streams. If Primary is set, it is enough that the standby can connect to it.
	Listen Kind = "listen"
	// Reach asks a standby whether Primary answers it.
	Reach Kind = "reach"
	// Checkpoint lets the primary write its buffers, so that it stops quickly.
	Checkpoint Kind = "checkpoint"
	// Write lets the primary put a few bytes on its disk, and the WAL that it has so far.
	Write Kind = "write"
	// Examine lets a standby write to its own disk, and then connect to Primary and have that write.
	Examine Kind = "examine"
	// Slots lets a standby keep a copy of each logical replication slot of Primary.
	Slots Kind = "slots"
	// Inherit gives a standby what no WAL brings: the slots of Primary, its pg_hba.conf and its ALTER SYSTEM.
	Inherit Kind = "inherit"
)

// again returns the wait after an order of a kind has failed.
func (k Kind) again() time.Duration {
	switch k {
	case Write, Examine, Join:
		return writeEvery
	case Slots:
		return slotsEvery
	}
	return orderAgain
}

// WriteMax is how long a write may take, with its connection.
const WriteMax = 5 * time.Second

// Fault is what keeps a primary from serving.
type Fault int

// The faults of a primary.
const (
	NoFault Fault = iota
	// Silent means that it takes no connection, or does not end a write, within WriteMax.
	Silent
	// Unwritable means that its disk refuses a write.
	Unwritable
)

// Order is something that a copy must do or tell.
type Order struct {
	Kind     Kind
	Process  *api.Process
	Revision uint64
	// Standby is the number of the standby that gets it; 0 for the primary. Primary is the process to follow.
	Standby int32
	Primary *api.Process
	// Sync are the standbys that may acknowledge commits; none means that the primary waits for nobody. Safe means that it
	// has waited for standbys before; for Join, that another standby has every commit. Alone means that the
	// database has no standbys to keep WAL for.
	Sync  []int32
	Safe  bool
	Alone bool
	// Strict and Refusing are as in api.Replication. A strict primary without Sync waits for ever.
	Strict, Refusing bool
}

// Position is a position in the WAL.
type Position uint64

// Answer is the result of an order.
type Answer struct {
	// Problem says why it has failed; "" if it has not. Newer is the revision of the copy, if that is why.
	Problem string
	Newer   uint64
	// WasPrimary means that it has failed because a standby has the data of a primary; see api.ExitWasPrimary.
	// WasStandby means that the primary has become a standby.
	WasPrimary, WasStandby bool
	// Timeline is that of the copy, for Lead, Follow and Fence. With WasPrimary, it is 0 if it was promoted by hand.
	Timeline uint64
	// Position is up to where the copy has the WAL on its disk. For Poll, it is read after the rest.
	Position Position
	// Obeys means that the primary has the settings of the order. Senders are its standbys that are connected.
	Obeys   bool
	Senders []Sender
	// Streams means that a standby is connected to a primary.
	Streams bool
	// Fault is that of the primary, for Write and Examine. Busy means that it has sent much WAL meanwhile. Cramped means
	// that the disk of the standby has no room for a primary.
	Fault         Fault
	Busy, Cramped bool
	// Logical means that the primary can have logical slots that a standby can copy. Slots is how many the copy has.
	Logical bool
	Slots   int
	// Unfit means that a Join has failed because no standby can copy this primary.
	Unfit bool
}

// Sender is the connection of a primary to a standby.
type Sender struct {
	Standby int32
	// Flushed is up to where the standby has the WAL on its disk, and Replayed up to where in its data. Sync means
	// that it can acknowledge commits.
	Flushed, Replayed Position
	Sync              bool
}
