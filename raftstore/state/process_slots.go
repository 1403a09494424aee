package state

import (
	"slices"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// slotMax is the highest slot of a service. A tally has a bit for each slot.
const slotMax = 1 << 24

// tally counts the live copies of one release of a service that are meant to keep running.
type tally struct {
	tx    uint64
	count int
	slots []uint64 // a bit per slot
}

func (t *tally) has(slot int) bool {
	return slot >= 0 && slot/64 < len(t.slots) && t.slots[slot/64]&(1<<(slot%64)) != 0
}

func tallyKey(k api.ServiceKey, r api.ReleaseID) string { return k.String() + "\x00" + string(r) }

// tallyOf returns the tally of a release of a service.
func (v *View) tallyOf(key string) *tally {
	if t, ok := table.Get(v.tallies, key); ok {
		return t
	}
	return &tally{}
}

// ownTally returns a tally that the change may write to. keepTally stores it.
func (c *change) ownTally(key string) *tally {
	t := c.tallyOf(key)
	if t.tx != c.tx {
		t = &tally{tx: c.tx, count: t.count, slots: slices.Clone(t.slots)}
	}
	return t
}

func (c *change) keepTally(key string, t *tally) {
	if t.count == 0 {
		drop(c, &c.tallies, key)
	} else if known, ok := table.Get(c.tallies, key); !ok || known != t {
		put(c, &c.tallies, key, t)
	}
}

// add adds (sign 1) or removes (sign -1) a slot.
func (t *tally) add(slot, sign int) {
	for len(t.slots) <= slot/64 {
		t.slots = append(t.slots, 0)
	}
	bit := uint64(1) << (slot % 64)
	t.count += sign
	if sign > 0 {
		t.slots[slot/64] |= bit
	} else {
		t.slots[slot/64] &^= bit
	}
}

// count adds a process to the tally of its release (sign 1), or removes it (sign -1).
func (c *change) count(p *api.Process, sign int) {
	if !p.HoldsSlot() || p.Slot < 1 || p.Slot > slotMax {
		return
	}
	key := tallyKey(p.Key(), p.Release)
	t := c.ownTally(key)
	t.add(p.Slot, sign)
	c.keepTally(key, t)
}

// copyWriter are the live copies of one release of a service while a plan adds some. They exist once for a group of the
// plan, which may have a million copies.
type copyWriter struct {
	key   string
	tally *tally
}

// copies returns the live copies of a release that are meant to keep running.
func (c *change) copies(k api.ServiceKey, r api.ReleaseID) copyWriter {
	key := tallyKey(k, r)
	return copyWriter{key: key, tally: c.ownTally(key)}
}

// len returns the number of copies.
func (o *copyWriter) len() int { return o.tally.count }

// has reports whether a slot is taken.
func (o *copyWriter) has(slot int) bool { return o.tally.has(slot) }

// saveCopy stores a new copy that has a node. It does what saveProcess does for a new process. saveCopies must follow.
func (c *change) saveCopy(o *copyWriter, p *api.Process) {
	c.list(p, false)
	c.reserve(p, 1)
	o.tally.add(p.Slot, 1)
}

// saveCopies stores the number of copies and their slots.
func (c *change) saveCopies(o *copyWriter) { c.keepTally(o.key, o.tally) }
