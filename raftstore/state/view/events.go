package view

import (
	"encoding/binary"
	"encoding/hex"
	"iter"
	"slices"
	"strconv"
	"strings"

	"slipway/api"
)

// KeepEvent stores an event. retention.go says which others it displaces.
func (c *Change) KeepEvent(byUser bool, e api.Event) {
	kind := c.eventsOf(byUser)
	if c.format >= FormatApart {
		kind.makeRoom(&e)
	} else if kind.all.Len() >= EventsKept {
		oldest, _ := kind.all.First()
		kind.remove(oldest)
	}
	e.Message = Cut(e.Message)
	c.lastEvent++
	kind.add(eventKey(c.lastEvent), &e)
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
	out := make([]*api.Event, 0, v.audit.Len()+v.history.Len())
	for _, e := range v.numberedEvents() {
		out = append(out, e)
	}
	return out
}

// numberedEvents iterates over the events of both kinds with their keys, oldest first.
func (v *View) numberedEvents() iter.Seq2[string, *api.Event] {
	return func(yield func(string, *api.Event) bool) {
		keys, events := v.audit.Keys(), slices.Collect(v.audit.Values(""))
		for key, e := range v.history.All("") {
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

// MessageMax is how many bytes of a message are kept.
const MessageMax = 1000

// Cut shortens a message, without splitting a character.
func Cut(text string) string {
	if len(text) <= MessageMax {
		return text
	}
	return strings.ToValidUTF8(text[:MessageMax], "") + "…"
}
