package state

import (
	"encoding/binary"
	"encoding/hex"
	"iter"
	"slices"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// event adds an event, for people to read.
func (c *change) event(kind string, app api.AppName, object, message string) {
	c.happened = append(c.happened, api.Event{
		Index: c.index, At: c.at, Type: kind, App: app, Object: object, Actor: c.actor, Message: message, Reason: c.reason,
	})
}

// eventKey sorts events by number.
func eventKey(number uint64) string {
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], number)
	return hex.EncodeToString(b[:])
}

// EventsDeletedAfter reports whether events after an index may be deleted already: if the number before that of a
// later event is missing.
func (v *View) EventsDeletedAfter(after uint64) bool {
	var last uint64
	for key, e := range v.numberedEvents() {
		number, _ := strconv.ParseUint(key, 16, 64) // eventKey has written it
		if number != last+1 && e.Index > after {
			return true
		}
		last = number
	}
	return false
}

// Events returns the events that are kept, oldest first.
func (v *View) Events() []*api.Event {
	out := make([]*api.Event, 0, table.Len(v.audit)+table.Len(v.history))
	for _, e := range v.numberedEvents() {
		out = append(out, e)
	}
	return out
}

// LastEvent returns the newest event of a type about an object; nil if none is kept.
func (v *View) LastEvent(kind, object string) (last *api.Event) {
	for _, e := range v.numberedEvents() {
		if e.Type == kind && e.Object == object {
			last = e
		}
	}
	return last
}

// numberedEvents iterates over the events of both kinds with their keys, oldest first.
func (v *View) numberedEvents() iter.Seq2[string, *api.Event] {
	return func(yield func(string, *api.Event) bool) {
		keys, events := table.Keys(v.audit), slices.Collect(table.Values(v.audit, ""))
		for key, e := range table.All(v.history, "") {
			for ; len(keys) > 0 && keys[0] < key; keys, events = keys[1:], events[1:] {
				if !yield(keys[0], events[0]) {
					return
				}
			}
			if !yield(key, e) {
				return
			}
		}
		for i, key := range keys {
			if !yield(key, events[i]) {
				return
			}
		}
	}
}

// messageMax is how many bytes of a message are kept.
const messageMax = 1000

// cutMessage shortens a message, without splitting a character.
func cutMessage(text string) string {
	if len(text) <= messageMax {
		return text
	}
	return strings.ToValidUTF8(text[:messageMax], "") + "…"
}

// Of an entry that ends a thousand processes, only the first few events are kept.
const perEntryMax = 20

// keepEvents stores the events of an applied entry: all that a user caused, and all that the rack and its machines
// caused, except those about single processes.
func (c *change) keepEvents(groups *eventGroups) {
	user, kept := byUser(c.actor), 0
	for i := range c.happened {
		e := &c.happened[i]
		if !user && strings.HasPrefix(e.Type, "process.") {
			continue // a plan has many thousands
		}
		if kept == perEntryMax {
			return
		}
		kept++
		c.eventsOf(user, groups).keep(*e)
	}
}

// expectEvents allocates room for the events of many processes.
func (c *change) expectEvents(processes int) {
	if !c.unheard {
		c.happened = slices.Grow(c.happened, processes)
	}
}

// byUser reports whether an actor is a user, and not the rack or a machine ("node/<id>").
func byUser(actor string) bool {
	return actor != "" && actor != "rack" && !strings.Contains(actor, "/")
}
