package view

import (
	"encoding/binary"
	"encoding/hex"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/table"
)

// EventsKept is how many events of users are kept, and as many others. Because of this limit, a rack of a million
// processes needs as little space as one of ten.
const EventsKept = 1000

// KeepEvent stores an event. The oldest of its kind is removed if there are too many.
func (c *Change) KeepEvent(byUser bool, e api.Event) {
	t := &c.history
	if byUser {
		t = &c.audit
	}
	e.Message = Cut(e.Message)
	c.lastEvent++
	put(c, t, eventKey(c.lastEvent), &e)
	if t.Len() > EventsKept {
		t.DeleteFirst(c.tx)
	}
}

// eventKey sorts events by number.
func eventKey(number uint64) string {
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], number)
	return hex.EncodeToString(b[:])
}

// EventsDeletedAfter reports whether events after an index may be deleted already: if the limit of a kind is reached
// and all its remaining events are later.
func (v *View) EventsDeletedAfter(after uint64) bool {
	for _, t := range []table.Table[*api.Event]{v.audit, v.history} {
		oldest, any := t.First()
		if !any || t.Len() < EventsKept {
			continue
		}
		if e, ok := t.Get(oldest); ok && e.Index > after+1 {
			return true
		}
	}
	return false
}

// Events returns the events that are kept, oldest first: the last EventsKept that users caused, and as many others.
func (v *View) Events() []*api.Event {
	type numbered struct {
		key   string
		event *api.Event
	}
	all := make([]numbered, 0, v.audit.Len()+v.history.Len())
	for _, t := range []table.Table[*api.Event]{v.audit, v.history} {
		for key, e := range t.All("") {
			all = append(all, numbered{key, e})
		}
	}
	slices.SortFunc(all, func(a, b numbered) int { return strings.Compare(a.key, b.key) })
	out := make([]*api.Event, len(all))
	for i := range all {
		out[i] = all[i].event
	}
	return out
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
