package floating

import (
	"time"

	"slipway/api"
)

// tick is the unit of time of a claim. It counts ticks and not seconds, so that a node which was paused does not
// mistake that for the silence of others.
const tick = 250 * time.Millisecond

// Numbers of ticks.
const (
	holderProbes  = 3  // without an answer, before the holder takes an address
	deputyProbes  = 10 // the same for the deputy
	takenAfter    = 8  // with answers, before the holder reports that another machine has the address
	announceFirst = 4  // after taking an address, each with an announcement
	announceEvery = 12
	quietMax      = 40 // for the order to finish its connections to reach a node that has given an address up
	finishedAfter = 8  // without connections
)

// role is what the leader has named a node for.
type role int

const (
	bystander role = iota
	holder
	deputy
	previous // holder, which finishes its connections
)

// order is what a floating address means for one node.
type order struct {
	role role
	mark mark
	// forward is the MAC address of the previous holder; "" for none.
	forward string
}

// mark is what nodes add to probes and announcements. The tag is the same in one rack; machines outside have none.
type mark struct {
	tag  uint32
	rank uint64
}

func orderFor(node api.NodeID, f api.FloatingAddress) order {
	o := order{mark: mark{tag: uint32(f.Added.UnixNano()/1000) | 1, rank: 2 * f.Term}, forward: f.FromMAC}
	switch node {
	case f.Holder:
		o.role = holder
		o.mark.rank++
	case f.Deputy:
		o.role = deputy
	case f.From:
		o.role = previous
	}
	return o
}

// phase is what the kernel of a node does about an address.
type phase int

const (
	away  phase = iota // it does not have it
	held               // it has it, and tells those who ask
	quiet              // it has it for its connections, and tells nobody
)

// kind is a kind of message on the Ethernet.
type kind int

const (
	nothing      kind = iota
	probe             // who has the address?
	answer            // to a probe
	announcement      // the sender has the address now
)

// message is what another machine says about the address.
type message struct {
	kind kind
	mark mark
	from string // MAC address
}

// claim decides whether a node has an address. It is pure. The zero value has not got it.
type claim struct {
	phase phase
	age   int // ticks in this phase
	// silent counts the probes since the last answer, and contested the ticks in which other has kept the holder from
	// taking the address.
	silent, contested int
	other             string
	idle              int // ticks in which the node has been quiet and had no connection
	defend            bool
	// heard means that this node has heard of the address from another. Without that, silence proves nothing to a deputy:
	// it may be on another Ethernet.
	heard bool
}

func (c *claim) enter(p phase) { *c = claim{phase: p, other: c.other, heard: c.heard} }

// hear takes a message.
func (c *claim) hear(o order, m message) {
	ours := m.mark.tag == o.mark.tag
	higher := ours && m.mark.rank > o.mark.rank
	c.heard = c.heard || ours || m.kind == answer
	switch {
	case m.kind == probe && !higher:
	case c.phase != held:
		c.silent, c.other = 0, m.from
	case m.kind == answer: // to the question of a program on this machine, or to a probe from before
	case higher || !ours:
		c.other = m.from
		c.enter(quiet)
	default:
		c.defend = true
	}
}

// step lets one tick pass, and returns what to send. connected tells whether clients have connections to the address.
func (c *claim) step(o order, connected bool) message {
	wants := o.role == holder || o.role == deputy
	if c.phase == held && !wants {
		c.enter(quiet)
	}
	if c.age++; c.phase == quiet && o.role != previous && c.age > quietMax {
		c.phase = away
	}
	c.idle++
	if connected {
		c.idle = 0
	}
	free := o.role == holder && c.silent >= holderProbes || o.role == deputy && c.heard && c.silent >= deputyProbes
	if c.phase != held && free {
		c.enter(held)
	}
	switch {
	case c.phase == held && (c.defend || c.age < announceFirst || c.age%announceEvery == 0):
		c.defend = false
		return message{kind: announcement, mark: o.mark}
	case c.phase == held || !wants:
		c.silent, c.contested = 0, 0
		return message{}
	case o.role == deputy:
		c.silent, c.contested = c.silent+1, 0
		return message{kind: probe, mark: mark{tag: o.mark.tag}} // nobody has to give way to it
	}
	c.silent, c.contested = c.silent+1, c.contested+1
	return message{kind: probe, mark: o.mark}
}

// report returns the state that the leader is told, and its problem.
func (c *claim) report(o order) (api.FloatingState, string) {
	switch {
	case c.phase == held:
		return api.FloatingHeld, ""
	case o.role == holder && c.contested > takenAfter:
		return api.FloatingTaken, "another machine has this address: " + c.other
	case c.phase == quiet && (o.role != previous || c.idle < finishedAfter):
		return api.FloatingFinishing, ""
	case !c.heard:
		return api.FloatingReady, "it does not hear the other nodes, so they share no Ethernet"
	}
	return api.FloatingReady, ""
}
