package state

import (
	"slices"
	"strings"

	"slipway/raftstore/state/view"
)

// EventsKept is how many events of one type are kept for an app, or for a user in an app.
const EventsKept = view.EventsKept

// Of an entry that ends a thousand processes, only the first few events are kept.
const perEntryMax = 20

// keepEvents stores the events of an applied entry: all that a user caused, and all that the rack and its machines
// caused, except those about single processes.
func (c *change) keepEvents() {
	user, kept := byUser(c.Actor), 0
	for i := range c.Happened {
		e := &c.Happened[i]
		if !user && strings.HasPrefix(e.Type, "process.") {
			continue // a plan has many thousands
		}
		if kept == perEntryMax {
			return
		}
		kept++
		c.KeepEvent(user, *e)
	}
}

// expectEvents allocates room for the events of many processes.
func (c *change) expectEvents(processes int) {
	if !c.unheard {
		c.Happened = slices.Grow(c.Happened, processes)
	}
}

// byUser reports whether an actor is a user, and not the rack or a machine ("node/<id>").
func byUser(actor string) bool {
	return actor != "" && actor != "rack" && !strings.Contains(actor, "/")
}
